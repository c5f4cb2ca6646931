"""Load a broadcast's outputs as the table `results` of an otherwise empty database."""

from __future__ import annotations

import json
from typing import Any

import duckdb
import msgspec

from actors.backends.history.file import SETTINGS, lock_down
from actors.core.history.query_result import QueryResult
from actors.errors import InvalidInput, TooLarge


def open_empty() -> duckdb.DuckDBPyConnection:
    """Return a database in memory that reaches no file."""
    connection = duckdb.connect(config=SETTINGS | {"temp_directory": ""})
    lock_down(connection)
    return connection


def load_results(connection: duckdb.DuckDBPyConnection, rows: str) -> None:
    """Create the table from a JSON array; the types of its columns follow from the values."""
    ((structure,),) = connection.execute("select json_structure($1)", [rows]).fetchall()
    connection.execute(
        "create table results as select unnest(r) from (select unnest(from_json($1, $2)) as r)",
        [rows, json.dumps(_signed(json.loads(structure)))],
    )


def rows_as_json(result: QueryResult) -> bytes:
    """Return rows as an array of objects, decimals as numbers. Raises InvalidInput, TooLarge."""
    if result.truncated:
        raise TooLarge(
            "the query's result is too large (QUERY_ROWS, QUERY_BYTES); select fewer "
            "rows or columns"
        )
    if len(set(result.columns)) < len(result.columns):
        raise InvalidInput("two columns of the query have the same name; rename one with AS")
    rows = [
        {
            name: float(value) if type_.startswith("DECIMAL") and type(value) is str else value
            for name, type_, value in zip(result.columns, result.types, row, strict=True)
        }
        for row in result.rows
    ]
    return msgspec.json.encode(rows)


def _signed(structure: Any) -> Any:
    """DuckDB takes positive numbers as unsigned, where a negative difference is an error."""
    if isinstance(structure, dict):
        return {key: _signed(item) for key, item in structure.items()}
    if isinstance(structure, list):
        return [_signed(item) for item in structure]
    return "HUGEINT" if structure == "UBIGINT" else structure
