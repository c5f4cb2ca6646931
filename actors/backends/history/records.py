"""History lookups for the API: a single job or run, and pages of jobs, runs and events."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, Final, TypeVar

import duckdb
import msgspec

from actors import limits
from actors.backends.history.days import day_of
from actors.backends.history.file import HistoryFile, refusing
from actors.core.history.history import WHOLE, Batch, EndedJob, EndedTask, Item, Position, batch_of
from actors.core.history.history_port import (
    BriefJob,
    CountJobs,
    EventsFound,
    FindFirstJobs,
    FindJob,
    FindRun,
    FoundJob,
    JobPage,
    ListEvents,
    ListJobs,
    ListMapJobs,
    ListRuns,
    MapJobPage,
    ReadRange,
    RunPage,
)
from actors.core.history.job_tally import LAST_RESULTS, Group, Result, Tally
from actors.core.history.list_order import Order
from actors.core.python.map_progress import MAP, RANGE, REPEATS, TOTAL
from actors.model import keys
from actors.model.cause import read_cause
from actors.model.event import Event
from actors.model.ids import ID_RE
from actors.model.run import RunSummary

_JOB: Final = msgspec.msgpack.Decoder(EndedJob)
_TASK: Final = msgspec.msgpack.Decoder(EndedTask)
_TASKS_PER_ANSWER: Final = 2_000
_RUN: Final = msgspec.msgpack.Decoder(RunSummary)
_EVENT: Final = "revision, k, epoch_ms(time), type, subject, data, trace, cause"
_ENDED: Final = "revision, id, record"
_RANGE_ROWS: Final = limits.HISTORY_BATCH_ROWS + 1
_RANGE_RUNS: Final = 256  # each with all its steps
_MAP_JOBS_PER_ANSWER: Final = 2_000
# The SQL for `map_of`, with null for a job outside any map.
_MAP: Final = (
    f"case when type = 'python' and retry_of is null then"
    f" case when regexp_full_match(labels['{MAP}'], '{ID_RE.pattern}') then labels['{MAP}'] end end"
)
_Rows = list[tuple[Any, ...]]
_Events = list[Event]
_T = TypeVar("_T")


class HistoryReading:
    """Implements HistoryRecords. Its own connection; one thread at a time."""

    def __init__(self, file: HistoryFile) -> None:
        self._file = file

    def find(self, query: FindJob) -> FoundJob | None:
        """Return a job, from the first place that has it."""
        with refusing("the history can't be read"), self._file.cursor() as connection:
            for table in self._places(connection, "jobs", query.job_id):
                found = connection.execute(
                    f"select record from {table} where id = $1 limit 1", [query.job_id]
                ).fetchone()
                if found is not None:
                    job = self._file.large.whole(_JOB.decode(found[0]))
                    tasks, more = self._tasks(connection, query) if job.tasks else ([], False)
                    return FoundJob(job, tuple(tasks), more)
        return None

    def _tasks(
        self, connection: duckdb.DuckDBPyConnection, query: FindJob
    ) -> tuple[list[EndedTask], bool]:
        rows: list[tuple[Any, ...]] = []
        for table in self._places(connection, "tasks", query.job_id):
            rows += connection.execute(
                f"select task, record from {table} where job_id = $1 and task >= $2"
                f" order by task limit {_TASKS_PER_ANSWER + 1}",
                [query.job_id, query.task],
            ).fetchall()
        rows.sort()
        page, more = _fitting((row[1] for row in rows), _TASKS_PER_ANSWER)
        return [_TASK.decode(record) for record in page], more

    def list(self, query: ListJobs) -> JobPage:
        """Return a page of jobs, without their large inputs."""
        where = _of_jobs(query)
        if query.folds_maps:
            firsts = where.query("jobs", "min(id)", f"group by {_MAP}")
            where.add(f"({_MAP} is null or id in ({firsts}))")
        with refusing("the history can't be read"), self._file.cursor() as connection:
            records = where.records(connection, "jobs", "name", query)
            page, more = _fitting(records, query.limit)
        return JobPage(tuple(_JOB.decode(record) for record in page), more)

    def first_jobs(self, query: FindFirstJobs) -> dict[str, str]:
        """Return the id of the first wanted job of each map that has any."""
        where = _of_jobs(query.wanted)
        where.one_of(_MAP, query.maps)
        with refusing("the history can't be read"), self._file.cursor() as connection:
            return dict(where.select(connection, "jobs", f"{_MAP}, min(id)", "group by 1"))

    def list_map(self, query: ListMapJobs) -> MapJobPage:
        """Return a page of a map's jobs, with only the labels that count its items."""
        where = _Where()
        where.equal(_MAP, query.map_id)
        where.add(f"id > {where.value(query.after)}")
        names = (RANGE, TOTAL, REPEATS)
        labels = ", ".join(f"labels['{name}']" for name in names)
        times = "epoch_ms(submitted_at), epoch_ms(finished_at)"
        columns = f"id, name, state, detail, [{labels}], {times}"
        rest = f"order by id limit {_MAP_JOBS_PER_ANSWER + 1}"
        with refusing("the history can't be read"), self._file.cursor() as connection:
            rows = where.select(connection, "jobs", columns, rest)
        jobs = (
            BriefJob(id_, name, state, detail, _present(names, values), submitted_ms, finished_ms)
            for id_, name, state, detail, values, submitted_ms, finished_ms in rows
        )
        page, more = _fitting(jobs, _MAP_JOBS_PER_ANSWER, lambda job: len(job.detail))
        return MapJobPage(tuple(page), more)

    def reached(self) -> int:
        """Return the revision below which all that ended is stored."""
        with refusing("the history can't be read"), self._file.cursor() as connection:
            return _reached(connection)

    def count(self, query: CountJobs) -> Tally:
        """Count jobs by steps of time, and in the groups that are wanted."""
        where, tally = _of_jobs(query.wanted), Tally()
        where.add(f"revision < {query.below}")
        key = f"coalesce({query.by}, '')"
        start = f"epoch_ms(submitted_at) // {query.step_ms} * {query.step_ms}"
        result = "row(id, state, epoch_ms(submitted_at), epoch_ms(finished_at), run_ms)"
        with refusing("the history can't be read"), self._file.cursor() as connection:
            select = partial(where.select, connection, "jobs")
            tally.steps.update(select(f"{start}, histogram(state)", "group by 1"))
            newest = select(key, f"group by 1 order by max(id) desc limit {query.wanted.limit}")
            where.one_of(key, {*query.also, *(row[0] for row in newest)})
            columns = f"{key}, histogram(state), arg_max({result}, id, {LAST_RESULTS})"
            for name, states, rows in select(columns, "group by 1"):
                last = [Result(*row) for row in rows]
                tally.groups[name] = Group(last[0].id, states, last)
        return tally

    def find_run(self, query: FindRun) -> RunSummary | None:
        """Return a run, from the first place that has it."""
        with refusing("the history can't be read"), self._file.cursor() as connection:
            for table in self._places(connection, "runs", query.run_id):
                found = connection.execute(
                    f"select record from {table} where id = $1 limit 1", [query.run_id]
                ).fetchone()
                if found is not None:
                    return self._file.large.whole(_RUN.decode(found[0]))
        return None

    def list_runs(self, query: ListRuns) -> RunPage:
        """Return a page of runs, without large inputs and outputs."""
        where = _Where()
        where.one_of("state", query.states)
        for column in ("pipeline", "parent_run", "of_run"):
            where.equal(column, getattr(query, column))
        where.prefix(query.prefix)
        where.equal("right(id, 6)", query.short_id)
        where.period("created_at", query.since_ms, query.until_ms)
        with refusing("the history can't be read"), self._file.cursor() as connection:
            records = where.records(connection, "runs", "pipeline", query)
            page, more = _fitting(records, query.limit)
        return RunPage(tuple(_RUN.decode(record) for record in page), more)

    def events(self, query: ListEvents) -> EventsFound:
        """Return events, the oldest first."""
        revision, k = query.after
        where = ["(revision > $1 or (revision = $1 and k > $2))"]
        values: list[Any] = [revision, k]
        if query.subject is not None:
            values.append(query.subject)
            where.append(f"subject = ${len(values)}")
        if query.types:
            globs = []
            for glob in query.types:
                values.append(glob)
                globs.append(f"type glob ${len(values)}")
            where.append(f"({' or '.join(globs)})")
        with refusing("the history can't be read"), self._file.cursor() as connection:
            first = connection.execute("select min(revision) from internal.events").fetchone()
            rows = connection.execute(
                f"select {_EVENT} from internal.events where {' and '.join(where)}"
                f" order by revision, k limit {query.limit + 1}",
                values,
            ).fetchall()
        events = (self._file.large.whole(_event(row)) for row in rows)
        page, more = _fitting(events, query.limit, _size_of)
        oldest = first[0] if first and first[0] is not None else 1 << 62
        return EventsFound(tuple(page), oldest, more)

    def range(self, query: ReadRange) -> Batch:
        """Return what follows a position, up to where this history is."""
        after = query.after
        with refusing("the history can't be read"), self._file.cursor() as connection:
            upto = _reached(connection)
            ended: dict[tuple[int, str], bytes] = {}
            for kind in ("job", "run"):
                rows, upto = self._between(connection, f"{kind}s", _ENDED, after, upto)
                ended |= {(revision, f"{kind}/{id_}"): record for revision, id_, record in rows}
            rows, upto = self._between(connection, "events", _EVENT, after, upto)
            events, upto = self._events_of(rows, upto)

            def items_of(
                revision: int, key: str, after: Position
            ) -> Iterator[tuple[Position, Item]]:
                behind, record = Position(revision, keys.last(key), WHOLE), ended[revision, key]
                job = _JOB.decode(record) if keys.kind(key) == "job" else None
                if job is not None and job.tasks is not None:
                    yield from self._members(connection, revision, job.id, after)
                if behind > after:
                    ended_one = job if job is not None else _RUN.decode(record)
                    yield behind, self._file.large.whole(ended_one)

            return batch_of(items_of, after, sorted(ended), events, upto)

    def _events_of(self, rows: _Rows, upto: int) -> tuple[_Events, int]:
        """Return the events of as many revisions as a batch takes, and the revision behind them."""
        events: _Events = []
        size = 0
        for row in rows:
            if size > limits.HISTORY_BATCH_BYTES and row[0] != events[-1].revision:
                return events, row[0]
            events.append(self._file.large.whole(_event(row)))
            size += _size_of(events[-1])
        return events, upto

    @staticmethod
    def _between(
        connection: duckdb.DuckDBPyConnection, table: str, columns: str, after: Position, upto: int
    ) -> tuple[_Rows, int]:
        """Return the first rows from a position on, and the revision up to which they are all."""
        limit = _RANGE_RUNS if table == "runs" else _RANGE_ROWS
        rows = connection.execute(
            f"select {columns} from internal.{table} where revision >= $1 and revision < $2"
            f" order by 1, 2 limit {limit}",
            [after.revision, upto],
        ).fetchall()
        return rows, rows[-1][0] if len(rows) == limit else upto

    @staticmethod
    def _members(
        connection: duckdb.DuckDBPyConnection, revision: int, job_id: str, after: Position
    ) -> Iterator[tuple[Position, EndedTask]]:
        """Yield the tasks of a job behind a position; no more than a batch takes."""
        begun = (after.revision, after.job) == (revision, job_id)
        rows = connection.execute(
            "select task, record from internal.tasks where job_id = $1 and task >= $2"
            f" order by task limit {limits.HISTORY_BATCH_ROWS + 1}",
            [job_id, after.task if begun else 0],
        ).fetchall()
        for index, record in rows:
            yield Position(revision, job_id, index + 1), _TASK.decode(record)

    def _places(
        self, connection: duckdb.DuckDBPyConnection, name: str, job_id: str
    ) -> Iterator[str]:
        """Yield where rows of a job may be: the table, then the days from its id's on."""
        yield f"internal.hot_{name}"
        files = connection.execute(
            "select path from internal.files where name = $1 and day >= $2 order by day",
            [name, day_of(job_id)],
        ).fetchall()
        for (path,) in files:
            yield f"read_parquet('{path.replace(chr(39), chr(39) * 2)}')"


