"""A node prepares changes with real processes, and stays as it is whenever that fails.

The archives hold a stand-in for the installer. tests/environments/install upgrades nodes with real
archives.
"""

from __future__ import annotations

import asyncio
import hashlib
import json
import os
import shutil
import zipfile
from functools import partial, wraps
from pathlib import Path
from types import SimpleNamespace

import pytest
import uvloop

from actors.errors import Conflict, Forbidden
from actors.model.codec import SCHEMA
from jobd.node import config as configuration
from jobd.node.upgrade import machine as module
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.wiring.upgrades import check_next_start
from jobd.upgrade.changes import Change
from jobd.upgrade.launch import Launch
from jobd.upgrade.state import Installation, Setup, State, before_start, begun, on_trial
from jobd.upgrade.state_file import read_state, releases_folder, write_state
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

INSTALLER = """
import json, pathlib, sys
folder = pathlib.Path(sys.argv[2])
(folder / "bin").mkdir(parents=True)
{fault}
(folder / "bin/jobd").write_text("#!/bin/sh\\n" + {check!r})
(folder / "bin/python").symlink_to("/bin/sh")
(folder / "release.zip").touch()
about = dict(format=1, version="9.0", schema=99, digest="d", extras=sys.argv[4::2])
(folder / "release.json").write_text(json.dumps(about))
"""


def on_loop(test):
    return wraps(test)(lambda **fixtures: uvloop.run(test(**fixtures)))


class Pc:
    def __init__(
        self, data, state=None, *, allowed=True, has_launcher=True, text="node: {slots: 2}"
    ):
        self.data, self.folder, self.has_stopped = data, releases_folder(data), False
        self.node = SimpleNamespace(level=SCHEMA, waits_for="", stay_awake=lambda: None)
        flags = {"node.data": str(data), "node.remote_upgrades": allowed}
        launch = Launch(str(self.folder), ("true",), state or State()) if has_launcher else None
        self.file = data / "jobd.yaml"
        self.file.write_text(text)
        load = partial(configuration.load, self.file, {}, flags)
        check = partial(check_next_start, config := load(), load)
        self.machine = LocalMachine(config, launch, {}, self.stop, check)
        self.machine.attach(self.node)

    def stop(self):
        self.has_stopped = True

    def upgrade(self, *, fault="", check="", schema=99, digest="", extras=(), fetch=None):
        archive = self.data / "release.zip"
        about = {"format": 1, "version": "9.0", "schema": schema, "extras": ["cri", "s3"]}
        with zipfile.ZipFile(archive, "w") as members:
            members.writestr("release.json", json.dumps(about))
            members.writestr("__main__.py", INSTALLER.format(fault=fault, check=check))

        async def copy(path):
            shutil.copy(archive, path)

        digest = digest or hashlib.sha256(archive.read_bytes()).hexdigest()
        self.machine.begin(Change("1", "upgrade", digest, extras), fetch or copy)

    async def failure(self):
        """Return the reason, once the change has failed and left nothing behind."""
        await eventually(lambda: self.machine.status().last.state != "preparing")
        last = self.machine.status().last
        assert (last.state, self.has_stopped) == ("failed", False)
        await eventually(lambda: len(list(self.folder.iterdir())) == 2)
        await eventually(lambda: read_state(self.folder).last.state == "failed")
        return last.reason


@pytest.fixture
def pc(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setattr(module.signal, "alarm", lambda _: None)
    monkeypatch.setattr(module, "_RESPONSE_S", 0)
    monkeypatch.setattr(module, "own_release", lambda: SimpleNamespace(digest="", extras=("cri",)))
    return Pc(tmp_path)


@on_loop
async def test_an_upgrade_keeps_the_extras_and_records_a_trial(pc):
    pc.upgrade(extras=("s3",))
    assert pc.machine.begin(Change("1", "upgrade")).last.state == "preparing"
    with pytest.raises(Conflict, match="another change"):
        pc.machine.begin(Change("2", "restart"))
    await eventually(lambda: pc.has_stopped or pc.machine.status().last.reason)
    assert pc.machine.status().last.reason == ""
    state = read_state(pc.folder)
    assert (state.current.schema, state.trial.setup.schema) == (SCHEMA, 99)
    about = json.loads((pc.folder / state.trial.setup.release / "release.json").read_text())
    assert about["extras"] == ["cri", "s3"]


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"digest": "0" * 64}, "SHA-256"),
        ({"schema": SCHEMA - 1}, f"the cluster uses version {SCHEMA}"),
        ({"extras": ("gpu",)}, "no extra 'gpu'"),
        ({"fault": "print('x' * 10**6); sys.exit('no index')"}, "no index"),
        ({"fault": "sys.exit()"}, "no complete environment"),
        ({"check": "echo unknown key >&2; exit 78"}, "code 78:\nunknown key"),
    ],
)
@on_loop
async def test_a_release_that_does_not_fit_changes_nothing(pc, options, words):
    pc.upgrade(**options)
    assert words in await pc.failure()


