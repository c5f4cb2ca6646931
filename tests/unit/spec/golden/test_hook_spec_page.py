"""The reference page of hooks and triggers says what the code does.

`JOBD_GOLDEN=rewrite` writes its tables again.
"""

from __future__ import annotations

import re

from actors.core.spec.hook import hook_schema, parse_hook
from actors.core.spec.trigger_document import parse_trigger, trigger_schema
from tests.unit.spec.golden.tables import PAGE as JOB_PAGE
from tests.unit.spec.golden.tables import inner_records, is_current, table

PAGE = JOB_PAGE.with_name("hook-spec.md")


def test_the_tables_are_current() -> None:
    hook, trigger = hook_schema()["properties"], trigger_schema()["properties"]
    tables = {"A hook": hook, **inner_records(hook)}
    text = "".join(table(title, properties) for title, properties in tables.items())
    text += table("A trigger", trigger).replace("](#", "](job-spec.md#")
    assert is_current(PAGE, text)


def test_examples_are_accepted() -> None:
    hooks, trigger = re.findall(r"```yaml\n(.*?)```", PAGE.read_text(), re.DOTALL)
    for hook in hooks.split("---\n"):
        parse_hook(hook.encode(), now_ms=1_800_000_000_000, name="h")
    parse_trigger(trigger.encode(), name="t")
