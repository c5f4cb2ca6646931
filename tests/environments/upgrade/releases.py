"""Earlier releases, installed from the Git history, and installations that can be upgraded."""

from __future__ import annotations

import compileall
import fcntl
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import venv
import zlib
from contextlib import suppress
from pathlib import Path

import uv

from actors.model.codec import SCHEMA
from jobd.system.user_folders import cache_folder
from tests.docs.pages import ROOT
from tests.environments.install.archives import pack_checkout
from tests.integration.node_process import until
from tests.support.parts import need

COMMITS = {
    "0.1.0": "2bf0432f",
    "0.2.0": "fc4b86c7",
    "0.3.0": "65d91d18",
    "0.4.0": "684d5a60",
    "0.5.0": "6a7673b1",
    "0.6.0": "aa14df18",
    "0.7.0": "26999f86",
    "0.8.0": "07ac6a4d",
    "0.9.0": "7ab6a8a3",
}
_PREVIEW = "01b6321"
_PACKAGES = Path(sysconfig.get_path("purelib", "venv", {"base": "."}))


def checkout_of(version):
    """Return a checkout of a release, which is installed in its `.venv` from its own lock file."""
    commit = _PREVIEW if version == "preview" else COMMITS[version]
    build = zlib.crc32(sys.version.encode())  # two builds of Python can differ by a fifth in speed
    place = cache_folder({}) / "releases" / f"{commit}-{build:08x}"
    place.mkdir(parents=True, exist_ok=True)
    with (place / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another process of the stage may need the same release
        if not (place / ".venv/bin/jobd").exists():
            _extract(commit, place)
            _install(place)
    return place


def archive_of(version):
    """Return a release's archive, with a stand-in for the UI's files."""
    checkout = checkout_of(version)
    built = checkout / f"dist/jobd-{version}.zip"
    return built if built.exists() else pack_checkout(checkout, built.parent)


def _extract(commit, place):
    git = shutil.which("git")
    archive = git and subprocess.run([git, "archive", commit], cwd=ROOT, capture_output=True)
    need("history", bool(archive) and archive.returncode == 0, f"Git has no commit {commit}")
    subprocess.run(["tar", "-x", "-C", place], input=archive.stdout, check=True)


def _install(checkout):
    """Use uv, which takes a fraction of the time of the release's own `scripts/setup`."""
    environment = checkout / ".venv"
    (lock,) = checkout.glob("scripts/**/requirements.lock")  # in `locks` only after 0.6.0
    venv.create(environment, clear=True, symlinks=True)
    subprocess.run([ROOT / "scripts/install-lock", environment, lock], check=True)
    _copy_bytecode(sys.prefix / _PACKAGES, environment / _PACKAGES)
    for package in ("actors", "jobd"):
        _copy_bytecode(ROOT / package, checkout / package)
        compileall.compile_dir(checkout / package, quiet=1)  # or each node of a cluster does it
    install = [uv.find_uv_bin(), "pip", "install", "--quiet", "--python", environment, "--no-deps"]
    subprocess.run([*install, "--no-build-isolation", "--editable", checkout], check=True)


def _copy_bytecode(ours, theirs):
    """Spare a release from compiling the modules that are the same in this checkout."""
    for compiled in ours.rglob(f"__pycache__/*.{sys.implementation.cache_tag}.pyc"):
        source = compiled.parents[1] / f"{compiled.name.partition('.')[0]}.py"
        twin = theirs / source.relative_to(ours)
        with suppress(FileNotFoundError):
            if twin.read_bytes() == source.read_bytes():
                shutil.copystat(source, twin)  # bytecode is valid for one modification time
                twin.with_name("__pycache__").mkdir(exist_ok=True)
                shutil.copy(compiled, twin.with_name("__pycache__"))


class Installation:
    """A Python environment whose JobD can be replaced while its processes run, as pip does it.

    Job supervisors outlive an upgrade. From then on, they import modules of the new version and
    start its programs.
    """

    def __init__(self, place: Path, checkout: Path):
        venv.create(place, symlinks=True)
        self.python = place / "bin" / "python"
        self._link = place / "checkout"
        paths = (self._link, self._link / ".venv" / _PACKAGES)
        (place / _PACKAGES / "jobd.pth").write_text("".join(f"{path}\n" for path in paths))
        self.install(checkout)

    def install(self, checkout):
        fresh = self._link.with_suffix(".new")
        fresh.symlink_to(checkout)
        fresh.replace(self._link)

    def upgrade(self, *nodes):
        """Stop all nodes of a cluster, and start them with this checkout. A voter comes first."""
        for node in reversed(nodes):
            node.stop()
        self.install(ROOT)
        for node in nodes:
            node.launch()
        for node in nodes:
            until(node.is_ready, 120)
        until(lambda: nodes[0].call("GET", "/cluster")["level"] == SCHEMA)

    def complete(self):
        """Add the extra `wasm`, and copy uv in, because an isolated job can't see the checkout."""
        ours, theirs = sys.prefix / _PACKAGES, self._link.parent / _PACKAGES
        for each in ours.glob("wasmtime*"):
            (theirs / each.name).symlink_to(each)
        shutil.copytree(ours / "uv", theirs / "uv")
        shutil.copy(uv.find_uv_bin(), self.python.parent)


def unpack(archive: Path, place: Path) -> None:
    """Extract one of the repository's archives exactly, whichever Python this is."""
    with tarfile.open(archive) as opened:
        opened.extraction_filter = lambda member, _: member
        opened.extractall(place)
