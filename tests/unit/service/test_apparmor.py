"""The AppArmor profiles that the installer writes and removes, below a root folder of the test."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest

from jobd.node.doctor.apparmor import OLD_PROFILE, apparmor, namespace_remedy
from jobd.service.apparmor import load_profile, needed_profile, remove_profile
from jobd.service.layout import SYSTEM, Layout
from jobd.service.managed_file import ManagedFile
from jobd.service.plan import make_plan
from jobd.service.uninstall import uninstall

RESTRICTION = "proc/sys/kernel/apparmor_restrict_unprivileged_userns"
LOADED, UNLOAD = (f"sys/kernel/security/apparmor/{name}" for name in ("profiles", ".remove"))
OLD_TEXT = "profile jobd-bwrap /usr/bin/bwrap flags=(unconfined) {}\n"


def put(path, text=""):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


@pytest.fixture
def root(tmp_path):
    """An Ubuntu 24.04 on which 0.5.0 was installed."""
    put(tmp_path / RESTRICTION, "1\n")
    put(tmp_path / LOADED, "jobd-bwrap (unconfined)\n")
    put(tmp_path / "etc/jobd.yaml")
    put(tmp_path / "var/cache/apparmor/1.0/jobd-bwrap")
    ManagedFile(tmp_path / "etc/apparmor.d/jobd-bwrap", OLD_TEXT).write()
    return tmp_path


@pytest.fixture
def layout(root):
    return Layout(*(root / f".{each}" if isinstance(each, Path) else each for each in SYSTEM))


def planned(layout):
    files = make_plan(layout, SimpleNamespace(version=255), "", joins=False).files
    return {file.path.name: file.text for file in files}


def test_the_profile_names_no_program_and_the_service_can_start_without_it(layout):
    files = planned(layout)
    assert "\nprofile jobd-service flags=(unconfined) {\n  userns,\n}" in files["jobd-service"]
    assert "\nAppArmorProfile=-jobd-service\n" in files["jobd.service"]


@pytest.mark.parametrize(("path", "text"), [(RESTRICTION, "0\n"), (LOADED, "bwrap (enforce)\n")])
def test_a_machine_that_needs_no_profile_gets_none(root, layout, path, text):
    put(root / path, text)
    assert "jobd-service" not in str(planned(layout))


def test_a_profile_that_cannot_be_loaded_is_reported_and_removed(tmp_path):
    (file := ManagedFile(tmp_path / "profile", "nonsense")).write()
    warning, _ = load_profile(file.path)
    assert "apparmor_parser failed" in warning
    assert not file.path.exists()


@pytest.mark.slow
@pytest.mark.parametrize("name", ["jobd-bwrap", "jobd-service"])
def test_uninstalling_unloads_and_deletes_both_profiles(root, layout, name):
    needed_profile(root).write()
    put(root / LOADED, f"bwrap (enforce)\n{name} (unconfined)\n")
    uninstall(layout, None, print)
    assert (root / UNLOAD).read_text() == name
    assert list(root.rglob("jobd-*")) == []


@pytest.mark.parametrize("name", ["jobd-bwrap", "jobd-bwrap.saved"])
def test_an_edited_profile_is_disabled_without_unloading_the_systems_own(root, name):
    put(root / "etc/apparmor.d" / name, OLD_TEXT.replace("jobd-bwrap", "bwrap"))
    put(root / LOADED, "bwrap (enforce)\n")
    list(remove_profile(root, OLD_PROFILE))
    assert [path.name for path in (root / "etc/apparmor.d").iterdir()] == [f"{name}.orig"]
    assert not (root / UNLOAD).exists()


def test_a_profile_that_cannot_be_unloaded_is_still_deleted(root):
    (root / UNLOAD).mkdir()
    assert "until you reboot" in list(remove_profile(root, OLD_PROFILE))[-1]
    assert list(root.rglob("jobd-*")) == []


def test_the_doctor_reports_the_old_profile_until_it_is_removed(root):
    (finding,) = apparmor(None, root)
    assert "jobd install" not in finding.remedy, "after a remote upgrade, that is the old command"
    list(remove_profile(root, OLD_PROFILE))
    assert list(apparmor(None, root)) == []


def test_the_remedy_depends_on_the_profile_of_the_process(root):
    def remedy(label):
        put(root / "proc/self/attr/apparmor/current", f"{label}\n")
        return namespace_remedy(root)

    assert "with sudo" in remedy("unconfined")
    needed_profile(root).write()
    assert "check that service while it runs" in remedy("unconfined")
    assert "has no effect" in remedy("jobd-service//&unconfined (unconfined)")
    assert remedy("jobd-service (unconfined)") == ""
    (root / RESTRICTION).unlink()
    assert remedy("unconfined") == ""
