"""Export the UI as static files, cached in the user's cache directory by the sources' digest.

This also runs during a wheel build, when none of JobD's dependencies is installed.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from actors.errors import Unavailable
from jobd.system.user_folders import cache_folder
from jobd.ui import STATIC, WEB
from jobd.ui.npm import Npm

_SOURCES: Final = ("*.json", "*.mjs", ".npmrc", "src/**/*")  # as in pyproject.toml
_LICENCE: Final = re.compile(r"(?i:licen[cs]e|notice)|LICENSE_\w+")
_STAMP: Final = "sources.sha256"
_CACHED_EXPORTS: Final = 5


def is_skipped() -> bool:
    """Return whether to leave out the UI: on request, or where no node could serve it."""
    return sys.platform == "win32" or os.environ.get("JOBD_SKIP_UI", "") not in ("", "0")


def export_if_possible() -> None:
    """Export the UI unless it is skipped. JobD works without it, so a failure is only reported."""
    if is_skipped():
        return
    try:
        export()
    except Unavailable as error:
        _report(f"{error.message}\n{error.remedy}")
        _report("JobD works without its admin UI; `jobctl ui build` adds it later")


def export(web: Path = WEB, static: Path = STATIC) -> None:
    """Bring `static` up to date with `web`. Raises Unavailable, and leaves it as it was."""
    try:
        _export_pages(web, static)
        _copy_manual(web, static)
    except OSError as error:
        raise Unavailable(
            f"can't write the admin UI's files: {error}",
            remedy="build it as the user who installed JobD, with 1 GiB free for temporary files",
        ) from None


def _export_pages(web: Path, static: Path) -> None:
    sources = _sources(web)
    digest = _digest(web, sources)
    if _is_export_of(digest, static):
        return
    cached = cache_folder(os.environ) / "ui" / digest
    if _is_export_of(digest, cached):
        _replace(static, cached)
        return
    _report("building the admin UI (about a minute, once)")
    with TemporaryDirectory(prefix="jobd-ui-") as scratch:
        built = _build(web, sources, Path(scratch))
        (built / _STAMP).write_text(digest, "ascii")
        with suppress(OSError):  # a service's user may have no home
            _keep(cached, built)
        _replace(static, built)


def _copy_manual(web: Path, static: Path) -> None:
    """Add a checkout's manual. It is no part of the digest, so that an edit needs no build."""
    checkout = web.parents[2]
    # In an installation, this folder is site-packages, and `docs` would be another package's.
    if not (checkout / "pyproject.toml").is_file() or not (checkout / "docs").is_dir():
        return
    _replace(static / "docs", checkout / "docs")
    # As text files, the examples open in a browser, and nothing takes them for JobD's modules.
    for path in list((static / "docs").rglob("*")):
        if path.is_file() and path.suffix not in (".md", ".png"):
            path.rename(f"{path}.txt")
    (static / "docs" / "texts.json").write_text(json.dumps(_texts(checkout / "docs")), "ascii")


def _texts(docs: Path) -> dict[str, str]:
    """Return the pages for users by their names, so that the search needs only one request."""
    pages = (path.relative_to(docs) for path in sorted(docs.rglob("*.md")))
    return {
        page.with_suffix("").as_posix(): (docs / page).read_text("utf-8")
        for page in pages
        if page.parent.name not in ("internals", "decisions")
    }


def _sources(web: Path) -> list[Path]:
    """Return the files that the export depends on. Generated type declarations don't affect it."""
    found = (path for pattern in _SOURCES for path in web.glob(pattern))
    return sorted(path for path in found if path.is_file() and not path.name.endswith(".d.ts"))


def _build(web: Path, sources: list[Path], scratch: Path) -> Path:
    """Build in a copy, which keeps npm's packages out of the installation; return the result."""
    project = scratch / "web"
    for source in sources:
        copy = project / source.relative_to(web)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, copy)
    npm = Npm(scratch)
    # Not `npm ci`: it refuses a lock file that lacks the optional packages of other platforms.
    install = ("install", "--no-save", "--omit=dev", "--ignore-scripts")
    npm.run(project, *install, remedy="check that npm's registry can be reached")
    npm.run(project, "run", "build", remedy="or install a wheel that another machine has built")
    built = project / "out"
    (built / "licenses.txt").write_bytes(b"\n\n".join(_licences(project / "node_modules")))
    return built


def _licences(packages: Path) -> Iterator[bytes]:
    """Yield the licence files of all packages, including those that they bundle."""
    for path in sorted(packages.rglob("*")):
        if _LICENCE.fullmatch(path.stem) and path.is_file():
            yield f"==== {path.parent.relative_to(packages)}\n\n".encode() + path.read_bytes()


def _digest(web: Path, sources: list[Path]) -> str:
    digest = hashlib.sha256()
    for path in sources:
        digest.update(bytes(path.relative_to(web)) + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()


def _is_export_of(digest: str, directory: Path) -> bool:
    try:
        return (directory / _STAMP).read_bytes() == digest.encode()
    except OSError:
        return False


def _keep(cached: Path, built: Path) -> None:
    """Put an export into the cache, and delete the oldest ones."""
    cached.parent.mkdir(parents=True, exist_ok=True)
    _replace(cached, built)
    by_age = sorted(cached.parent.iterdir(), key=lambda path: path.stat().st_mtime_ns)
    for old in by_age[:-_CACHED_EXPORTS]:
        shutil.rmtree(old)


def _replace(target: Path, source: Path) -> None:
    """Replace a directory by a copy of another; an interruption never leaves half of one."""
    with TemporaryDirectory(dir=target.parent) as beside:
        copy = Path(shutil.copytree(source, Path(beside, "new")))
        with suppress(FileNotFoundError):
            target.rename(Path(beside, "old"))
        copy.rename(target)


def _report(text: str) -> None:
    sys.stderr.write(f"{text}\n")
