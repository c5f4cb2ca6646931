"""The reference page of the job spec says what the code does.

`JOBD_GOLDEN=rewrite` writes its tables again.
"""

from __future__ import annotations

import re

import pytest

from actors import limits
from actors.core.spec import job_schema, parse_job
from actors.core.spec.form import AS_WRITTEN
from tests.unit.spec.golden.tables import PAGE, inner_records, is_current, table

EXAMPLES = re.findall(r"```yaml\n(.*?)```", PAGE.read_text(), re.DOTALL)


def tables() -> str:
    schema = job_schema()
    jobs = {"Every job": schema["properties"]}
    for one in schema["oneOf"]:
        own = {key: item for key, item in one["properties"].items() if key != "type"}
        jobs[f"A {one['title']}"] = own
    inner = inner_records(*jobs.values())
    inner |= inner_records(*inner.values())
    return "".join(table(title, properties) for title, properties in {**jobs, **inner}.items())


def test_the_tables_are_current() -> None:
    assert is_current(PAGE, tables()), (
        f"Run `JOBD_GOLDEN=rewrite scripts/test tests/unit/spec/golden` to update {PAGE.name}."
    )


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda text: text.split("\n")[0])
def test_examples_are_accepted(example: str) -> None:
    parse_job(example.encode(), now_ms=1_800_000_000_000)


def test_there_are_examples() -> None:
    assert len(EXAMPLES) >= 5


def test_the_page_names_what_there_is() -> None:
    page = PAGE.read_text()
    assert all(hasattr(limits, name) for name in re.findall(r"`([A-Z]+_[A-Z_]+)`", page))
    sentence = page[page.index("In `args`") : page.index("stay as they are")]
    assert set(re.findall(r"`(\w+)`", sentence)) == AS_WRITTEN
