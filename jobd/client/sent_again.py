"""Replace every copy of a local file among a stored spec's `files`, when the file is sent again.

A job may have several copies, in any place: from `project`, from a folder, and from a single file.
"""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

StrPath = str | os.PathLike[str]


def sent_paths(spec: Mapping[str, Any]) -> list[str]:
    """Return the paths from which a stored spec's files were sent."""
    return [each["source"] for each in spec.get("files") or () if _is_sent(each)]


def absolute(path: StrPath) -> Path:
    """Return a path in the form in which it can be compared with others."""
    return Path(os.path.realpath(os.path.expanduser(path)))  # noqa: PTH111 - never raises


def is_sent_by(file: StrPath, path: StrPath) -> bool:
    """Return whether sending `path` sends this file or folder too."""
    inner, outer = absolute(file), absolute(path)
    if inner == outer:
        return True
    if not (inner.is_relative_to(outer) and os.path.exists(inner)):  # noqa: PTH110 - never raises
        return False
    from jobd.files.choosing.ignore import IgnoreRules

    return not IgnoreRules(outer).leaves_out(inner.relative_to(outer))


def with_fresh_copies(files: list[Any], path: StrPath) -> list[Any]:
    """Return `files` with local paths in place of, or over, the sets that have copies of `path`."""
    entries = [each for entry in files for each in _fresh(entry, path)]
    return [each for i, each in enumerate(entries) if each not in entries[i + 1 :]]


def with_sent(files: list[Any], path: StrPath) -> list[Any]:
    """Return `files` after a flag has sent a path. A path that was sent before keeps its place."""
    fresh = with_fresh_copies(files, path)
    if absolute(path) in map(absolute, sent_paths({"files": files})):
        return fresh
    own_place = _local(path, Path(path).as_posix())
    return [*(each for each in fresh if each not in (path, own_place)), path]


def _fresh(entry: Any, path: StrPath) -> Iterator[Any]:
    """The entry of a single file may have its `name` in the job (`resuming.py`)."""
    if not _is_sent(entry):
        yield entry
        return
    source, target = entry["source"], entry.get("target", ".")
    if is_sent_by(source, path):
        is_unnamed_file = "name" not in entry and absolute(source).is_file()
        source = path if Path(source) == Path(path) else source  # as you have typed it now
        yield _local(source, f"{target}/{entry.get('name', '')}", keeps_name=is_unnamed_file)
        return
    yield entry
    if absolute(path).is_relative_to(folder := absolute(source)):
        yield _local(path, f"{target}/{absolute(path).relative_to(folder).as_posix()}")


def _local(source: StrPath, target: str, *, keeps_name: bool = False) -> dict[str, str]:
    return {"source": os.fspath(source), "target": posixpath.normpath(target) + "/" * keeps_name}


def _is_sent(entry: Any) -> bool:
    return isinstance(entry, dict) and "set" in entry and isinstance(entry.get("source"), str)
