"""`jobd install` records the owner's choice, and puts the launcher before the node."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from actors.model.codec import SCHEMA
from jobd.release.installer.manifest import Manifest
from jobd.service import remote_upgrades
from jobd.service.layout import user_layout
from jobd.service.plan import make_plan
from jobd.service.remote_upgrades import LAUNCHER, replaced_release, settle
from jobd.upgrade.launcher import own_installation
from jobd.upgrade.state import Setup, State
from jobd.upgrade.state_file import read_state, releases_folder, write_state


@pytest.fixture
def layout(tmp_path):
    layout = user_layout({"HOME": str(tmp_path)})
    layout.default_data.mkdir(parents=True)
    return layout


def install(layout, choice):
    """Return the permission, whether the launcher starts the node, and the printed lines."""
    plan = make_plan(layout, None, "", joins=False, remote_upgrades=choice)
    plan.files[0].write()
    said = " ".join(settle(plan.config, None))
    return plan.config.node.remote_upgrades, LAUNCHER in plan.command, said


def test_the_choice_stays_until_the_owner_changes_it(layout):
    for choice, is_allowed in ((None, False), (True, True), (None, True), (False, False)):
        assert install(layout, choice)[:2] == (is_allowed, is_allowed)


def test_forbidding_drops_the_remote_release_unless_the_data_needs_it(layout):
    install(layout, True)
    folder = releases_folder(layout.default_data)
    write_state(folder, State(current=Setup("next", schema=SCHEMA + 1)))
    is_allowed, has_launcher, said = install(layout, False)
    assert (is_allowed, has_launcher, "too old for its data" in said) == (False, True, True)
    write_state(folder, State(current=Setup("next", schema=SCHEMA)))
    is_allowed, has_launcher, said = install(layout, None)
    assert (is_allowed, has_launcher, "no longer uses" in said) == (False, False, True)
    assert read_state(folder) is None


def test_an_edited_unit_without_the_launcher_gets_a_warning(layout, tmp_path):
    install(layout, True)
    (unit := tmp_path / "unit").write_text("ExecStart=jobd start")
    assert "doesn't start the launcher" in " ".join(settle(layout.load_config(), unit))


def test_the_owner_learns_that_a_remote_release_and_its_extras_go(layout, monkeypatch):
    install(layout, True)
    monkeypatch.setattr(remote_upgrades, "own_release", lambda: SimpleNamespace(extras=("s3",)))
    folder, setup = releases_folder(layout.default_data), Setup("next", schema=SCHEMA)
    write_state(folder, State(own_installation().stamp, setup))
    (folder / "next").mkdir()
    (folder / "next/release.zip").touch()
    manifest = Manifest("99.0", SCHEMA, ("s3", "wasm"))._replace(digest="0" * 64)
    (folder / "next/release.json").write_bytes(manifest.encode())
    assert not list(replaced_release(layout.load_config()))
    write_state(folder, State("an earlier installation", setup))
    release, extras = replaced_release(layout.load_config())
    assert release.endswith("replaces the remote release 99.0.")
    assert extras.endswith("install with --extra wasm.")
