"""Write the node's batches to the history, each exactly once.

The rows and the new position are written in one transaction, which is durable on return because
DuckDB syncs its WAL on commit. A batch that doesn't start at the current position changes nothing,
so a retry after a lost response just learns the position. A run that is already stored is skipped:
the node sends a run again when a rerun takes over from it.
"""

from __future__ import annotations

from pathlib import Path

import duckdb

from actors.backends.history.days import Days
from actors.backends.history.file import HistoryFile, refusing
from actors.backends.history.rows import columns_of
from actors.backends.history.schema import TABLES
from actors.core.history.history import Batch, Item, Position, read_items
from actors.model.run import RunSummary


class HistoryStore:
    """Implements HistoryWriting over a file; see Days for retention."""

    def __init__(self, file: HistoryFile, *, keep_days: int, parquet: bool) -> None:
        self._file = file
        self._days = Days(file, keep_days=keep_days, parquet=parquet)
        self._position = self._read_position()
        parse = file.connection.extract_statements  # it takes a third of a small insert's time
        self._inserts = {table.name: parse(table.insert())[0] for table in TABLES}

    def position(self, revision: int) -> Position:
        """Return how far history is; one beyond the store's revision is moved aside before."""
        if self._position.revision > revision + 1:
            self._file.begin_anew(
                f"it is at revision {self._position.revision}, ahead of the store at {revision}"
            )
            self._position = self._read_position()
        return self._position

    def write(self, batch: Batch) -> Position:
        """Store a batch that begins where history ends; return the position then."""
        if batch.after != self._position:
            return self._position
        position = batch.position
        with refusing("the history can't be written"), self._file.transaction() as connection:
            items = self._file.large.take(_fresh(connection, read_items(batch)))
            for table, columns in columns_of(items):
                connection.execute(self._inserts[table.name], columns)
            connection.execute(
                "update internal.meta set revision = ?, job = ?, task = ?",
                [position.revision, position.job, position.task],
            )
        self._position = position
        return position

    def delete(self, *ids: str) -> bool:
        """Forget jobs or runs; return whether any was there."""
        with refusing("jobs can't be deleted from the history"):
            return self._days.forget(list(ids))

    def retain(self, now_ms: int) -> None:
        """Move old days to Parquet, and drop what is past the retention or the size."""
        with refusing("old history can't be archived or deleted"):
            self._days.retain(now_ms)

    def copy(self, directory: Path) -> None:
        """Copy the history into a new directory."""
        self._file.copy(directory)

    def close(self) -> None:
        """Release the file."""
        self._file.close()

    def _read_position(self) -> Position:
        with refusing("the history can't be read"):
            row = self._file.connection.execute("select revision, job, task from internal.meta")
            revision, job, task = row.fetchone() or (0, "", 0)
        return Position(revision, job, task)


def _fresh(connection: duckdb.DuckDBPyConnection, items: list[Item]) -> list[Item]:
    """Return the items without the runs that are there already, or are among them before."""
    runs = sorted(item.id for item in items if isinstance(item, RunSummary))
    if not runs:
        return items
    known = connection.execute(
        "select id from internal.runs where id between $1 and $2 and list_contains($3, id)",
        [runs[0], runs[-1], runs],
    ).fetchall()
    there = {run_id for (run_id,) in known}
    fresh: list[Item] = []
    for item in items:
        if isinstance(item, RunSummary):
            if item.id in there:
                continue
            there.add(item.id)
        fresh.append(item)
    return fresh
