"""A history in a directory, and finished jobs to write to it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import msgspec

from actors.backends.history.file import HistoryFile
from actors.backends.history.records import HistoryReading
from actors.backends.history.sql import HistorySql
from actors.backends.history.store import HistoryStore
from actors.core.history.history import Batch, EndedJob, Item, Position
from actors.core.history.history_port import RunQuery
from actors.model.ids import make_id
from actors.model.job import Job, Output, Summary
from actors.model.spec import JobSpec

DAY_MS = 86_400_000
TODAY_MS = 1_800_000_000_000


class History:
    """A history in a directory, and what is written to it."""

    def __init__(self, directory: Path, *, keep_days: int = 90, parquet: bool = True) -> None:
        self.file = HistoryFile(directory)
        self.store = HistoryStore(self.file, keep_days=keep_days, parquet=parquet)
        self.records = HistoryReading(self.file)
        self.sql = HistorySql(self.file, hung=lambda: None)

    def write(self, *items: Item, upto: int) -> Position:
        raws = tuple(msgspec.Raw(msgspec.msgpack.encode(item)) for item in items)
        return self.store.write(Batch(self.store.position(1 << 60), Position(upto), raws))

    def rows(self, sql: str) -> list[list[Any]]:
        return self.sql.run(RunQuery(sql, [], 100.0, 1000)).rows

    def files(self) -> list[Path]:
        return sorted(self.file.parquet.glob("*/*/*.parquet"))


def ended(number: int, *, age_days: int = 0, name: str = "one", **fields: Any) -> EndedJob:
    """Return an ended job that was made some days ago."""
    ended_ms = TODAY_MS - age_days * DAY_MS
    summary = Summary(1, "succeeded", "exit", "n1", ended_ms - 50, ended_ms, 0, cpu_ms=7)
    job = Job(
        state="succeeded", since_ms=ended_ms, n=1, started_ms=ended_ms - 50, last=(summary,),
        name=name, type="command", submitted_ms=ended_ms - 80, labels={"team": "data"},
    )  # fmt: skip
    job_id = make_id(ended_ms - 80, number)
    output = Output(b'{"n":1}', 7)
    return EndedJob(job_id, number, job, JobSpec(name=name, type="command"), None, output, **fields)
