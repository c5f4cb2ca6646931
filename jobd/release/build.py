"""`python3 -m jobd.release.build [--packages] FOLDER`: build the release of this checkout.

Like the installer, this runs with the standard library of Python 3.8. The same sources give the
same archive.
"""

from __future__ import annotations

import argparse
import fnmatch
import io
import os
import re
import shutil
import ssl
import sys
import zipfile
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from jobd.release.first_uv import first_uv
from jobd.release.installer.archive import BASE_LOCK, DEFAULT_INDEX, extra_lock
from jobd.release.installer.command import reporting_failures
from jobd.release.installer.environment import empty, without_python_settings
from jobd.release.installer.failure import InstallError
from jobd.release.installer.manifest import MANIFEST, Manifest
from jobd.release.installer.programs import locked, program, run, say
from jobd.release.installer.uv_wheel import locked_entry
from jobd.system.user_folders import cache_folder
from jobd.ui.npm import has_system_node

CHECKOUT: Final = Path(__file__).resolve().parents[2]
LOCKS: Final = Path("scripts", "locks")  # in a checkout
_SOURCES: Final = ("actors", "docs", "jobd", "pyproject.toml", "README.md", "LICENSE")
_DATE: Final = (1980, 1, 1, 0, 0, 0)
_EPOCH: Final = "315532800"  # the same moment
# The build backend would only report a failure of these two steps.
_BUILD_UI: Final = """
import sys
from actors.errors import Unavailable
from jobd.ui import export, libraries
try:
    libraries.install()
    export.export()
except Unavailable as error:
    sys.exit(f"{error.message}\\n{error.remedy}")
"""
_BUILD_WHEEL: Final = "from setuptools import build_meta; build_meta.build_wheel('dist')"
_BUILD_SOURCE: Final = "from setuptools import build_meta; build_meta.build_sdist('dist')"
_CLIENT_WHEEL: Final = "jobd.release.client_wheel"  # it needs a newer Python than this module
_BUILD_CLIENT: Final = f"""
from pathlib import Path
from {_CLIENT_WHEEL} import build_client_wheel
build_client_wheel(Path(), Path("dist"))
"""
_MAIN: Final = '''"""Install JobD: run this archive with Python, and add --help for the options."""

import sys

if sys.version_info < (3, 8):
    sys.exit("error: JobD's installer needs Python 3.8 or later")

from pathlib import Path

from jobd_installer.command import main

sys.exit(main(Path(__file__).parent, sys.argv[1:]))
'''


def build_release(
    checkout: Path, folder: Path, *, with_ui: bool = True, with_packages: bool = False
) -> Path:
    """Build `jobd-VERSION.zip` in a folder, and return its path. Raises InstallError and OSError.

    Nothing in the checkout changes. Only a machine that runs no node can do without the UI.
    `with_packages` adds both wheels and the source archive, for pip.
    """
    # Not in the shared temporary folder: uv and Node.js load files from the folders above.
    work = cache_folder(os.environ) / "build"
    with locked(work):
        empty(work)
        try:
            return _build_in(work, checkout, folder, with_ui=with_ui, with_packages=with_packages)
        finally:
            empty(work)


def _build_in(
    work: Path, checkout: Path, folder: Path, *, with_ui: bool, with_packages: bool
) -> Path:
    source, tools = clean_copy(checkout, work / "source"), work / "tools"
    lock = (checkout / LOCKS / BASE_LOCK).read_text("utf-8")
    uv = first_uv(lock, work)
    (work / "tools.lock").write_text(locked_entry(lock, "setuptools"), "utf-8")
    locks = [work / "tools.lock"]
    if with_ui and not has_system_node():
        say("Downloading Node.js...")
        locks.append(Path(shutil.copy(checkout / LOCKS / "requirements-node.lock", work)))
    uv.create(tools, work / "python", is_shared=False)
    uv.install(tools, locks)
    python = program(tools, "python")
    if with_ui:
        say("Building the admin UI, which takes about a minute the first time...")
        remedy = "You can also build the release on another machine, and use --release FILE."
        _run_python(python, _BUILD_UI, source, "can't build the admin UI", remedy)
    say("Building the release...")
    wheel = build_wheel(python, source)
    archive = pack(checkout, wheel, default_index(uv.program, python), folder)
    if with_packages:
        failure = "can't build the source archive"
        _run_python(python, _BUILD_SOURCE, source, failure, "Correct the checkout.")
        failure = "can't build the client's wheel"
        _run_python(python, _BUILD_CLIENT, source, failure, "Correct the checkout.")
        for package in wheel.parent.iterdir():
            shutil.copyfile(package, folder / package.name)
    return archive


