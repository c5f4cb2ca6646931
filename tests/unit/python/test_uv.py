"""Every node has uv, so Python jobs can install their dependencies."""

from __future__ import annotations

import re
import sys
from pathlib import Path

from actors.backends.python import install
from tests.docs.pages import ROOT


def test_the_lock_of_a_plain_installation_has_uv():
    assert re.search(r"^uv==", (ROOT / "scripts/requirements.lock").read_text(), re.MULTILINE)


def test_a_service_finds_uv_without_a_path(monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert Path(install._find_uv()) == Path(sys.prefix, "bin", "uv")
