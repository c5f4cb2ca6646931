"""The files that a job brings into its working directory, and the artifacts that it leaves."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable
from typing import Final

import msgspec
from msgspec.structs import astuple, replace

from actors.model.build import BuildKeys

# Stands for the cluster's retention, unless `keeps_a_week` says that a spec asked for this age.
KEEP_MS: Final = 7 * 24 * 3600 * 1000
CHANGES_SCHEMA: Final = 13
_COMMIT: Final = re.compile("[0-9a-f]{40}")
_FIELDS_OF_6: Final = 11


class FileSource(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """One entry of a spec's `files`.

    A stored spec has no entry with only a path or a step. A client replaces a path with the
    set that it has sent, a run replaces a `step` with its job, and a node adds that job's set. If
    several jobs of a sub-run may have left an `artifact`, their entries keep the `step`.
    """

    set: str = ""  # the digest of a file set
    target: str = ""  # as it was written; an absolute path is a folder of a container
    source: str = ""  # a path on the client's machine; beside `set`, only a note
    step: str = ""
    job: str = ""
    task: int | None = None
    artifact: str = ""  # the file or folder to take from the artifacts; empty for all of them
    url: str = ""
    sha256: str = ""  # of the file at `url`
    # a name; a job's spec also has the `set` that it had at acceptance
    dataset: str = ""
    copy: bool = False  # the job gets a copy of the dataset that it may change
    secret: str = ""  # a name
    git: str = ""  # the URL of a repository
    ref: str = ""

    @property
    def follows_ref(self) -> bool:
        """Whether it names a Git branch or tag, which may move, instead of a commit."""
        return bool(self.git) and not _COMMIT.fullmatch(self.ref)

    @property
    def secret_path(self) -> str:
        """Where a secret appears."""
        is_folder = posixpath.basename(self.target) in ("", ".")
        return posixpath.normpath(posixpath.join(self.target, self.secret if is_folder else ""))

    @property
    def folder(self) -> str:
        """Where a dataset appears."""
        return self.target or self.dataset


def without_origins(files: tuple[FileSource, ...]) -> list[object]:
    """Return the entries with only their contents and their places in the job.

    Unused newer fields are left out, so that cached results keep their keys.
    """
    bare = [replace(each, source="", step="", job="", task=None) for each in files]
    return [each if each.secret or each.git else astuple(each)[:_FIELDS_OF_6] for each in bare]


def start_files(files: Iterable[FileSource], build: BuildKeys | None) -> tuple[FileSource, ...]:
    """Return the sources of the files that a job starts with. Later ones lie over earlier ones.

    The context of a build counts as sent to the job's directory, although the Dockerfile may copy
    only some of it there.
    """
    if build is None:
        return tuple(files)
    return (FileSource(set=build.set, source=build.context), *files)


class Upload(msgspec.Struct, frozen=True, array_like=True):
    """A pattern of `artifacts` whose files also go to a folder of S3-compatible storage."""

    path: str
    to: str
    has_variables: bool = False  # or else `to` is literal, as in early releases


class Changes(msgspec.Struct, frozen=True, array_like=True):
    """A path in a container whose new and changed files are artifacts, and where they arrive."""

    path: str
    to: str


class Artifacts(msgspec.Struct, frozen=True, array_like=True):
    """The patterns of the files to collect after an attempt, and how long to keep them."""

    paths: tuple[str, ...]
    keep_ms: int = KEEP_MS
    uploads: tuple[Upload, ...] = ()  # each of their paths is also in `paths`
    keeps_a_week: bool = False
    changes: tuple[Changes, ...] = ()  # there may be none

    def cache_part(self) -> object:
        """Return what can affect a result. An unused `changes` leaves older cache keys valid."""
        return (self.paths, self.uploads, *self.changes)

    @property
    def has_absolute_paths(self) -> bool:
        """Whether a pattern names a path of a container, instead of the working directory."""
        return any(map(posixpath.isabs, self.paths))


class ArtifactRecord(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """result/<job>/<task>: the artifacts of the last attempt that had them collected."""

    set: str
    files: int
    size_bytes: int
    unmatched: tuple[str, ...] = ()  # patterns that matched nothing
    skipped: tuple[str, ...] = ()  # the first files that were left out, each with the reason
    tasks: int = 1  # of its job
    attempt: int = 0
    node: str = ""  # that made the artifacts, or that took them over in an evacuation
    created_ms: int = 0
    expires_ms: int = 0  # counts only if it `has_own_keep`
    keeps_a_week: bool = False
    has_result: bool = False  # the output of a Python function names some of the files
    is_costly: bool = False  # read it with `name_and_cost`, because older records lack it
    name: str = ""  # of its job; older records have it only if they are costly
    is_output: bool = False  # the set has the task's large output, under `keys.stored_output`
    away_ms: int = 0  # for how long nobody could fetch it before an evacuation

    @property
    def has_own_keep(self) -> bool:
        """Whether the job's spec said how long to keep the artifacts."""
        return self.keeps_a_week or self.expires_ms - self.created_ms != KEEP_MS
