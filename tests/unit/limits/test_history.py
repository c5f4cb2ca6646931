"""The size of the history, and the queries over it."""

from __future__ import annotations

import hashlib
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing

import msgspec
import pytest

from actors import limits
from actors.core.history.history import EndedJob
from actors.errors import TooLarge
from actors.history.store import QUERIES, Queries
from actors.model.job import Output
from tests.integration.conformance.histories import TODAY_MS, History, ended
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import refused

pytestmark = pytest.mark.slow

PER_DAY = 30


@pytest.fixture
def history(tmp_path) -> Iterator[History]:
    opened = History(tmp_path)
    with closing(opened.store):
        yield opened


def incompressible(number: int, age_days: int) -> EndedJob:
    text = hashlib.shake_128(str(number).encode()).hexdigest(10_000)
    output = Output(f'"{text}"'.encode(), len(text) + 2)
    return msgspec.structs.replace(ended(number, age_days=age_days), output=output)


@pytest.mark.limits("HISTORY_KEEP_BYTES")
@pytest.mark.parametrize("newest_age_days", [1, 10], ids=["in the database", "in Parquet"])
def test_only_the_oldest_day_is_deleted(history, newest_age_days) -> None:
    for day in range(3):
        numbers = range(day * PER_DAY + 1, (day + 1) * PER_DAY + 1)
        jobs = [incompressible(number, newest_age_days + 2 - day) for number in numbers]
        history.write(*jobs, upto=numbers.stop)
    history.store.retain(TODAY_MS)
    history.file.connection.execute("checkpoint")
    with lowered(HISTORY_KEEP_BYTES=history.store._days.size_bytes() - 1):
        for _ in range(2):
            history.store.retain(TODAY_MS)
            history.file.connection.execute("checkpoint")
    assert history.rows("select count(*) from jobs") == [[2 * PER_DAY]]


@pytest.mark.limits(QUERY_SQL_BYTES=100)
def test_the_length_of_a_query(history) -> None:
    refused("QUERY_SQL_BYTES", lambda: history.rows("select 1".ljust(101))).advises("parameters")
    assert history.rows("select 1".ljust(100)) == [[1]]


@pytest.mark.limits("HISTORY_MEMORY_MIB")
def test_the_memory_of_a_query(history) -> None:
    sql = "select len(list(range)) from range({})"
    with pytest.raises(TooLarge, match="exceeded its memory limit") as raised:
        history.rows(sql.format(10**8))
    assert "select fewer" in raised.value.remedy
    assert history.rows(sql.format(1000)) == [[1000]]


@pytest.mark.limits("QUERIES_WAITING")
def test_waiting_queries(node, history, monkeypatch) -> None:
    def query() -> None:
        node.call("POST", "/query", {"sql": "select 1"})

    go, run = threading.Event(), history.sql.run
    monkeypatch.setattr(history.sql, "run", lambda query: go.wait(60) and run(query))
    monkeypatch.setattr(node.node.past, "ask", node.node.host.ask)
    node.node.host.spawn(lambda: Queries(history.sql), QUERIES)
    with ThreadPoolExecutor(limits.QUERIES_WAITING + 2) as pool:
        first = next(as_completed([pool.submit(query) for _ in range(limits.QUERIES_WAITING + 2)]))
        go.set()
    refused("QUERIES_WAITING", first.result).advises("try again")
    query()


@pytest.mark.limits(HISTORY_SPILL_BYTES=2**20)
def test_the_temporary_files_of_a_query(history) -> None:
    sql = "select max(n) from (select row_number() over (order by hash(range)) n from range({}))"
    refused("HISTORY_SPILL_BYTES", lambda: history.rows(sql.format(10**8))).advises("select fewer")
    assert history.rows(sql.format(1000)) == [[1000]]
    assert history.file.spilled_bytes() == 0