def _present(names: Iterable[str], values: Iterable[str | None]) -> dict[str, str]:
    return {name: value for name, value in zip(names, values, strict=True) if value is not None}


def _reached(connection: duckdb.DuckDBPyConnection) -> int:
    row = connection.execute("select revision from internal.meta").fetchone()
    return int(row[0]) if row else 0


def _event(row: tuple[Any, ...]) -> Event:
    revision, k, time_ms, type_, subject, data, trace, told = row
    cause = read_cause(msgspec.json.decode(told)) if told is not None else None
    return Event(revision, k, time_ms, type_, subject, msgspec.json.decode(data), trace, cause)


def _size_of(event: Event) -> int:
    return len(msgspec.msgpack.encode(event.data))


class _Where:
    """The conditions of a list, and the values of their parameters; an empty filter is none."""

    def __init__(self) -> None:
        self._conditions: list[str] = []
        self._values: list[Any] = []

    def value(self, it: Any) -> str:
        """Return the parameter that stands for a value."""
        self._values.append(it)
        return f"${len(self._values)}"

    def add(self, condition: str) -> None:
        """Have one more condition."""
        self._conditions.append(condition)

    def one_of(self, column: str, wanted: Iterable[str]) -> None:
        """Have a column be any of these."""
        if listed := list(wanted):
            self.add(f"list_contains({self.value(listed)}::VARCHAR[], {column})")

    def equal(self, column: str, wanted: str) -> None:
        """Have a column be this."""
        if wanted:
            self.add(f"{column} = {self.value(wanted)}")

    def prefix(self, prefix: str) -> None:
        """Have ids with this beginning."""
        if prefix:
            self.add(f"starts_with(id, {self.value(prefix)})")

    def period(self, column: str, since_ms: int, until_ms: int) -> None:
        """Have a time lie within a period."""
        if since_ms:
            self.add(f"{column} >= {self.value(_moment(since_ms))}")
        if until_ms:
            self.add(f"{column} < {self.value(_moment(until_ms))}")

    def records(
        self,
        connection: duckdb.DuckDBPyConnection,
        table: str,
        name_column: str,
        query: ListJobs | ListRuns,
    ) -> Iterator[bytes]:
        """Return the records of a page in the query's order, and one more than its limit."""
        order = query.order
        key = _sort_key(order, name_column)
        direction, later, earlier = ("desc", "<", ">") if order.is_descending else ("asc", ">", "<")
        for rank, side, of_id in (
            (order.after, later, later),
            (order.upto, earlier, f"{earlier}="),
        ):
            if rank is not None:
                value, id_ = map(self.value, rank)
                self.add(f"{key} {side}= {value}")  # on its own, it lets DuckDB skip whole files
                self.add(f"({key} {side} {value} or id {of_id} {id_})")
        columns = ", ".join(f"{each} {direction}" for each in dict.fromkeys((key, "id")))
        rows = self.select(
            connection, table, "record", f"order by {columns} limit {query.limit + 1}"
        )
        return (row[0] for row in rows)

    def select(
        self, connection: duckdb.DuckDBPyConnection, table: str, columns: str, rest: str
    ) -> _Rows:
        """Return columns of the wanted rows; `rest` follows the conditions."""
        return connection.execute(self.query(table, columns, rest), self._values).fetchall()

    def query(self, table: str, columns: str, rest: str) -> str:
        """Return the SQL that selects the rows which meet the conditions so far."""
        where = f"where {' and '.join(self._conditions)}" if self._conditions else ""
        return f"select {columns} from internal.{table} {where} {rest}"


