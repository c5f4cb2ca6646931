"""`stand_in.py SOCKET COMMAND…` has a server fork the command, and ends as that fork does.

It imports only modules that are written in C, so that it starts within milliseconds.
"""

import _signal
import _socket
import _struct
import posix
import sys


def main():
    if sys.argv[1].endswith("history"):  # which never outlives its node
        import ctypes

        ctypes.CDLL(None).prctl(1, _signal.SIGKILL)  # PR_SET_PDEATHSIG
    server = _socket.socket(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
    try:
        server.connect(sys.argv[1])
    except PermissionError:  # its node has become another user
        posix.execv(sys.argv[2], sys.argv[2:])
    server.sendmsg([b"."], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, _struct.pack("3i", 0, 1, 2))])

    def pass_on(number, _):
        try:
            server.send(bytes([number]))
        except BrokenPipeError:
            return  # the fork has just exited

    for number in (_signal.SIGHUP, _signal.SIGINT, _signal.SIGTERM):
        _signal.signal(number, pass_on)
    code = int(server.recv(16))
    if code < 0:
        if -code != _signal.SIGKILL:
            _signal.signal(-code, _signal.SIG_DFL)
        posix.kill(posix.getpid(), -code)
    posix._exit(code)


if __name__ == "__main__":
    main()
