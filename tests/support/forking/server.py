"""The servers that fork programs for stand-ins. They exit when their standard input ends.

A stand-in sends its standard files, and then the signals that it receives. The server responds with
the fork's exit code, and kills the fork if the stand-in is gone.
"""

from __future__ import annotations

import os
import signal
import socket
import struct
import sys
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from select import select
from typing import NamedTuple

from jobd.system.loading import permanent_imports
from tests.support.forking import commands
from tests.support.forking.fork import run_for


class _Fork(NamedTuple):
    pid: int
    link: Path  # has the stand-in's pid as its name, and the fork's pid as its target


class _Server:
    def __init__(self, program: str, listener: socket.socket) -> None:
        self._program, self._listener = program, listener
        self._forks: dict[socket.socket, _Fork] = {}
        self._exits, self._wakeup = socket.socketpair()
        self._wakeup.setblocking(False)
        signal.set_wakeup_fd(self._wakeup.fileno())
        signal.signal(signal.SIGCHLD, lambda *_: None)

    def serve(self) -> None:
        while True:
            ready = select([0, *self._forks, self._exits, self._listener], [], [])[0][0]
            if ready is self._listener:
                self._fork()
            elif ready is self._exits:
                self._report_exits()
            elif ready in self._forks:
                self._pass_on_signal(ready)
            else:
                for fork in self._forks.values():
                    os.kill(fork.pid, signal.SIGKILL)
                os._exit(0)

    def _fork(self) -> None:
        with permanent_imports():
            for name in commands.IMPORTS[self._program]:
                import_module(name)
        connection, _ = self._listener.accept()
        files = socket.recv_fds(connection, 1, 3)[1]
        credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
        stand_in = struct.unpack("3i", credentials)[0]
        pid = os.fork()
        if not pid:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            for each in (connection, *self._forks, self._listener, self._exits, self._wakeup):
                each.close()
            run_for(stand_in, files, self._program)
        for file in files:
            os.close(file)
        self._forks[connection] = fork = _Fork(pid, commands.sockets / str(stand_in))
        fork.link.symlink_to(str(pid))

    def _report_exits(self) -> None:
        self._exits.recv(4096)
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                for connection, fork in list(self._forks.items()):
                    if fork.pid == ended[0]:
                        with suppress(ConnectionError):
                            connection.send(b"%d" % os.waitstatus_to_exitcode(ended[1]))
                        self._forget(connection)

    def _pass_on_signal(self, connection: socket.socket) -> None:
        number = connection.recv(1)
        os.kill(self._forks[connection].pid, number[0] if number else signal.SIGKILL)
        if not number:
            self._forget(connection)

    def _forget(self, connection: socket.socket) -> None:
        self._forks.pop(connection).link.unlink(missing_ok=True)
        connection.shutdown(socket.SHUT_RD)
        with suppress(ConnectionResetError):  # the stand-in was killed before it read the exit code
            while connection.recv(1):  # an unread signal would reset the connection
                pass
        connection.close()


def main() -> None:
    commands.sockets = Path(sys.argv[1])
    for program in commands.IMPORTS:
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            listener.bind(str(commands.sockets / program))
            listener.listen()
            if not os.fork():
                _Server(program, listener).serve()


if __name__ == "__main__":
    main()
