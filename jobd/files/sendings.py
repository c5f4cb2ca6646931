"""Remember from which paths this machine has sent the copies in its jobs and definitions.

A stored spec only has labels, which may come from anybody's machine. So a path is compared or
printed only if it is recorded here. Each name has a file in the user's cache. Definitions have a
folder of their own there, so that many jobs can't displace them.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.core.files.listing import digest_of
from actors.model.spec_kind import kind_of_spec
from jobd.files.cache_files import cache_of, save
from jobd.files.downloads.sent_sets import listing_sent_from
from jobd.files.local_paths import has_project, jobs_in
from jobd.files.projects.project import code_folder
from jobd.files.projects.project_marks import marks_of
from jobd.files.sources import Source
from jobd.files.stored_copies import Copy, code_copy, copies_in

_NAMES: Final = 1024  # of definitions, and of jobs
_PER_NAME: Final = 128
PACKAGE_LISTS: Final = ("pyproject.toml", "requirements.txt", "uv.lock")


class Sending(msgspec.Struct, frozen=True):
    """The local `path` of a copy. A single file has a `name` in its set."""

    digest: str
    label: str
    target: str
    path: str
    name: str = ""
    texts: dict[str, str] = {}  # the digests of the files that were read into the spec, by path
    project: str = ""  # the project whose code this is
    marks: str = ""  # of the values that the project has added to the spec
    is_saved: bool = False  # it was sent with a definition
    is_large_script: bool = False  # its set replaces the job's `code`, and `path` is the module
    is_whole: bool = False  # it has the files that Git ignores

    def edited_texts(self) -> set[Path]:
        """Return those of the `texts` that have changed."""
        return {Path(path) for path, old in self.texts.items() if _text_digest(Path(path)) != old}


_read_modules: dict[str, list[Path]] = {}  # by their copy's digest, until their spec is sent


def note_module(keys: dict[str, Any], files: Iterable[Path]) -> dict[str, Any]:
    """Note the files from which a job's code was read, its module first, and return its keys."""
    if copy := code_copy(keys):
        _read_modules[copy.digest] = [file.resolve() for file in files]
    return keys


def _text_digest(file: Path) -> str:
    """Return the digest of a text file's contents, or "" if it can't be read."""
    with suppress(OSError):
        if file.is_file():  # opening a pipe would block
            return digest_of(file.read_text("utf-8-sig", "replace").encode())
    return ""


def record(written: Any, sent: Any, start: Path, sources: Sequence[tuple[str, Source]]) -> None:
    """Remember the paths of a spec, given its form before and after the `sources` were sent."""
    if not isinstance(written, dict):
        return
    is_saved = _is_definition(written)
    new = [
        msgspec.structs.replace(sending, is_saved=is_saved)
        for own, whole in zip(jobs_in(written), jobs_in(sent), strict=True)
        for sending in _sendings_of(own, whole, start, sources)
    ]
    _read_modules.clear()
    if not new:
        return
    file = _file_of(str(written.get("name") or ""), is_saved=is_saved)
    older = (sending for sending in _read(file) if sending not in new)
    kept = [*new, *older][: max(len(new), _PER_NAME)]
    with suppress(UnicodeError):  # a path that isn't UTF-8
        save(file, msgspec.msgpack.encode(kept), kept=_NAMES)


def _is_definition(spec: dict[str, Any]) -> bool:
    trigger = spec.get("trigger")
    if isinstance(trigger, dict) and any(str(key).startswith(("at", "delay")) for key in trigger):
        return False
    return bool(trigger) or kind_of_spec(spec) != "job"


def _sendings_of(
    own: dict[str, Any], whole: dict[str, Any], start: Path, sources: Sequence[tuple[str, Source]]
) -> Iterator[Sending]:
    inherited = set(copies_in(own))
    code = code_copy(own)
    modules = _read_modules.get(code.digest) if code else None
    made = {digest for digest, source in sources if source.is_temporary}
    for copy in copies_in(whole):
        if files := _read_modules.get(copy.digest):
            yield _sending(copy, files[0], texts=_texts(files))
        elif modules and copy.digest in made and copy.label == own["module"]:
            yield _sending(copy, modules[0], texts=_texts(modules), is_large_script=True)
        elif copy not in inherited and (source := _source_of(copy, sources)):
            of_project = _project_keys(own, whole, start, source.path)
            yield _sending(
                copy, source.path, name=source.name, is_whole=source.is_whole, **of_project
            )


