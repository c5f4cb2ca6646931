"""Run a user's SQL query on the history: a single read-only SELECT, with resource limits.

Several layers confine the query, and each alone stops most attempts to escape:
1. The database has no access to the network, extensions, Python variables or any file except the
   history's Parquet files. These settings are locked (`file.py`).
2. DuckDB's own parser must report a single SELECT, which includes DESCRIBE and SHOW TABLES.
3. The syntax tree may contain only the table functions listed below. Others read files, run SQL
   from a string or take raw pointers (`pandas_scan`). Some scalar functions are rejected too.
4. The query runs in a read-only transaction on its own connection, which is closed afterwards.
5. The query is interrupted at its timeout. Its result's rows and bytes, its memory and the data it
   spills to disk are limited. A function that spends minutes on one value ignores the interrupt, so
   `hung` is called to end the process. DuckDB doesn't count memory that functions allocate, so the
   process has a memory limit too (`jobd/node/wiring/history.py`). DuckDB's own limit on spilling
   isn't used, because it would also stop the export of a large day.
"""

from __future__ import annotations

import json
import math
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from time import monotonic
from typing import Any, Final
from uuid import UUID

import duckdb
import msgspec

from actors import limits
from actors.backends.history.file import HistoryFile
from actors.backends.history.results import load_results, open_empty, rows_as_json
from actors.core.history.history_port import ReduceQuery, RunQuery
from actors.core.history.query_result import QueryResult
from actors.errors import InvalidInput, JobdError, TooLarge, Unavailable

_TABLE_FUNCTIONS: Final = frozenset(
    [
        "duckdb_columns",
        "duckdb_functions",
        "duckdb_keywords",
        "duckdb_tables",
        "duckdb_types",
        "duckdb_views",
        "generate_series",
        "histogram",
        "histogram_values",
        "json_each",
        "json_tree",
        "pragma_table_info",
        "range",
        "repeat",
        "repeat_row",
        "unnest",
    ]
)
_SCALARS_REFUSED: Final = frozenset(
    [
        "currval",
        "nextval",
        "pg_sleep",
        "setseed",
        "sleep_ms",
        "write_log",
        "getenv",
        "current_setting",
    ]
)
_ZONED: Final = "WITH TIME ZONE"  # needs pytz to become a value of Python
_CHUNK: Final = 500
_LOOK_S: Final = 0.1  # between two checks of a running query
_FEWER: Final = "select fewer days, rows or columns"
_HEED_S: Final = 3.0  # within which an interrupted query has to end


class HistorySql:
    """Implements HistoryQueries. One thread at a time; `hung` is called from another."""

    def __init__(self, file: HistoryFile, *, hung: Callable[[], None]) -> None:
        self._file = file
        self._hung = hung

    def run(self, query: RunQuery) -> QueryResult:
        """Run one SELECT. Raises InvalidInput, TooLarge, Unavailable (its time is over)."""
        if len(query.sql.encode()) > limits.QUERY_SQL_BYTES:
            raise TooLarge(
                f"the query is over {limits.QUERY_SQL_BYTES} bytes (QUERY_SQL_BYTES)",
                remedy="pass long values as parameters",
            )
        with self._file.cursor() as connection, self._bounded(connection, query):
            return self._run(connection, query)

    def reduce(self, query: ReduceQuery) -> bytes:
        """Run one SELECT over the given rows alone. Raises InvalidInput, TooLarge."""
        select = RunQuery(query.sql, [], limits.BROADCAST_QUERY_S, limits.QUERY_ROWS)
        try:
            with open_empty() as connection, self._bounded(connection, select):
                load_results(connection, query.rows.decode())
                return rows_as_json(self._run(connection, select))
        except Unavailable as error:  # it would take as long again
            raise InvalidInput(error.message) from None

    @contextmanager
    def _bounded(self, connection: duckdb.DuckDBPyConnection, query: RunQuery) -> Iterator[None]:
        """Hold the block to the query's limits, and translate DuckDB's errors."""
        with self._watched(connection, query) as causes:
            try:
                yield
            except (duckdb.OutOfMemoryException, MemoryError) as error:
                message = f"the query exceeded its memory limit: {error}"
                raise TooLarge(message, remedy=_FEWER) from None
            except RecursionError:
                raise InvalidInput("a value is nested too deeply") from None
            except duckdb.Error as error:
                raise causes[0] if causes else InvalidInput(f"the query failed: {error}") from None

    @contextmanager
    def _watched(
        self, connection: duckdb.DuckDBPyConnection, query: RunQuery
    ) -> Iterator[list[JobdError]]:
        """Interrupt the block when it exceeds a limit. The list then has the error to raise."""
        causes: list[JobdError] = []
        ended = threading.Event()

        def watch() -> None:
            if (cause := self._wait_for_excess(query, ended)) is None:
                return
            causes.append(cause)
            deadline_s = monotonic() + _HEED_S
            while monotonic() < deadline_s:  # DuckDB forgets an interrupt between two statements
                with suppress(duckdb.Error):  # it has just ended, and is closed
                    connection.interrupt()
                if ended.wait(_LOOK_S):
                    return
            self._hung()

        threading.Thread(target=watch, name="query limits", daemon=True).start()
        try:
            yield causes
        finally:
            ended.set()

    def _wait_for_excess(self, query: RunQuery, ended: threading.Event) -> JobdError | None:
        """Return the error for the first limit that a query exceeds, or None once it has ended."""
        deadline_s, spilled_before = monotonic() + query.timeout_s, self._file.spilled_bytes()
        while not ended.wait(min(_LOOK_S, deadline_s - monotonic())):
            if monotonic() >= deadline_s:
                return Unavailable(f"the query took longer than {query.timeout_s:g} s")
            if self._file.spilled_bytes() - spilled_before > limits.HISTORY_SPILL_BYTES:
                return TooLarge(
                    f"the query needs more than {limits.HISTORY_SPILL_BYTES} bytes of temporary "
                    "files (HISTORY_SPILL_BYTES)",
                    remedy=_FEWER,
                )
        return None

    def _run(self, connection: duckdb.DuckDBPyConnection, query: RunQuery) -> QueryResult:
        sql = _checked(connection, query.sql)
        connection.execute("begin transaction read only")
        described = connection.execute(f"describe {sql}", query.parameters).fetchall()
        names, types = [str(row[0]) for row in described], [str(row[1]) for row in described]
        connection.execute(_with_texts(sql, types), query.parameters)
        rows, truncated = _take(connection, query.max_rows)
        return QueryResult(names, types, rows, truncated)


