"""What the built-in strategies and SQL make of outputs."""

from __future__ import annotations

import copy
import json
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from actors import limits
from actors.backends.history.file import HistoryFile
from actors.backends.history.sql import HistorySql
from actors.core.broadcast.strategies import Combined, combine
from actors.core.history.history_port import ReduceQuery
from actors.errors import InvalidInput, TooLarge
from actors.model.broadcast import Member
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import refused


def combined(strategy: str, values: list[Any]) -> Combined:
    return combine(strategy, [(Member("", f"n{i}"), value) for i, value in enumerate(values)])


@pytest.mark.parametrize(
    ("strategy", "values", "result"),
    [
        ("collect", [1, None], [1, None]),
        ("concat", [[1], None, [[2], 3]], [1, [2], 3]),
        ("concat", ["a", "b"], "ab"),
        ("sum", [2**60, 1], 2**60 + 1),
        ("sum", [0.1] * 10, 1.0),
        ("sum", [{"n": "a", "up": True, "d": {"x": 1}}, {"d": {"x": -1}}], {"d": {"x": 0}}),
        ("min", [3, 0, None], 0),
        ("max", [{"a": 1, "b": 5}, {"a": 2.5}], {"a": 2.5, "b": 5}),
        ("avg", [{"a": 1, "b": 5}, {"a": 2, "b": None}], {"a": 1.5, "b": 5}),
    ],
)
def test_strategies(strategy: str, values: list[Any], result: Any) -> None:
    assert combined(strategy, values).value == result


def test_merge_is_deep_lists_conflicts_and_changes_no_output() -> None:
    values = [{"a": {"x": 1, "y": 1}, "b": 1, "c": [1]}, {"a": {"y": 2}, "b": True, "c": [1]}]
    before = copy.deepcopy(values)
    assert combined("merge", values) == (
        {"a": {"x": 1, "y": 2}, "b": True, "c": [1]},
        ("$.a.y", "$.b"),
    )
    assert values == before


@pytest.mark.parametrize(
    ("strategy", "values", "why"),
    [
        ("sum", [{"a": 1}, {"a": "2"}], r'expected a number at \$.a from n1, got "2"'),
        ("sum", ["1"], "needs numbers"),
        ("sum", [None], "no node has an output"),
        ("avg", [1e308, 1e308], "too large"),
        ("sum", [10**4300 - 1] * 2, "too large"),
        ("merge", [{}, 1], "an object from n1"),
        ("concat", [[], "a"], "an array from n1"),
    ],
)
def test_outputs_that_do_not_fit(strategy: str, values: list[Any], why: str) -> None:
    with pytest.raises(InvalidInput, match=why):
        combined(strategy, values)


@pytest.fixture(scope="module")
def sql(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HistorySql]:
    with closing(HistoryFile(tmp_path_factory.mktemp("history"))) as file:
        yield HistorySql(file, hung=lambda: None)


def select(sql: HistorySql, query: str, *values: Any) -> Any:
    rows = [{"node": "id", "name": f"n{i}", "output": value} for i, value in enumerate(values)]
    return json.loads(sql.reduce(ReduceQuery(query, json.dumps(rows).encode())))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expression", "values", "result"),
    [
        ("sum(output)", [1, 2.5, None], 3.5),
        ("sum(output) * 1.5", [1, 2], 4.5),
        ("min(output.a - output.b)", [{"a": 1, "b": 3}, {"a": 1}], -2),
        ("arg_max(name, output.d.x[1])", [{"d": {"x": [1]}}, {"d": {"x": [2]}}], "n1"),
        ("count(output)", [None], 0),
        ("count(output)", [{}, {}], 2),
        ("count(output)", [[], "a", {"a": 1}], 3),
    ],
)
def test_sql(sql: HistorySql, expression: str, values: list[Any], result: Any) -> None:
    assert select(sql, f"select {expression} as x from results", *values) == [{"x": result}]


@pytest.mark.slow
def test_sql_sees_only_the_outputs(sql: HistorySql, tmp_path: Path) -> None:
    (file := tmp_path / "own.csv").write_text("a\n1\n")
    for query in ("from jobs", f"from '{file}'", f"from read_csv('{file}')", "drop table results"):
        with pytest.raises(InvalidInput):
            select(sql, query, 1)


def test_the_rows_of_sql_are_bounded(sql: HistorySql) -> None:
    with pytest.raises(TooLarge):
        select(sql, f"from range({limits.QUERY_ROWS + 1})", 1)


@pytest.mark.slow
@pytest.mark.limits("BROADCAST_QUERY_S")
def test_the_time_of_sql_is_bounded(sql: HistorySql) -> None:
    endless = "select sum(hash(range)) from range(10000000000)"
    with lowered(BROADCAST_QUERY_S=0.05):
        refused("BROADCAST_QUERY_S", lambda: select(sql, endless, 1))
    assert select(sql, "select count(*) from results", 1)


def test_the_time_may_run_out_between_two_statements(sql: HistorySql, monkeypatch) -> None:
    monkeypatch.setattr("actors.backends.history.sql.load_results", lambda *_: time.sleep(0.3))
    long = "select sum(hash(range)) from range(2000000000)"
    with lowered(BROADCAST_QUERY_S=0.05):
        refused("BROADCAST_QUERY_S", lambda: select(sql, long, 1))
