"""jobctl sql: what it sends, and the forms of what comes back."""

from __future__ import annotations

import io
import json
from typing import Any

import pytest

from actors import limits
from actors.core.history.history_port import RunQuery
from actors.core.history.query_result import QueryResult
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.memory.past import MemoryPast

TWO = ("--max-rows", "2")
RESULT = QueryResult(
    ["name", "n", "labels"],
    ["VARCHAR", "BIGINT", "MAP(VARCHAR, VARCHAR)"],
    [["a", 7, {"k": "v"}], ["long, name", None, {}]],
    truncated=True,
)


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[RunQuery]:
    """Have every query answered with RESULT; return those that were asked."""
    queries: list[RunQuery] = []

    def run(self: MemoryPast, query: RunQuery) -> QueryResult:
        queries.append(query)
        return RESULT

    monkeypatch.setattr(MemoryPast, "run", run)
    return queries


def test_a_table_says_when_it_is_cut(jobctl: InProcess, asked: list[RunQuery]) -> None:
    ran = jobctl(
        "sql", "select $1", "-p", "3", "-p", "x", "--timeout", "5", "--max-rows", "2", code=0
    )
    assert ran.text.splitlines() == [
        "NAME        N  LABELS",
        'a           7  {"k": "v"}',
        "long, name  -  {}",
    ]
    assert "first 2 rows" in ran.err
    assert asked == [RunQuery("select $1", [3, "x"], 5.0, 2)]


def test_csv_and_ndjson_are_for_other_programs(jobctl: InProcess, asked: list[RunQuery]) -> None:
    assert jobctl("sql", "q", "-o", "csv", *TWO, code=0).text.splitlines() == [
        "name,n,labels",
        'a,7,"{""k"": ""v""}"',
        '"long, name",,{}',
    ]
    lines = jobctl("sql", "q", "-o", "ndjson", *TWO).text.splitlines()
    assert [json.loads(line) for line in lines] == [
        {"name": "a", "n": 7, "labels": {"k": "v"}},
        {"name": "long, name", "n": None, "labels": {}},
    ]
    assert json.loads(jobctl("sql", "q", "-o", "json", *TWO).out)["types"] == RESULT.types


@pytest.mark.parametrize("form", ["csv", "spreadsheet", "json", "ndjson"])
@pytest.mark.parametrize("flags", [(), ("--max-rows", "3")])
def test_an_export_is_complete_or_fails(jobctl: InProcess, asked: list[RunQuery], form, flags):
    ran = jobctl("sql", "q", "-o", form, *flags)
    assert ran.code != 0 and not ran.out
    assert "(QUERY_BYTES)" in ran.err and "LIMIT" in ran.err
    assert asked[0].max_rows == (3 if flags else limits.QUERY_ROWS)


def test_a_query_comes_from_stdin(
    jobctl: InProcess, asked: list[RunQuery], monkeypatch: pytest.MonkeyPatch
) -> None:
    for arguments in (("sql",), ("sql", "-")):
        monkeypatch.setattr("sys.stdin", io.StringIO("select 1"))
        jobctl(*arguments, code=0)
    assert [query.sql for query in asked] == ["select 1", "select 1"]


def test_a_token_without_admin_asks_nothing(
    jobctl: InProcess, asked: list[Any], served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JOBD_TOKEN", served.node.mint("read", "run", "write"))
    ran = jobctl("sql", "select 1")
    assert (ran.code, asked) == (77, [])
