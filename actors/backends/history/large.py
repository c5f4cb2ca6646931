"""Store each value that is too large for a history row in a file, with one directory per day.

    large/dt=<YYYY-MM-DD>/<id of the job, run or event>

DuckDB holds 2,048 rows in memory at a time, whatever their size. If each has a large value, DuckDB
runs out of memory and invalidates the database.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Final, TypeVar

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.backends.disks.disk import refusing, sync_path
from actors.core.history.history import EndedJob, Happened, Item
from actors.model.event import Event
from actors.model.run import RunSummary

_IN_FILE: Final = "file"  # in the place of the digest of an input
_ROW_BYTES: Final = 32 * 1024  # of a job's record; what is public of runs and events may be larger
_ENCODER: Final = msgspec.msgpack.Encoder()
_T = TypeVar("_T", bound=EndedJob | RunSummary | Event)


class LargeValues:
    """Keeps values that are too large for a row in files. Each file is written before its row."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    @refusing("can't store a large value in the history")
    def take(self, items: list[Item]) -> list[Item]:
        """Move the items' large values to durable files, and return the items without them."""
        days: set[Path] = set()
        light = [self._light(item, days) for item in items]
        for path in (*days, *({self._directory, self._directory.parent} if days else ())):
            sync_path(path)
        return light

    def _light(self, item: Item, days: set[Path]) -> Item:
        match item:
            case EndedJob(spec=spec):
                data = _ENCODER.encode(item)
                if len(data) > _ROW_BYTES:
                    days.add(self._put(item.job.since_ms, item.id, data))
                    spec = replace(spec, input=None, input_digest=_IN_FILE)
                    return replace(item, spec=spec, content=b"", code=b"")
            case RunSummary(run=run):
                data = _ENCODER.encode(item)
                if len(data) > limits.VALUE_BYTES:
                    days.add(self._put(run.since_ms, item.id, data))
                    run = replace(run, inputs={}, outputs=None, inputs_digest=_IN_FILE)
                    return replace(item, run=run)
            case Happened(event=event):
                data = _ENCODER.encode(event)
                if len(data) > limits.VALUE_BYTES:
                    days.add(self._put(event.time_ms, event.id, data))
                    return Happened(replace(event, data=None))
        return item

    def whole(self, item: _T) -> _T:
        """Return an item with its large values, or without them if their file was deleted."""
        match item:
            case EndedJob(spec=spec) if spec.input_digest == _IN_FILE:
                without = replace(item, spec=replace(spec, input_digest=""))
                return self._read(item.job.since_ms, item.id, item) or without
            case RunSummary(run=run) if run.inputs_digest == _IN_FILE:
                return self._read(run.since_ms, item.id, item) or replace(
                    item, run=replace(run, inputs_digest="")
                )
            case Event(data=None):
                return self._read(item.time_ms, item.id, item) or replace(item, data={})
        return item

    def drop_before(self, day: date) -> None:
        """Delete the files of earlier days."""
        for path in self._directory.glob("dt=*"):
            if date.fromisoformat(path.name.removeprefix("dt=")) < day:
                for file in path.iterdir():
                    file.unlink()
                path.rmdir()

    def forget(self, job_id: str) -> None:
        """Delete the file of a job."""
        for path in self._directory.glob(f"dt=*/{job_id}"):
            path.unlink()

    def size_bytes(self) -> int:
        """Return how much the files take."""
        return sum(path.stat().st_size for path in self.files())

    def files(self) -> Iterator[Path]:
        """Yield all files."""
        return self._directory.glob("dt=*/*")

    def _put(self, time_ms: int, name: str, data: bytes) -> Path:
        path = self._path(time_ms, name)
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with path.open("wb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        return path.parent

    def _read(self, time_ms: int, name: str, light: _T) -> _T | None:
        try:
            data = self._path(time_ms, name).read_bytes()
        except FileNotFoundError:
            return None
        return msgspec.msgpack.decode(data, type=type(light))

    def _path(self, time_ms: int, name: str) -> Path:
        day = datetime.fromtimestamp(time_ms / 1000, UTC).date()
        return self._directory / f"dt={day}" / name
