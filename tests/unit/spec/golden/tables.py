"""Render the tables of a spec's reference page, and compare them with the page."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from actors.core.text.schema_text import listed_keys, value_text

PAGE = Path(__file__).parents[4] / "docs" / "reference" / "job-spec.md"
BEGIN, END = "<!-- keys -->\n", "<!-- /keys -->\n"


def title_of(record: dict[str, Any], key: str) -> str:
    """Return the title of a mapping's table. An upload can stand under two keys."""
    return "upload" if key in ("artifacts", "paths") and "to" in record["properties"] else key


def value(schema: dict[str, Any], key: str) -> str:
    """Say in a few words what a schema lets through."""
    return value_text(schema, lambda record: "[{0}](#{0})".format(title_of(record, key)))


def records(schema: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the mappings with known keys that a key's schema may hold."""
    items = schema.get("items", {})
    options = [schema, items, *items.get("anyOf", []), *schema.get("anyOf", [])]
    return (option for option in options if "properties" in option)


def table(title: str, properties: dict[str, Any]) -> str:
    rows = [
        f"| `{key}` | {value(schema, key)} | {schema['description']} |\n"
        for key, schema in listed_keys(properties)
    ]
    return f"### {title}\n\n| key | value | meaning |\n|---|---|---|\n{''.join(rows)}\n"


def inner_records(*properties: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the properties of the mappings that these keys may hold."""
    return {
        title_of(record, key): record["properties"]
        for keys in properties
        for key, item in sorted(keys.items())
        for record in records(item)
    }


def is_current(page: Path, written: str) -> bool:
    """Say whether these tables are those of a page; when they are to be rewritten, they are."""
    head, _, rest = page.read_text().partition(BEGIN)
    _, _, tail = rest.partition(END)
    current = f"{head}{BEGIN}\n{written}{END}{tail}"
    if os.environ.get("JOBD_GOLDEN") == "rewrite":
        page.write_text(current)
    return page.read_text() == current
