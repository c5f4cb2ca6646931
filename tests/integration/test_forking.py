"""A fork behaves like the process that it replaces, as far as the other tests can tell."""

import os
import signal
import socket
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.runners.job_supervisor.environment import base_environment
from tests.integration.node_process import until
from tests.support.forking.commands import forked, pid_of_fork
from tests.support.forking.server import _Fork, _Server

REPORT = """
import os, sys
print(sys.argv[1:], os.getcwd(), os.environ["WORD"], os.getenv("HOME"), os.umask(0), input())
sys.exit(3)
"""
WAIT = "print(flush=True); input()"


def start(folder, code, flag="-m", *, is_real=False):
    (folder / "program.py").write_text(code)
    program = "program" if flag == "-m" else code
    real, variables = [sys.executable, flag, program, "a b", ""], {"WORD": "é="}
    command = real if is_real else forked(real, variables, "actors.runners.job_supervisor")
    assert (command == real) == is_real
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    return subprocess.Popen(command, cwd=folder, env=variables, umask=0o027, **pipes)


@pytest.mark.parametrize("code", [REPORT, "", "1 / 0", "raise SystemExit('why')"])
@pytest.mark.parametrize("flag", ["-m", "-c"])
def test_a_fork_has_the_outcome_of_a_real_start(tmp_path, code, flag):
    def outcome(process):
        out, err = process.communicate(b"typed\n")
        return process.returncode, out, err.splitlines()[-1:]

    assert outcome(start(tmp_path, code, flag)) == outcome(
        start(tmp_path, code, flag, is_real=True)
    )


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
@pytest.mark.parametrize("victim", ["fork", "stand-in"])
def test_a_signal_ends_both_the_fork_and_its_stand_in(tmp_path, victim, number):
    with start(tmp_path, WAIT) as stand_in:
        fork = pid_of_fork(stand_in)
        assert stand_in.stdout.readline() and fork != stand_in.pid
        os.kill(fork if victim == "fork" else stand_in.pid, number)
        assert stand_in.wait() == -number
        until(lambda: not Path(f"/proc/{fork}").exists())


def test_a_server_survives_a_stand_in_that_leaves_its_exit_code_unread(tmp_path):
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with ours, theirs:
        ours.send(b"-9")
        theirs.close()
        server = SimpleNamespace(_forks={ours: _Fork(1, tmp_path / "link")})
        _Server._forget(server, ours)
        assert not server._forks and ours.fileno() == -1


def test_a_variable_that_only_a_new_interpreter_reads_causes_a_real_start():
    command = [sys.executable, "-m", "jobd"]
    assert forked(command, {"LD_PRELOAD": "x.so"}) == command != forked(command, {})


def test_a_job_supervisor_is_forked_with_the_variables_that_a_node_gives_it():
    command = [sys.executable, "-I", "-m", "actors.runners.job_supervisor"]
    assert forked(command, base_environment(os.environ)) != command
