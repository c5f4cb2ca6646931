"""The lock files of a release are complete, and have wheels for every supported machine."""

import subprocess
import sys

import pytest
import uv

from jobd.release.build import CHECKOUT, LOCKS
from jobd.release.installer.interpreter import PYTHON

NODES = ("x86_64-manylinux_2_31", "aarch64-manylinux_2_31")
LAPTOPS = ("x86_64-apple-darwin", "aarch64-apple-darwin", "x86_64-pc-windows-msvc")
NUMPY = "--requirements=extras/numpy.lock"
OF_LAPTOPS = ([NUMPY], [NUMPY, "--requirements=extras/mcp.lock"])


@pytest.mark.timeout(900)
@pytest.mark.parametrize("platform", NODES + LAPTOPS)
def test_nothing_has_to_be_built_or_lacks_a_hash(tmp_path, monkeypatch, platform):
    monkeypatch.setenv("MACOSX_DEPLOYMENT_TARGET", "15.0")  # as docs/start/install.md says
    command = [uv.find_uv_bin(), "pip", "install", "--quiet", "--dry-run", "--target", tmp_path]
    command += ["--python", sys.executable, "--python-platform", platform]
    command += ["--no-build", "--require-hashes", "--requirements", "requirements.lock"]
    extras = [
        f"--requirements=extras/{path.name}" for path in CHECKOUT.glob("scripts/locks/extras/*")
    ]
    for chosen in [extras, *([extra] for extra in extras)] if platform in NODES else OF_LAPTOPS:
        arguments = [*command, "--python-version", PYTHON, *chosen]
        subprocess.run(arguments, cwd=CHECKOUT / LOCKS, check=True)