def clean_copy(checkout: Path, copy: Path) -> Path:
    """Copy the package's sources, without the files that .gitignore names and without modes."""
    ignored = (checkout / ".gitignore").read_text("utf-8").replace("/\n", "\n").split()

    def add(path: Path) -> None:
        target = copy / path.relative_to(checkout)
        if any(fnmatch.fnmatch(path.name, pattern) for pattern in ignored):
            return
        if path.is_dir():
            for entry in path.iterdir():
                add(entry)
        else:
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, target)

    for name in _SOURCES:
        add(checkout / name)
    return copy


def build_wheel(python: Path, source: Path) -> Path:
    """Build the wheel of a clean copy, with a Python that has setuptools."""
    _run_python(python, _BUILD_WHEEL, source, "can't build the wheel", "Correct the checkout.")
    (wheel,) = (source / "dist").glob("*.whl")
    return wheel


def _run_python(python: Path, code: str, source: Path, failure: str, remedy: str) -> None:
    environment = {**without_python_settings(), "SOURCE_DATE_EPOCH": _EPOCH}
    environment["TMPDIR"] = str(source.parent)
    if certificates := ssl.get_default_verify_paths().cafile:  # Node.js ignores the system's
        environment.setdefault("NODE_EXTRA_CA_CERTS", certificates)
    command: list[str | Path] = [python, "-B", "-c", code]
    run(command, failure=failure, remedy=remedy, environment=environment, cwd=source)


def default_index(uv: Path, python: Path) -> str:
    """Return the index that uv uses where nothing is configured."""
    options = ["--no-config", "--no-cache", "--offline", "--no-header", "--emit-index-url"]
    printed = run(
        [uv, "pip", "compile", "-", "--python", python, *options],
        failure="uv doesn't name its package index",
        remedy="Use the version of uv that scripts/locks/requirements.lock names.",
        environment={name: value for name, value in os.environ.items() if name[:3] != "UV_"},
    )
    return printed.split()[1]


def pack(checkout: Path, wheel: Path, index: str, folder: Path) -> Path:
    """Write the archive of a wheel, with the lock files of a checkout, and return its path."""
    with zipfile.ZipFile(wheel) as files:
        (about,) = fnmatch.filter(files.namelist(), "*.dist-info/METADATA")
        extras = set(re.findall(r"(?m)^Provides-Extra: (\S+)", files.read(about).decode()))
        schema = re.search(rb"(?m)^SCHEMA: Final = (\d+)", files.read("actors/model/codec.py"))
        members = {
            f"jobd_installer/{Path(name).name}": files.read(name)
            for name in fnmatch.filter(files.namelist(), "jobd/release/installer/*.py")
        }
    if schema is None:
        raise InstallError("actors/model/codec.py names no SCHEMA", "Correct the checkout.")
    manifest = Manifest(wheel.name.split("-")[1], int(schema[1]), tuple(sorted(extras - {"test"})))
    for name in (BASE_LOCK, *map(extra_lock, manifest.extras)):
        members[name] = (checkout / LOCKS / name).read_text("utf-8").encode()
    members[wheel.name] = wheel.read_bytes()
    members[MANIFEST] = manifest.encode()
    members[DEFAULT_INDEX] = f"{index}\n".encode()
    members["__main__.py"] = _MAIN.encode()
    folder.mkdir(parents=True, exist_ok=True)
    unfinished = folder / f".jobd-{os.getpid()}.zip"
    unfinished.write_bytes(zipped(members))
    return unfinished.replace(folder / f"jobd-{manifest.version}.zip")


def zipped(members: Mapping[str, bytes]) -> bytes:
    """Return a zip file that depends only on the names and contents of its members."""
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for name in sorted(members):
            member = zipfile.ZipInfo(name, _DATE)
            member.create_system, member.external_attr = 3, 0o100644 << 16
            archive.writestr(member, members[name], zipfile.ZIP_DEFLATED)
    return content.getvalue()


def _main() -> int:
    parser = argparse.ArgumentParser("python3 -m jobd.release.build")
    parser.add_argument("--packages", action="store_true", help="add wheels and a source archive")
    parser.add_argument("folder", metavar="FOLDER", type=Path, help="gets jobd-VERSION.zip")
    options = parser.parse_args()
    say(str(build_release(CHECKOUT, options.folder, with_packages=options.packages)))
    return 0


if __name__ == "__main__":
    sys.exit(reporting_failures(_main))
