"""A job supervisor that a rolled-back release has left behind can't keep the node from its work."""

from __future__ import annotations

import asyncio
import signal
import subprocess
from collections import defaultdict
from types import SimpleNamespace

import pytest

from actors.core.supervisor.supervisor_protocol import VERSION
from jobd.node.wiring import old_supervisors as module
from jobd.node.wiring.upgrades import FORMATS
from tests.waiting import eventually


@pytest.mark.slow
@pytest.mark.parametrize("spared_for", ["", "an attempt", "its answer", "its environment"])
def test_a_silent_supervisor_from_elsewhere_is_killed(tmp_path, monkeypatch, spared_for):
    looks = []
    attempt = "job.0.1" if spared_for == "an attempt" else ".spare"
    for folder in ("run", f"spool/{attempt}"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "run/jobs.sock").touch()
    actor = SimpleNamespace(
        instance="1" if spared_for == "its answer" else None,
        idle_pid=None,
        has_holders=looks.append,
    )
    monkeypatch.setattr(module, "_LOOK_S", 0)
    monkeypatch.setattr(module, "is_from_elsewhere", lambda _: spared_for != "its environment")

    async def look_once():
        work = module.replace_old_supervisors(None, defaultdict(lambda: actor), tmp_path)
        task = asyncio.create_task(work)
        await eventually(lambda: looks.count("command") > 1 or task.done())
        assert task.cancel()

    with (
        (tmp_path / "run/jobs.lock").open("w") as lock,
        subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=lock) as supervisor,
    ):
        lock.close()
        asyncio.run(look_once())
    assert supervisor.returncode == (0 if spared_for else -signal.SIGKILL)


def test_a_release_whose_supervisors_would_refuse_the_previous_release_gets_no_trial():
    assert FORMATS["the messages to job supervisors"] == VERSION
