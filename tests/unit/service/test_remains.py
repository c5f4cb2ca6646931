"""The changes that `jobd uninstall` names. The stage `upgrade` checks those of a system service."""

from __future__ import annotations

import os
import pwd
from types import SimpleNamespace

import pytest

from jobd.service.layout import user_layout
from jobd.service.uninstall import uninstall

pytestmark = pytest.mark.slow


def test_lingering_the_firewall_and_windows_are_named_where_they_apply(tmp_path, monkeypatch):
    layout = user_layout({"HOME": str(tmp_path)})
    layout.config.parent.mkdir(parents=True)
    monkeypatch.setattr("jobd.service.systemd._LINGERING", tmp_path)
    steps = ["loginctl disable-linger", "firewall", "Unregister-ScheduledTask JobD"]

    def named(config, kernel):
        layout.config.write_text(config)
        monkeypatch.setattr(os, "uname", lambda: SimpleNamespace(release=kernel))
        said = []
        uninstall(layout, None, said.append)
        return [step for step in steps if step in "".join(said).replace(str(tmp_path), "")]

    assert named("", "6.8.0-generic") == []
    (tmp_path / pwd.getpwuid(os.geteuid()).pw_name).touch()
    assert named("http: {public: '0.0.0.0:8443'}", "6.6.87-microsoft-standard-WSL2") == steps