def _sort_key(order: Order, name_column: str) -> str:
    """Return the SQL for the first part of `Order.rank`."""
    duration = f"coalesce(run_ms, {order.unknown_ms})"
    return {"time": "id", "name": name_column, "duration": duration}[order.key]


def _of_jobs(query: ListJobs) -> _Where:
    where = _Where()
    where.one_of("state", query.states)
    where.one_of("type", query.types)
    where.one_of("name", query.names)
    for name, of_name in query.labels.items():
        label = f"labels[{where.value(name)}]"
        if None in of_name:
            where.add(f"{label} is not null")
        else:
            where.one_of(label, [value for value in of_name if value is not None])
    where.prefix(query.prefix)
    where.equal("run", query.run)
    where.equal("step", query.step)
    if query.before:
        where.add(f"id < {where.value(query.before)}")
    if query.oldest:
        where.add(f"id >= {where.value(query.oldest)}")
    if query.part is not None:
        part = where.value(query.part)
        of_id = f"starts_with(id, {part}) or right(id, 6) = {part}"
        where.add(f"(contains(name, {part}) or {of_id})")
    where.period("submitted_at", query.since_ms, query.until_ms)
    return where


def _moment(time_ms: int) -> datetime:
    return datetime.fromtimestamp(0, UTC).replace(tzinfo=None) + timedelta(milliseconds=time_ms)


def _fitting(rows: Iterable[_T], limit: int, size: Any = len) -> tuple[list[_T], bool]:
    """Return as many of the first rows as one answer takes, and whether there are more."""
    page: list[_T] = []
    total = 0
    for row in rows:
        total += size(row)
        if len(page) == limit or (page and total > limits.HISTORY_BATCH_BYTES):
            return page, True
        page.append(row)
    return page, False
