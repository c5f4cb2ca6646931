"""What the history keeps of runs, once each, and how a file of the first version is taken over."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import duckdb
import msgspec
import pytest
from packaging.version import Version

from actors.backends.history.file import HistoryFile
from actors.backends.history.records import HistoryReading
from actors.backends.history.store import HistoryStore
from actors.core.history.history import (
    Batch,
    EndedJob,
    Happened,
    Item,
    NodeSample,
    Position,
    read_items,
)
from actors.core.history.history_port import (
    FindJob,
    FindRun,
    ListEvents,
    ListJobs,
    ListRuns,
    ReadRange,
)
from actors.core.history.list_order import Order
from actors.model.cause import Cause
from actors.model.event import Event
from actors.model.ids import make_id
from actors.model.job import Job
from actors.model.run import Run, RunSummary, Step, StepSummary
from actors.model.spec import JobSpec

FIRST = Path("tests/integration/storage/history_version_1.sql")
DAY_MS = 86_400_000
ANY_TIME_MS = 20_000 * DAY_MS


@contextmanager
def opened(directory: Path) -> Iterator[tuple[HistoryStore, HistoryReading]]:
    file = HistoryFile(directory)
    store = HistoryStore(file, keep_days=90, parquet=True)
    try:
        yield store, HistoryReading(file)
    finally:
        store.close()


def put(store: HistoryStore, *items: Item) -> None:
    """Store these items as one revision."""
    after = store.position(1 << 40)
    raws = tuple(msgspec.Raw(msgspec.msgpack.encode(item)) for item in items)
    wanted = Position(after.revision + 1)
    assert store.write(Batch(after, wanted, raws)) == wanted


def a_job(n: int, run: str = "", revision: int = 1) -> EndedJob:
    job = Job(
        state="succeeded",
        since_ms=ANY_TIME_MS + n,
        name=f"j{n}",
        type="command",
        submitted_ms=1,
        run=run,
        step="a" if run else "",
    )
    spec = JobSpec(name=f"j{n}", type="command")
    return EndedJob(make_id(ANY_TIME_MS, n), revision, job, spec, None, None)


def a_run(n: int, revision: int = 1, **more: object) -> RunSummary:
    run = Run(
        state="failed",
        since_ms=ANY_TIME_MS + 9_000,
        started_ms=ANY_TIME_MS + 1_000,
        pipeline=f"p{n % 2}",
        definition="d",
        pipeline_revision=1,
        created_ms=ANY_TIME_MS,
        inputs={"day": "monday"},
        cause=Cause("schedule", "s@2026-01-01T00:00:00Z"),
        **more,  # type: ignore[arg-type]
    )
    common = {"needs": (), "is_final": False, "may_fail": False}
    bad = Step(state="failed", since_ms=ANY_TIME_MS + 8_000, started_ms=ANY_TIME_MS, reason="exit")
    steps = (
        StepSummary(name="a", kind="job", step=bad, **common),  # type: ignore[arg-type]
        StepSummary(name="b", kind="gate", step=None, **common),  # type: ignore[arg-type]
    )
    return RunSummary(make_id(ANY_TIME_MS, n), revision, run, steps)


def test_a_run_is_found_listed_and_asked_in_sql(tmp_path: Path) -> None:
    runs = [a_run(n, parent_run=make_id(ANY_TIME_MS, 1) if n == 4 else "") for n in (1, 2, 3, 4)]
    with opened(tmp_path) as (store, reading):
        put(store, *runs, a_job(9, run=runs[0].id), a_job(8))
        assert reading.find_run(FindRun(runs[1].id)) == runs[1]
        assert reading.find_run(FindRun(make_id(1, 1))) is None
        page = reading.list_runs(ListRuns(limit=3))
        assert (page.runs, page.more) == (tuple(runs[:0:-1]), True)
        after, upto = ((run.id, run.id) for run in (runs[3], runs[1]))
        page = reading.list_runs(ListRuns(order=Order("-time", after, upto)))
        assert (page.runs, page.more) == ((runs[2], runs[1]), False)
        assert reading.list_runs(ListRuns(pipeline="p1", states=("failed",))).runs == (
            runs[2],
            runs[0],
        )
        assert reading.list_runs(ListRuns(short_id=runs[1].id[-6:])).runs == (runs[1],)
        assert reading.list_runs(ListRuns(parent_run=runs[0].id)).runs == (runs[3],)
        jobs = reading.list(ListJobs(run=runs[0].id, step="a")).jobs
        assert [job.job.name for job in jobs] == ["j9"]
        with store._file.cursor() as cursor:
            asked = "select steps['failed'], inputs->>'day', cause->>'kind', run_ms from runs"
            assert cursor.execute(asked).fetchall() == [(1, "monday", "schedule", 8_000)] * 4
            asked = f"select name, state, reason from steps where run_id = '{runs[0].id}'"
            assert cursor.execute(asked).fetchall() == [
                ("a", "failed", "exit"),
                ("b", "cancelled", ""),
            ]


@pytest.mark.parametrize("days", [0, 30], ids=["hot", "parquet"])
def test_a_run_that_is_put_again_for_a_rerun_is_kept_once(tmp_path: Path, days: int) -> None:
    with opened(tmp_path) as (store, reading):
        put(store, a_run(1), a_run(2))
        store.retain(ANY_TIME_MS + days * DAY_MS)
        put(store, a_run(1, revision=2), a_run(3, revision=2))
        assert [run.revision for run in reading.list_runs(ListRuns()).runs] == [2, 1, 1]
        with store._file.cursor() as cursor:
            assert cursor.execute("select count(*) from steps").fetchone() == (6,)


def test_a_run_that_ends_and_is_put_again_within_a_batch_is_kept_once(tmp_path: Path) -> None:
    with opened(tmp_path) as (store, reading):
        put(store, a_run(1), a_run(2), a_run(1, revision=2))
        assert reading.list_runs(ListRuns()).runs == (a_run(2), a_run(1))


def test_another_node_gets_runs(tmp_path: Path) -> None:
    event = Event(1, 0, ANY_TIME_MS, "x", "s", {}, "", Cause("job", "j", 2, ("trigger/t",)))
    with opened(tmp_path) as (store, reading):
        store.write(Batch(Position(), Position(1), ()))
        put(store, a_job(1), a_run(2), Happened(event))
        put(store, a_run(3, revision=2))
        told = read_items(reading.range(ReadRange(Position(), runs=True)))
        assert told == [a_job(1), a_run(2), Happened(event), a_run(3, revision=2)]


def test_a_file_of_the_first_version_is_taken_over(tmp_path: Path) -> None:
    """Also where it has moved: its views have whole paths, and its Parquet lacks columns."""
    there, job = tmp_path / "old", a_job(1)
    old = there / "parquet" / "events" / "dt=2024-10-04" / "1.parquet"
    old.parent.mkdir(parents=True)
    with duckdb.connect(str(there / "jobd.duckdb")) as first:
        first.execute(FIRST.read_text())
        row = [1, 0, "2024-10-04", "x", "s", '{"n": 1}', ""]
        first.execute("insert into internal.hot_events values ($1, $2, $3, $4, $5, $6, $7)", row)
        first.execute(f"copy internal.hot_events to '{old}' (format parquet)")
        first.execute(f"insert into internal.files values ('events', '2024-10-04', '{old}', 99)")
        row = [job.id, msgspec.msgpack.encode(job)]
        first.execute("insert into internal.hot_jobs (id, record) values ($1, $2)", row)
        first.execute("update internal.meta set revision = 5")
    there.rename(tmp_path / "new")
    for _ in range(2):
        with opened(tmp_path / "new") as (store, reading):
            assert store.position(9).revision >= 5
            found = reading.find(FindJob(job.id))
            assert found is not None
            assert found.job == job
            events = reading.events(ListEvents((0, 0), 9)).events
            assert [(e.data, e.cause) for e in events] == [({"n": 1}, None)] * 2
    with opened(tmp_path / "new") as (store, reading):
        put(store, a_run(2), a_job(3, run="r"))
        assert len(reading.list_runs(ListRuns()).runs) == 1
        assert [each.job.name for each in reading.list(ListJobs(run="r")).jobs] == ["j3"]
        made = Cause("job", "j")
        put(store, Happened(Event(7, 0, ANY_TIME_MS, "y", "s", {}, "", made)))
        store.retain(ANY_TIME_MS + 30 * DAY_MS)  # a Parquet file with all columns beside the old
        told = [event.cause for event in reading.events(ListEvents((0, 0), 9)).events]
        assert told == [None, None, made]
        assert not list((tmp_path / "new").glob("*aside*"))


def test_a_file_from_before_there_were_gpus_takes_samples_of_them(tmp_path: Path) -> None:
    with closing(HistoryFile(tmp_path)) as file:
        for column in ("gpu_busy", "gpu_used_bytes"):
            file.connection.execute(f"alter table internal.hot_node_samples drop column {column}")
        file.connection.execute("update internal.meta set version = 2")
    with opened(tmp_path) as (store, _):
        put(store, NodeSample(ANY_TIME_MS, "n", 1, 1, 0, 0, 0.5, 1, 1.5, 7))
        with store._file.cursor() as cursor:
            asked = "select cpu, gpu_busy, gpu_used_bytes from node_samples"
            assert cursor.execute(asked).fetchall() == [(0.5, 1.5, 7)]


def test_every_duckdb_that_is_allowed_opens_the_file(tmp_path: Path) -> None:
    """A later one would else write what an earlier one can't read: a downgrade lost the history."""
    with closing(HistoryFile(tmp_path)) as file:
        setting = "select current_setting('storage_compatibility_version')"
        row = file.connection.execute(setting).fetchone()
    assert row is not None
    oldest = re.search(r'"duckdb>=([0-9.]+)', Path("pyproject.toml").read_text())
    assert oldest is not None
    assert Version(row[0]) == min(Version(oldest[1]), Version("1.2"))  # which 0.9.0 allows
