"""Jobs that leave a daemon behind."""

from __future__ import annotations

import sys

from actors.core.supervisor.launch import Launch
from tests.integration.supervisor.node import Node
from tests.support.parts import need

# Prints the pid of a daemon in a session of its own that holds the pipes. It may `scrub` its
# environment and files, and `shed` the mark that every process of a job carries.
DAEMON = """
import os, resource, sys, time
r, w = os.pipe()
if os.fork() == 0:
    os.setsid()
    if os.fork() == 0:
        os.write(w, str(os.getpid()).encode())
        if "shed" in sys.argv:
            resource.setrlimit(resource.RLIMIT_RTTIME, (-1, -1))
        if "scrub" in sys.argv:
            os.chdir("/")
            null = os.open("/dev/null", os.O_RDWR)
            for fd in 0, 1, 2:
                os.dup2(null, fd)
            os.execve("/bin/sleep", ["sleep", "60"], {})
        time.sleep(60)
    os._exit(0)
print(os.read(r, 20).decode(), flush=True)
if "stay" in sys.argv:
    time.sleep(60)
"""


def daemon(*how: str, memory_bytes: int = 0) -> Launch:
    return Launch(argv=(sys.executable, "-c", DAEMON, *how), memory_bytes=memory_bytes)


def need_cgroup(node: Node) -> None:
    need("cgroup", node.welcome.cgroup != "none", "no cgroup is writable here")
