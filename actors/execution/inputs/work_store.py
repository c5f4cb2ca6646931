"""The port through which a node reads and writes the directories of its attempts."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Protocol

from actors.core.files.listing import FileEntry, Read
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import Check, Stage
from actors.folders.packing import Packed, Store


class WorkStore(Protocol):
    """The directories of this node's attempts. Methods block, and raise JobdError."""

    def path(self, attempt: str) -> Path:
        """Return an attempt's directory."""

    def running_path(self, attempt: str) -> Path:
        """Return the path at which a job sees a directory. This doesn't block."""

    def stage(self, attempt: str) -> Stage:
        """Return how far an attempt has got."""

    def fill(
        self,
        attempt: str,
        entries: Sequence[FileEntry],
        user: str | None,
        read: Read,
        check: Check,
        add: Callable[[Path], None] = ...,
        secrets: Mapping[str, str] = ...,
    ) -> None:
        """Write an attempt's working directory, let `add` complete it, and make it ready."""

    def fill_for_worker(
        self,
        attempt: str,
        entries: Sequence[FileEntry],
        user: str | None,
        umask: int,
        read: Read,
        check: Check,
    ) -> None:
        """Write the working directory of an attempt's new worker."""

    def describe(
        self,
        attempt: str,
        entries: Sequence[FileEntry],
        secrets: Mapping[str, str],
        user: str | None,
        context: Sequence[FileEntry] | None,
    ) -> None:
        """List the files that an attempt's container and its build get, and make it ready."""

    def pack_directory(
        self, attempt: str, cwd: str | None, patterns: Patterns, store: Store, check: Check
    ) -> Packed:
        """Read the artifacts in an attempt's working directory, or in its job's `cwd`."""

    def has_result_files(self, attempt: str) -> bool:
        """Return whether a Python function has written the large values of its result."""

    def has_archive(self, attempt: str) -> bool:
        """Return whether artifacts were copied out of an attempt's container."""

    def pack_archive(self, attempt: str, store: Store, check: Check) -> Packed:
        """Read the artifacts that were copied out of an attempt's container."""

    def artifact_bytes(
        self, attempt: str, cwd: str | None, patterns: Patterns, check: Check
    ) -> int:
        """Return the size of an attempt's artifacts, without reading them."""