def _sending(copy: Copy, path: Path, **more: Any) -> Sending:
    return Sending(copy.digest, copy.label, copy.target, str(path), **more)


def _texts(files: Iterable[Path]) -> dict[str, str]:
    return {str(file): _text_digest(file) for file in files}


def _source_of(copy: Copy, sources: Sequence[tuple[str, Source]]) -> Source | None:
    """A path is sent only once, even if the steps of a pipeline spell it differently."""
    same = [source for digest, source in sources if digest == copy.digest]
    source = max(same, key=lambda source: source.written == copy.label, default=None)
    is_typed = source is not None and not source.is_temporary and source.chosen is None
    return source if is_typed else None


def _project_keys(
    own: dict[str, Any], whole: dict[str, Any], start: Path, path: Path
) -> dict[str, Any]:
    if not has_project(own) or not isinstance(whole.get("environment"), dict):
        return {}
    project = (start / os.path.expanduser(own["project"])).resolve()  # noqa: PTH111 - never raises
    if path not in (project, code_folder(project)):
        return {}
    unsent = () if path == project else map(project.joinpath, PACKAGE_LISTS)
    marks = marks_of(own, {"dependencies": (), "python": None} | whole)
    return {"project": str(project), "marks": marks, "texts": _texts(unsent)}


class Sendings:
    """What this machine has sent under one name. `origin` is the folder that a job names."""

    def __init__(self, name: str, *, origin: str = "") -> None:
        self._origin = origin
        self._named, self._unnamed = (
            [*_read(_file_of(given, is_saved=True)), *_read(_file_of(given, is_saved=False))]
            for given in (name, "")  # a program may give the name apart from the spec
        )

    def of(self, copy: Copy) -> Sending | None:
        """Return where a copy came from, if this machine has sent it and still has that path."""
        same = self._same(copy)
        sending = max(same, key=lambda each: self._rank(each, copy)) if same else self._older(copy)
        return sending if sending and os.path.exists(sending.path) else None  # noqa: PTH110

    def marks_of(self, copy: Copy) -> str:
        """Return the marks of a copy's project, for whichever of a pipeline's steps it was sent."""
        return " ".join(sending.marks for sending in self._same(copy)).strip()

    def _same(self, copy: Copy) -> list[Sending]:
        unnamed = (sending for sending in self._unnamed if sending.label == copy.label)
        return [sending for sending in (*self._named, *unnamed) if sending.digest == copy.digest]

    def _rank(self, sending: Sending, copy: Copy) -> tuple[bool, ...]:
        """Several folders may have had the same files. Among equals, the newest comes first."""
        is_in_origin = bool(self._origin) and Path(sending.path).is_relative_to(self._origin)
        has_target = sending.target == copy.target
        return is_in_origin, sending.is_saved, has_target, sending.label == copy.label

    def _older(self, copy: Copy) -> Sending | None:
        """Releases before 0.8.0 have only recorded that a set was sent from some folder."""
        if copy.key == "code" or "\0" in copy.label + self._origin:
            return None
        label = os.path.expanduser(copy.label)  # noqa: PTH111 - never raises
        for folder in (self._origin, "."):
            path = Path(os.path.realpath(Path(folder, label)))
            if listing_sent_from(copy.digest, path) is not None:
                return _sending(copy, path)
            beside = listing_sent_from(copy.digest, path.parent) or ()
            if [(entry.path, entry.kind) for entry in beside] == [(path.name, "file")]:
                return _sending(copy, path, name=path.name)
        return None


def _file_of(name: str, *, is_saved: bool) -> Path:
    folder = cache_of("sendings") / ("definitions" if is_saved else "jobs")
    return folder / digest_of(ascii(name).encode())[:32]


def _read(file: Path) -> list[Sending]:
    with suppress(OSError, ValueError):
        return msgspec.msgpack.decode(file.read_bytes(), type=list[Sending])
    return []