def _checked(connection: duckdb.DuckDBPyConnection, sql: str) -> str:
    """Return the query if it is one harmless SELECT. Raises InvalidInput, duckdb.Error."""
    statements = connection.extract_statements(sql)
    if len(statements) != 1:
        raise InvalidInput(f"a query must be one statement, not {len(statements)}")
    (statement,) = statements
    if statement.type != duckdb.StatementType.SELECT:
        kind = statement.type.name
        raise InvalidInput(
            f"a query must be a SELECT, not {kind}", remedy="the history is read-only"
        )
    text = statement.query.strip().rstrip(";")
    found = connection.execute("select json_serialize_sql($1)", [text]).fetchone()
    try:
        tree = json.loads(found[0]) if found else {}  # DuckDB's has NaN and Infinity
    except RecursionError:
        raise InvalidInput("the query is nested too deeply") from None
    if tree.get("error"):
        message = tree.get("error_message", "")
        raise InvalidInput(f"the query can't be checked: {message}")
    for node in _nodes(tree):
        name = str(node.get("function_name", "")).lower()
        is_table = node.get("type") == "TABLE_FUNCTION"
        if is_table:
            name = str((node.get("function") or {}).get("function_name", "")).lower()
        if name in _SCALARS_REFUSED or (is_table and name not in _TABLE_FUNCTIONS):
            raise InvalidInput(f"{name} can't be used in a query")
    return text


def _nodes(tree: Any) -> Iterator[dict[str, Any]]:
    """Yield all objects of a JSON value."""
    waiting = [tree]
    while waiting:
        node = waiting.pop()
        if isinstance(node, dict):
            yield node
            waiting += node.values()
        elif isinstance(node, list):
            waiting += node


def _with_texts(sql: str, types: list[str]) -> str:
    """Have values that Python has no type for come as text."""
    if not any(_ZONED in type_ for type_ in types):
        return sql
    columns = (f"#{i}::VARCHAR" if _ZONED in t else f"#{i}" for i, t in enumerate(types, 1))
    return f"select {', '.join(columns)} from ({sql}\n)"  # a comment may end it


def _take(connection: duckdb.DuckDBPyConnection, limit: int) -> tuple[list[list[Any]], bool]:
    """Return rows as far as they are within the bounds, and whether there are more."""
    rows: list[list[Any]] = []
    size = 0
    while chunk := connection.fetchmany(_CHUNK):
        for values in chunk:
            row = [_plain(value) for value in values]
            size += len(msgspec.json.encode(row))
            if len(rows) == limit or size > limits.QUERY_BYTES:
                return rows, True
            rows.append(row)
    return rows, False


def _plain(value: Any) -> Any:
    """Return a value as JSON has it; times are UTC, intervals seconds, bytes hex."""
    match value:
        case None | bool() | str():
            return value
        case int():
            return value if abs(value) < 1 << 63 else str(value)
        case float():
            return value if math.isfinite(value) else str(value)
        case datetime():
            return value.isoformat(timespec="milliseconds") + "Z"
        case date() | time():
            return value.isoformat()
        case timedelta():
            return value.total_seconds()
        case bytes():
            return value.hex()
        case Decimal() | UUID():
            return str(value)
        case dict():
            return {str(name): _plain(item) for name, item in value.items()}
        case list() | tuple():
            return [_plain(item) for item in value]
    return str(value)
