"""Call `cuInit`, and print its result.

Jobs wait for this script, so it imports as little as possible. Its argument is its parent's pid.
"""

import ctypes
import os
import sys

_SET_PDEATHSIG, _SIGKILL = 1, 9


def _initialize() -> int:
    try:
        library = ctypes.CDLL("libcuda.so.1")
    except OSError:
        return 0  # a node in a container may lack the library that its jobs' containers get
    return int(library.cuInit(0))


if __name__ == "__main__":
    ctypes.CDLL(None).prctl(_SET_PDEATHSIG, _SIGKILL)  # the call may hang
    if os.getppid() == int(sys.argv[1]):
        os.write(1, b"\n%d\n" % _initialize())
        os._exit(0)
