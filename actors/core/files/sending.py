"""The files that a resumable job gets once, in the working directory of its job folder."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import PurePosixPath

import msgspec

from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.patterns import Patterns
from actors.core.files.workspace_update import (
    LOCAL_STATE,
    MOUNT,
    Downloads,
    LocalChanges,
    Visit,
    sent_contents,
)
from actors.core.python.variables import ARGUMENT_FILES
from actors.model.job_files import FileSource, start_files, without_origins
from actors.model.spec import JobSpec


def is_sent_once(source: FileSource) -> bool:
    """Return whether an entry of `files` stays in the working directory between attempts."""
    work = PurePosixPath("/", CONTAINER_WORK)
    is_inside = (work / source.target).is_relative_to(work)
    return is_inside and not source.secret and source.target != ARGUMENT_FILES


def sources_of(
    job_id: str, spec: JobSpec, volumes: Mapping[str, str], visit: Visit | None = None
) -> str:
    """Return a digest that differs if a resume may bring other files than its predecessor."""
    sources = tuple(filter(is_sent_once, spec.files))
    may_move = any(each.follows_ref or (each.url and not each.sha256) for each in sources)
    parts = spec.executor, without_origins(sources), job_id if may_move else ""
    if visit is not None:  # each run of a workspace has its own update, and another after a move
        return digest_of(msgspec.msgpack.encode((job_id, visit.path, visit.is_isolated, volumes)))
    if volumes:  # their paths depend on the node and on the job's user
        return digest_of(msgspec.msgpack.encode((parts, volumes)))
    return digest_of(msgspec.msgpack.encode(parts))


class Sending:
    """A job's files. If the working directory `is_mounted`, any user may change them.

    With `may_link`, they may be hard links to the same files in another job's folder. The
    `entries` lack the `spared` folders, which the workspace has already received as they are.
    """

    def __init__(
        self,
        job_id: str,
        spec: JobSpec,
        entries: Sequence[FileEntry],
        *,
        is_mounted: bool,
        volumes: Mapping[str, str] = {},
        visit: Visit | None = None,
        changes: LocalChanges | None = None,
        spared: Collection[str] = (),
        may_link: bool = False,
    ) -> None:
        self.changes, self.spared = changes, spared
        self.results = Patterns(spec.artifacts.paths if spec.artifacts else ())
        self._spec = spec
        self.may_link = may_link
        self.visit = visit
        self.job_id = job_id
        self.sources = sources_of(job_id, spec, volumes, visit)
        self.entries = entries
        self.is_mounted = is_mounted
        self.is_for_pool = spec.placement.pool is not None
        self._by_path = {entry.path: entry for entry in entries}
        self._volumes = volumes

    def downloads(self) -> Downloads | None:
        """Return the downloads among the entries, or None if no client has listed them."""
        changes = self.changes or LocalChanges()
        if self.visit is not None:  # a run leaves out the workspace's own, unless you ask for them
            return Downloads(others=changes.downloads)
        sources = start_files(self._spec.files, self._spec.build)
        own = (each for each in sources if not (each.job or each.url or each.git or each.dataset))
        sets = {each.set for each in own if each.set and each.target != LOCAL_STATE}
        return Downloads(changes.own_downloads, changes.downloads) if sets <= changes.sets else None

    def downloads_in_image(self) -> Downloads | None:
        """Return the downloads that a container's image may have, or None if nobody knows."""
        if self.visit is None:
            return self.downloads() if self._spec.build else None
        own = self.changes.own_downloads if self.changes else frozenset()
        return Downloads(own, frozenset(self.visit.copies))

    def is_mount(self, path: str) -> bool:
        """Return whether an arriving file is that of a dataset, or a volume's link."""
        return path not in self._by_path

    def version_of(self, path: str) -> str:
        """Identify the contents of an entry, of a file of a dataset, or of a volume's link."""
        if self.is_mount(path):
            return self._mounted_at(path) if self.visit is None else MOUNT + self._mounted_at(path)
        entry = self._by_path[path]
        tag = self.changes.edited_downloads.get(path, "") if self.changes else ""
        contents = sent_contents(entry, tag)
        return contents if self.visit is None else f"{contents}@{entry.modified_ns}"

    def _mounted_at(self, path: str) -> str:
        if path in self._volumes:
            return self._volumes[path]
        return "".join(
            e.set for e in self._spec.datasets if PurePosixPath(path).is_relative_to(e.folder)
        )
