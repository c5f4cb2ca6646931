"""The reference page of broadcasts says what the code does.

`JOBD_GOLDEN=rewrite` writes its tables again.
"""

from __future__ import annotations

from actors.core.spec.broadcast import broadcast_schema
from tests.unit.spec.golden.tables import PAGE, inner_records, is_current, table


def test_the_tables_are_current() -> None:
    own = {key: broadcast_schema()["properties"][key] for key in ("broadcast", "reduce")}
    tables = inner_records(own) | inner_records(own["broadcast"]["properties"])
    text = "".join(table(title, properties) for title, properties in tables.items())
    assert is_current(PAGE.with_name("broadcast-spec.md"), text)
