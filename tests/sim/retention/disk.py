"""The disk of a simulated machine. It has only sizes and markers, and implements the ports."""

from __future__ import annotations

from dataclasses import dataclass, field

from actors import limits
from actors.backends.logs.output_files import OutputFiles
from actors.core.disk.ports import StoredLog
from actors.core.disk.usage import DiskUsage
from actors.core.files.kept import FolderSize, KeptFolder, WrittenFile
from actors.core.files.listing import Summary
from actors.core.files.port import ChunkUsage
from actors.model import keys

ARTIFACT, UNNAMED, SAVE = "model.pt", "results.csv", "state.pt"


class Disk:
    """`game` is the space that other programs take for a while."""

    def __init__(self, total: int, other_data: int) -> None:
        self.total, self.other_data, self.game = total, other_data, 0
        self.sets, self.folders, self.outputs = Sets(self), Folders(), Outputs()
        self.logs: dict[str, StoredLog] = {}

    def usage(self) -> DiskUsage:
        used = self.other_data + self.game + sum(self.sets.sizes.values())
        used += sum(folder.size for folder in self.folders.by_name.values())
        return DiskUsage(used + sum(log.size_bytes for log in self.logs.values()), self.total)


class Sets:
    """Implements `ChunkStore` for sets that share no chunks."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self.sizes: dict[str, int] = {}
        self.pins: dict[str, int] = {}
        self.marks: set[str] = set()
        self.unmark = self.marks.discard

    def mark(self, digest):
        self.marks.add(digest)
        return Summary(digest, size_bytes=self.sizes[digest], files=1)

    def marked(self):
        return {digest: used_ms for digest, used_ms in self.pins.items() if digest in self.marks}

    def unpin(self, digest):
        del self.pins[digest]

    def sweep(self, before_ms, keep):
        for digest in self.sizes.keys() - self.marks - keep:
            if self.pins.get(digest, 0) < before_ms:
                self.pins.pop(digest, None)
                del self.sizes[digest]

    def freed_by(self, digests):
        return sum(self.sizes[digest] for digest in digests)

    def usage(self):
        disk = self._disk.usage()
        budget_bytes = disk.total * limits.FILES_DISK_PERCENT // 100
        return ChunkUsage(sum(self.sizes.values()), budget_bytes, disk.spare_bytes)


@dataclass
class Folder:
    """`written` has the sizes of the files that its job wrote, and `size` their sum."""

    written: dict[str, int] = field(default_factory=dict)
    size: int = 0
    marker: KeptFolder | None = None

    def write(self, path: str, size: int) -> None:
        self.size += size - self.written.get(path, 0)
        self.written[path] = size


class Folders:
    """Implements `KeptStore`, and what `AttemptFolders` needs after an attempt."""

    def __init__(self) -> None:
        self.by_name: dict[str, Folder] = {}
        self.exists = self.has_files = self.by_name.__contains__

    def folders(self, *creators):
        return [
            name for name in self.by_name if not creators or keys.attempt_parts(name)[0] in creators
        ]

    def marker(self, name):
        return self.by_name[name].marker if name in self.by_name else None

    def mark(self, marker):
        if marker.attempt in self.by_name:
            self.by_name[marker.attempt].marker = marker

    def measure(self, names, check):
        return {name: FolderSize(self.by_name[name].size, is_in_engine=False) for name in names}

    def delete(self, name, check):
        self.by_name.pop(name, None)

    def written(self, selection, check):
        for path, size in self.by_name.get(selection.attempt, Folder()).written.items():
            if (path == SAVE) != bool(selection.checkpoint):
                continue
            if path == ARTIFACT or not selection.is_artifacts:
                yield WrittenFile(path, size, modified_ns=1)

    def recreated(self):
        return []

    def skipped_caches(self, attempt):
        return ()

    def _nothing(self, *_):
        return None

    is_in_engine = drop_secrets = drop_archive = empty_trash = carry = copy_written = _nothing


class Outputs(OutputFiles):
    """The plain files of large outputs. Each job has one task, and a file takes no space."""

    def __init__(self) -> None:
        self.ended_ms: dict[str, int] = {}

    def tasks(self):
        return [(job_id, 0) for job_id in self.ended_ms]

    def find(self, job_id, task, digest):
        return digest if job_id in self.ended_ms else None

    def discard(self, tasks):
        for job_id, _ in tasks:
            self.delete(job_id)

    def delete(self, job_id):
        self.ended_ms.pop(job_id, None)

    def _sizes(self):
        return [(ended_ms, job_id, 0) for job_id, ended_ms in self.ended_ms.items()]
