"""Real parts that a machine may lack: a test that needs one skips, unless JOBD_REQUIRE names it."""

from __future__ import annotations

import os
import subprocess
import venv
from pathlib import Path

import pytest

_SCRIPTS = Path(__file__).parents[2] / "scripts"

PARTS = frozenset(
    {"browser", "cgroup", "docker", "fish", "fuse", "gpu", "netns", "redis", "registry", "rocksdb"}
    | {"jq", "nginx", "npm", "root", "schemathesis", "tmux", "zsh"}
    | {"compiler", "models", "processes"}  # of C; of the Hugging Face Hub; of the whole machine
    | {"conda", "wine"}  # of scripts/test-elsewhere
    | {"kafka"}  # its clients: kcat, and those that the tests install
    | {"history"}  # of Git, with the commits of the releases
    | {"caddy", "glewlwyd"}  # a reverse proxy and an identity provider
    | {"faketime"}  # for the accelerated year
    | {"django"}  # PostgreSQL, and a Python for Django 6
    | {"bubblewrap"}  # and the user namespaces that it needs
    | {"pebble"}  # an ACME authority
    | {"programs"}  # Debian's packages in the table of that stage
    | {"ray"}  # of scripts/ray
    | {"shellcheck"}  # of scripts/check
    | {"zensical"}  # the generator of the website
)


def need(part: str, available: bool, reason: str) -> None:
    """Skip the test where a part is not available; fail it where JOBD_REQUIRE says it must be.

    JOBD_REQUIRE is a comma list of PARTS; CI names what its machine has, so that a part which goes
    missing there can't pass as a skip.
    """
    assert part in PARTS, f"{part} is not a part that JOBD_REQUIRE can name"
    if available:
        return
    if part in os.environ.get("JOBD_REQUIRE", "").split(","):
        pytest.fail(f"JOBD_REQUIRE names {part}: {reason}")
    pytest.skip(f"needs {part}: {reason}")


def open_to_others(folder: Path) -> None:
    """Let other users reach a folder of pytest's. Skip the test if a folder of yours is closed."""
    for each in (folder, *folder.parents):
        mode = each.stat().st_mode
        if any(part.startswith("pytest-of-") for part in each.parts):
            each.chmod(mode | 0o011)
        elif not mode & 0o001:
            pytest.skip(f"other users can't enter {each}")


def install_lock(name: str, place: Path, *, part: str) -> Path:
    """Install `scripts/locks/requirements-NAME.lock` in a new environment; return its Python."""
    venv.create(place, symlinks=True)
    command = [_SCRIPTS / "install-lock", place, _SCRIPTS / f"locks/requirements-{name}.lock"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    need(part, done.returncode == 0, done.stderr)
    return place / "bin" / "python"
