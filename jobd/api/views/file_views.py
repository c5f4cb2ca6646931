"""Datasets, and the artifacts and kept folders of jobs, as the API returns them."""

from __future__ import annotations

from typing import Literal

import msgspec

from jobd.api.base.stamp import Stamp
from jobd.api.views.page import Page


class DatasetView(msgspec.Struct, frozen=True, kw_only=True):
    """A dataset. `set` is the digest of its contents, and `nodes` are the names of its holders.

    It is `lost` if no node of the cluster has it any more. Push it again to repair it. When
    you make it from a fan-out, `missing_tasks` counts the tasks that have no artifacts.
    """

    name: str
    set: str
    files: int
    size_bytes: int
    nodes: list[str]
    lost: bool
    updated_at: Stamp
    missing_tasks: int = 0


class DatasetPage(Page[DatasetView], frozen=True):
    """A page of datasets, sorted by name."""


class ResultView(msgspec.Struct, frozen=True, kw_only=True):
    """The artifacts of a job, or of one of its tasks, as a file set.

    `unmatched` lists the patterns that matched no file. `skipped` lists the first files that can't
    be part of a set, such as links that lead outside. `node` made the files, or took them over in
    an evacuation.
    """

    task: int
    attempt: int
    set: str
    files: int
    size_bytes: int
    unmatched: tuple[str, ...]
    skipped: tuple[str, ...]
    node: str
    created_at: str
    expires_at: str


class ResultPage(Page[ResultView], frozen=True):
    """A page of a job's artifact summaries, sorted by task."""


class JobFileView(msgspec.Struct, frozen=True, kw_only=True):
    """A file, folder or symbolic link among a job's artifacts. Only a link has a `target`."""

    path: str
    type: Literal["file", "folder", "link"]
    size_bytes: int
    executable: bool
    target: str


class JobFilePage(Page[JobFileView], frozen=True):
    """A page of a job's files, sorted by path."""


class LiveFolderView(msgspec.Struct, frozen=True):
    """One folder of a running job. If it is `truncated`, it has too many entries to list all."""

    entries: list[JobFileView]
    truncated: bool


class FolderView(msgspec.Struct, frozen=True, kw_only=True):
    """The working directory that a node keeps of an attempt.

    If the attempt `was_lost`, as in a restart of its machine, the files may be incomplete.
    A folder that never expires, such as a workspace, has the year 9999 in `expires_at`.
    `terms` says for how long it is kept, with `{until}` in the place of that time.
    """

    task: int
    attempt: int
    node: str
    expires_at: str
    was_lost: bool
    terms: str = ""


class FolderPage(Page[FolderView], frozen=True):
    """A job's folders, sorted by task and attempt. `unreachable` names nodes that may have more."""

    unreachable: list[str] = []


class FolderSetView(msgspec.Struct, frozen=True, kw_only=True):
    """Files of a kept folder as a file set. `set` is null while the node is still hashing them.

    `skipped` lists the first files that can't be part of a set, such as links that lead outside.
    """

    attempt: int
    set: str | None
    read_bytes: int
    skipped: tuple[str, ...]
