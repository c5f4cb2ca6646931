"""A job of a stored version takes its app's name and settings from that version."""

from __future__ import annotations

import random
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

import jobd
from actors.core.python.variables import APP_ENTRY, APP_SETTINGS
from jobd.cli.jobs.app import _python
from jobd.functions.app_keys import member_name
from jobd.functions.app_settings import DEFAULTS, packed, portable, unpacked, with_settings
from jobd.functions.app_version import Version


def erase(): ...


@pytest.fixture
def child(monkeypatch):
    """Return the keys of `erase` in a job of the app `ledger-staging` with these settings."""
    app = jobd.App("ledger", files=["data", {"dataset": "live"}], environment={"DB": "live"})
    function = app.job(erase, priority=7)

    def child(settings, entry=member_name(erase), stored="ledger-staging"):  # noqa: B008
        for name, value in (APP_ENTRY, entry), ("JOBD_APP", stored):
            monkeypatch.setenv(name, value)
        monkeypatch.setenv(APP_SETTINGS, packed(settings))
        return function._keys["jobd.app"].as_stored(function, function._keys)

    return child


STAGING = portable(
    {"files": ["/laptop/data", {"dataset": "test"}], "environment": {"DB": "test"}}, Path()
)


def test_a_function_that_the_deploy_has_not_imported_gets_the_stored_defaults(child):
    keys = child({DEFAULTS: STAGING})
    assert (keys["name"], keys["priority"]) == ("ledger-staging-erase", 7)
    assert (keys["environment"]["DB"], keys["files"]) == ("test", ["data", {"dataset": "test"}])


def test_the_job_of_another_app_changes_nothing(child):
    assert child({DEFAULTS: STAGING}, entry="other:function")["environment"] == {"DB": "live"}
    jobd.App("ledger-twin").job(erase)
    assert child({DEFAULTS: STAGING}, stored="ledger-twin")["environment"] == {"DB": "live"}


def test_an_isolated_job_learns_nothing_of_the_other_functions():
    settings = {"a:open": {"environment": {"KEY": "x"}}, "a:closed": {"isolated": True}}
    carried = with_settings({"isolated": True}, settings)["environment"][APP_SETTINGS]
    assert list(unpacked(carried)) == ["a:closed"]


@pytest.mark.limits("APP_SETTINGS_BYTES")
def test_settings_that_are_too_large_are_left_out_with_a_warning(caplog):
    version = Version(SimpleNamespace(), "a", print)
    version.add_settings(DEFAULTS, STAGING, Path())
    version.add_settings("a:f", {"description": random.Random(0).randbytes(9000).hex()}, Path())
    assert version._fitting_settings() == {DEFAULTS: STAGING}
    assert "APP_SETTINGS_BYTES" in caplog.text


def test_a_deploy_imports_the_app_in_the_python_on_the_path(tmp_path, monkeypatch):
    (python := tmp_path / "python").write_text("#!/bin/sh\n")
    python.chmod(0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("VIRTUAL_ENV", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert _python()[0] == str(python)
    python.write_text("#!/bin/sh\nexit 1")  # it lacks JobD
    assert _python()[0] == sys.executable
    monkeypatch.setattr(sys, "executable", str(python))
    python.write_text(f"#!/bin/sh\n: > {tmp_path}/probed")
    assert _python()[0] == str(python) and not (tmp_path / "probed").exists()
