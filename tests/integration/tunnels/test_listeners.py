"""Whose listener it is, where the process that holds it is hard to recognize."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
import uuid
from contextlib import ExitStack
from pathlib import Path

import pytest

from actors.backends.gpu.host import Host
from actors.backends.machine.attempt_usage import usage_of
from actors.backends.machine.listeners import ProcListeners
from actors.core.supervisor.attempt_mark import mark_of
from tests.integration.tunnels import server
from tests.integration.tunnels.forwards import Forwarded
from tests.support.parts import need

SERVE = (sys.executable, "-IS", server.__file__, "0", "127.0.0.1")
AS_NOBODY = """
import os, sys
from actors.backends.machine.listeners import ProcListeners
os.setuid(65534)
for port in sys.argv[2:]:
    print(*ProcListeners().on_node("attempt", sys.argv[1], int(port))[0])
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can become another user")
def test_a_container_that_runs_as_root_does_not_get_the_other_ports_of_root():
    roots = map(Path, ("/sys/fs/cgroup", "/sys/fs/cgroup/unified"))
    root = next((each for each in roots if os.access(each / "cgroup.controllers", os.F_OK)), None)
    is_possible = root is not None and os.access(root, os.W_OK)
    need("cgroup", is_possible, "no cgroup v2 is writable here")
    container = root / uuid.uuid4().hex
    inside = ("sh", "-c", f'echo 0 > {container}/cgroup.procs && exec "$@"', "sh")
    with ExitStack() as stack:
        container.mkdir()
        stack.callback(container.rmdir)
        job = stack.enter_context(subprocess.Popen([*inside, *SERVE], stdout=subprocess.PIPE))
        stack.callback(job.kill)
        other = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        ports = (int(job.stdout.readline()), other.getsockname()[1])
        command = [sys.executable, "-c", AS_NOBODY, container.name, *map(str, ports)]
        found = subprocess.check_output(command, text=True)
    assert found.splitlines() == ["127.0.0.1 True", "127.0.0.1 False"]


def test_the_port_the_gpu_and_the_memory_of_a_process_below_sudo_belong_to_its_job():
    marked = ("prlimit", f"--rttime={mark_of('attempt')}:")
    like_sudo = ("sh", "-c", 'prlimit --rttime=unlimited: "$@"; exit', "sh")
    with subprocess.Popen([*marked, *like_sudo, *SERVE], stdout=subprocess.PIPE) as job:
        port = int(job.stdout.readline())
        try:
            assert ProcListeners().on_node("attempt", "", port) == [("127.0.0.1", True)]
            assert ProcListeners().on_node("another", "", port) == [("127.0.0.1", False)]
            pid = int(Path(f"/proc/{job.pid}/task/{job.pid}/children").read_text())
            assert Host().process(pid)[1] == mark_of("attempt")
            pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
            assert usage_of("attempt")[1] > pages * os.sysconf("SC_PAGE_SIZE") / 2
        finally:
            Forwarded(port).connect("last_words 0").close()
