"""Look into the history of a real node."""

from __future__ import annotations

import json
import urllib.request
from pathlib import Path
from typing import Any

import duckdb

from tests.integration.node_process import NodeProcess


def rows(data: Path, sql: str) -> list[tuple[Any, ...]]:
    """Return what a query finds in the history of a node that is not running."""
    with duckdb.connect(str(data / "history" / "jobd.duckdb"), read_only=True) as history:
        return history.execute(sql).fetchall()


def recorded(node: NodeProcess) -> bool:
    """Return whether no recording is overdue."""
    found = json.loads((node.data / "run" / "node.json").read_text())
    text = urllib.request.urlopen(f"http://{found['metrics']}/metrics", timeout=5).read()
    return b"jobd_history_lag_seconds 0.0\n" in text


def assert_once(data: Path, jobs: list[str]) -> None:
    assert rows(data, "select count(*), count(distinct id) from jobs") == [(len(jobs), len(jobs))]
    assert {row[0] for row in rows(data, "select id from jobs")} == set(jobs)
    twice = "select revision, k from events group by all having count(*) > 1"
    assert rows(data, twice) == []
    ends = "select count(*) from events where type = 'jobd:job:completed'"
    assert rows(data, ends) == [(len(jobs),)]
