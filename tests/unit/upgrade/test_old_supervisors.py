"""A job supervisor that another release has left behind can't keep the node from its work."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
from types import SimpleNamespace

import pytest

from actors import addresses
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import VERSION
from actors.model import keys
from actors.runners.job_supervisor import origin
from jobd.node.wiring import old_supervisors as module
from jobd.node.wiring.upgrades import FORMATS
from tests.support.parts import need
from tests.support.waiting import eventually
from tests.unit.pools.holder import Holder


async def look_once(data, host=None, is_silent=False, pools=()):
    looks = []
    actor = SimpleNamespace(is_silent=is_silent)
    actors = SimpleNamespace(get=lambda *_: actor, of_kind=lambda _: looks.append(1) or dict(pools))
    work = module.replace_old_supervisors(host, actors, data)
    task = asyncio.create_task(work)
    await eventually(lambda: len(looks) > 1 or task.done())
    assert task.cancel()


@pytest.mark.parametrize("spared_for", ["", "the lease", "its environment"])
def test_a_standby_connects_again_to_an_old_pool_supervisor(tmp_path, monkeypatch, spared_for):
    node = Holder()
    if spared_for != "the lease":
        node.given.commit(Txn((), ((keys.pool("big"), None),)))
        node.settle()
    monkeypatch.setattr(module, "_LOOK_S", 0)
    monkeypatch.setattr(module, "is_from_elsewhere", lambda _: spared_for != "its environment")
    asyncio.run(look_once(tmp_path, node.host, pools={addresses.pool("big"): node.link}))
    node.settle()
    assert (node.pool.links == 1) == bool(spared_for)


@pytest.mark.slow
@pytest.mark.parametrize("spared_for", ["", "an attempt", "its answer", "its environment"])
def test_a_silent_supervisor_from_elsewhere_is_killed(tmp_path, monkeypatch, spared_for):
    attempt = "job.0.1" if spared_for == "an attempt" else ".spare"
    for folder in ("run", f"spool/{attempt}"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "run/jobs.sock").touch()
    monkeypatch.setattr(module, "_LOOK_S", 0)
    monkeypatch.setattr(module, "is_from_elsewhere", lambda _: spared_for != "its environment")

    with (
        (tmp_path / "run/jobs.lock").open("w") as lock,
        subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=lock) as supervisor,
    ):
        lock.close()
        asyncio.run(look_once(tmp_path, is_silent=spared_for != "its answer"))
    assert supervisor.returncode == (0 if spared_for else -signal.SIGKILL)


def test_a_release_whose_supervisors_would_refuse_the_previous_release_gets_no_trial():
    assert FORMATS["the messages to job supervisors"] == VERSION


def test_a_supervisor_with_other_groups_counts_as_old():
    need("root", os.geteuid() == 0, "only root can change groups")
    for groups, is_old in ((None, False), ([*os.getgroups(), 4321], True)):
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE, extra_groups=groups) as supervisor:
            assert module.is_from_elsewhere(supervisor.pid) == is_old
        assert not module.is_from_elsewhere(supervisor.pid)


def test_a_supervisor_without_the_node_s_apparmor_profile_counts_as_old(monkeypatch):
    files = {"/proc/self/attr/apparmor/current": b"jobd-service (unconfined)\n"}
    monkeypatch.setattr(origin, "read_proc", lambda path: files.get(path, b""))
    for profile, is_old in ((b"jobd-service (unconfined)\n", False), (b"unconfined\n", True)):
        files[f"/proc/{os.getpid()}/attr/apparmor/current"] = profile
        assert origin.is_from_elsewhere(os.getpid()) == is_old
