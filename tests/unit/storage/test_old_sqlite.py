"""The state image beside older versions of SQLite than its writer had."""

from __future__ import annotations

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from actors.backends.replica.state_sqlite import SqliteStateStore
from actors.core.disk.ports import Row
from actors.errors import ConfigError


def schema(path: Path) -> str:
    with closing(sqlite3.connect(path)) as connection:
        connection.execute("PRAGMA writable_schema=ON")  # an old version can't parse it else
        return " ".join(row[0] for row in connection.execute("SELECT sql FROM sqlite_schema"))


def test_an_image_with_strict_tables_becomes_one_for_every_version(tmp_path: Path) -> None:
    path = tmp_path / "state.sqlite"
    rows = [Row(f"job/{n}", 1, b"%d" % n) for n in range(100)]
    store = SqliteStateStore.open(path)
    store.write(rows, applied_index=1, revision=1, sessions=b"s", position=b"p")
    store.close()
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.execute("PRAGMA writable_schema=ON")
        for table, end in (("kv", ") STRICT, WITHOUT ROWID"), ("meta", ") STRICT")):
            cut = f"rtrim(replace(sql, 'WITHOUT ROWID', ''), char(10) || ' )') || '{end}'"
            connection.execute(f"UPDATE sqlite_schema SET sql = {cut} WHERE name = '{table}'")
    assert schema(path).count("STRICT") == 2

    for _ in range(2):
        store = SqliteStateStore.open(path)
        found = store.load()
        assert (found.revision, found.sessions, list(found.rows)) == (1, b"s", sorted(rows))
        store.close()
        assert "STRICT" not in schema(path)


def test_an_sqlite_that_is_too_old_is_told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 26, 0))
    with pytest.raises(ConfigError, match="too old for JobD") as refused:
        SqliteStateStore.open(tmp_path / "state.sqlite")
    assert "3.33 or later" in refused.value.remedy
