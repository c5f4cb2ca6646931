"""Find the specs of `apply`, `diff`, `plan` and `validate` in folders and their subfolders."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from actors import limits
from actors.errors import InvalidSpec, TooLarge
from actors.model.notice import Notice
from actors.model.spec_kind import KIND_BY_KEY
from jobd.cli.apply.other_files import is_other_file
from jobd.cli.apply.subfolders import find_subfolders
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note, warn
from jobd.cli.specs.documents import Document, divide, files_of, id_of, read_documents, values_of
from jobd.files.local_paths import has_project, jobs_in, local_build, map_sources
from jobd.files.sizes import some_of


class SpecTree(NamedTuple):
    """The files and folders of one command, and their documents."""

    given: Sequence[str]
    is_recursive: bool
    paths: list[str]  # the given paths, and the subfolders that are included
    documents: list[Document]
    left_out: list[Document]  # the specs in the other subfolders, which may be invalid
    other_files: list[str]  # the files of the included folders that have no specs
    is_complete: bool  # no limit has ended the search of the subfolders


def read_tree(given: Sequence[str], *, recursive: bool) -> SpecTree:
    """Read the specs of a command, and name the subfolders with other specs. Raises Failure."""
    tops = [Path(path) for path in given if path != "-" and Path(path).is_dir()]
    found, excess = find_subfolders(tops)
    if excess is not None:
        if recursive:
            raise Failure(excess.message, remedy=excess.remedy, exit_code=USAGE)
        warn(Notice("unsearched_folders", excess.message, excess.remedy))
    named = {Path(path).resolve() for path in given}
    subfolders = [folder for folder in found if folder.resolve() not in named]
    specs = {folder: list(_likely_specs(folder)) for folder in (*tops, *subfolders) if subfolders}
    sent = {path for documents in specs.values() for spec in documents for path in _sent_by(spec)}

    paths, left_out = list(given), []
    skipped: dict[str, list[str]] = {}  # by the advice for them
    for folder in subfolders:
        is_sent = _is_sent(folder.resolve(), sent)
        if recursive and not is_sent:
            paths.append(str(folder))
            continue
        others = [spec for spec in specs[folder] if Path(spec.file).resolve() not in named]
        left_out += others
        if any(map(id_of, others)):
            advice = "add -R to include subfolders"
            if is_sent:
                advice = "a folder that is sent to a job is included only if you name it with -f"
            skipped.setdefault(advice, []).append(str(folder))
    for advice, folders in skipped.items():
        note(f"jobctl: the specs in {some_of(folders)} are left out; {advice}")
    try:
        other_files = _other_files(paths, named) if recursive else []
        documents = list(dict.fromkeys(read_documents(paths, skipped=set(other_files))))
    except OSError as error:
        raise Failure(
            f"{error.filename} can't be read: {error.strerror}", exit_code=USAGE
        ) from None
    return SpecTree(given, recursive, paths, documents, left_out, other_files, excess is None)


def _other_files(paths: Sequence[str], named: set[Path]) -> list[str]:
    """Name and return the files without specs, except for those that you have asked for."""
    files = [file for path in paths for file in files_of(path)]
    others = [file for file in files if Path(file).resolve() not in named and is_other_file(file)]
    if others:
        note(f"jobctl: skipped the files that don't look like specs: {some_of(others)}")
    return others


def _likely_specs(folder: Path) -> Iterator[Document]:
    """Yield the documents of a folder that are specs, or may be specs with a syntax error."""
    with suppress(OSError):  # nobody has asked for this folder yet
        for file in files_of(str(folder)):
            for document in divide(file, _text_if_spec(Path(file))):
                if document.text and _may_be_spec(document):
                    yield document


def _text_if_spec(file: Path) -> bytes:
    """Return a file's text, or nothing if it is clearly data, which would be slow to parse."""
    with suppress(OSError):
        if file.is_file() and file.stat().st_size <= limits.SPEC_FILE_BYTES:
            text = file.read_bytes()
            return text if b"name" in text else b""
    return b""


def _may_be_spec(document: Document) -> bool:
    try:
        values = values_of(document)
    except (InvalidSpec, TooLarge):
        return True
    return isinstance(values, dict) and "name" in values and bool(values.keys() & KIND_BY_KEY)


def _sent_by(document: Document) -> Iterator[tuple[Path, Path]]:
    """Yield each local path that a spec sends, together with the spec's own folder."""
    if not id_of(document):
        return
    values, sources = values_of(document), list[str]()
    map_sources(values, lambda source, _: sources.append(source))
    for job in jobs_in(values):
        if has_project(job):
            sources.append(job["project"])
        if build := local_build(job):
            sources.append(build["context"])
    home = document.folder.resolve()
    for source in sources:
        yield Path(os.path.normpath(home / source)), home


def _is_sent(folder: Path, sent: set[tuple[Path, Path]]) -> bool:
    """A spec hides neither its own folder nor, by sending the whole repository, all the others."""
    return any(
        folder.is_relative_to(path) and folder != home and path not in home.parents
        for path, home in sent
    )