@pytest.mark.parametrize("text", ["http: {bind: '127.0.0.1:1'}", "node: {key_of_next_year: 1}"])
@on_loop
async def test_an_edit_that_no_node_has_started_with_blocks_changes(pc, text):
    pc.file.write_text(text)
    pc.upgrade()
    assert "has been edited since the node started" in await pc.failure()
    pc.file.write_text("node: {slots: 2}  # as before")
    pc.machine.begin(Change("2", "restart"))
    await eventually(lambda: pc.has_stopped)


@on_loop
async def test_an_entry_that_would_keep_the_node_from_starting_blocks_changes(pc):
    pc.upgrade(fault=f"pathlib.Path('{pc.data}/artifacts').symlink_to('nowhere')")
    assert "artifacts is not writable" in await pc.failure()


@on_loop
async def test_a_lost_certificate_blocks_changes(pc):
    tls = f"{{cert: {pc.data}/gone.pem, key: {pc.data}/gone.key}}"
    pc = Pc(pc.data, text=f"http: {{public: '127.0.0.1:8443', tls: {tls}}}")
    pc.machine.begin(Change("1", "restart"))
    assert "gone.pem" in await pc.failure()


@pytest.mark.limits(UPGRADE_STEP_S=0.2)
@on_loop
async def test_a_transfer_that_hangs_is_given_up(pc):
    pc.upgrade(fetch=lambda _: asyncio.Event().wait())
    assert await pc.failure() == "fetching the release failed: it did not finish within 0.2 s"


@pytest.mark.limits(CHANGE_CHECK_S=1)
@on_loop
async def test_a_check_that_hangs_is_killed_with_its_children(pc):
    pc.upgrade(check=f"sleep 600 & echo $! > {pc.data}/pid; wait")
    await eventually(lambda: pc.machine.status().last.state == "failed")
    assert "did not finish within 1 s" in pc.machine.status().last.reason
    child = Path("/proc", (pc.data / "pid").read_text().strip(), "cwd")
    await eventually(lambda: not child.exists())


@pytest.mark.limits(UPGRADE_ROOM_BYTES=1 << 60, RESTART_ROOM_BYTES=1 << 59)
@on_loop
async def test_a_change_needs_room(pc):
    pc.upgrade()
    assert f"needs {1 << 40} MiB" in await pc.failure()
    pc.machine.begin(Change("2", "config", set={"node.slots": "2"}))
    assert f"needs {1 << 39} MiB" in await pc.failure()


@pytest.mark.limits(TRIAL_STEADY_S=0.25)
@on_loop
async def test_the_new_schema_is_advertised_only_after_a_durable_confirmation(tmp_path):
    before = State("own", Setup("old"))
    state = on_trial(begun(before, "1", "upgrade"), Setup("new", schema=SCHEMA), SCHEMA - 1)
    pc = Pc(tmp_path, state := before_start(state, Installation("own", 1), bool))
    write_state(pc.folder, state)
    for name in ("old", "new"):
        (pc.folder / name).mkdir()
    pc.node.waits_for = "a majority"
    pc.machine.start()
    await eventually(lambda: pc.machine.status().last.step == "waiting for a majority")
    assert (pc.machine.schema, (pc.folder / "old").exists()) == (SCHEMA - 1, True)
    pc.node.waits_for = ""
    await eventually(lambda: pc.machine.schema == SCHEMA)
    assert read_state(pc.folder).current.release == "new"
    await eventually(lambda: not (pc.folder / "old").exists())
    assert (pc.folder / "new").exists()
    assert pc.machine.begin(Change("1", "upgrade")).last.state == "done"


@on_loop
async def test_changes_need_the_permission_the_launcher_and_an_ordinary_user(pc, monkeypatch):
    for options, words in (({"allowed": False}, "--remote"), ({"has_launcher": False}, "launcher")):
        with pytest.raises(Forbidden, match=words):
            Pc(pc.data, **options).machine.begin(Change("1", "restart"))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    with pytest.raises(Forbidden, match="root never runs"):
        pc.upgrade()
    assert not pc.folder.exists()
