"""The order in which a Ray worker signals the processes of a job."""

import os
import signal
import subprocess

from actors.runners.ray_gateway.worker.process import signal_family

CHAIN = (
    "read -r id _ </proc/self/stat; echo $id; [ $1 = 1 ] && exec sleep 600; (chain $(($1-1))); :"
)


def test_parents_are_signalled_before_their_children(monkeypatch):
    command = ["sh", "-c", f"chain() {{ {CHAIN}; }}; chain 120"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True) as shell:
        try:
            chain, signalled = [int(shell.stdout.readline()) for _ in range(120)], []
            monkeypatch.setattr(os, "kill", lambda pid, _: signalled.append(pid))
            signal_family(shell.pid, signal.SIGTERM)
        finally:
            os.killpg(shell.pid, signal.SIGKILL)
    assert signalled == chain[1:]  # the leader is the shield of a keeper
