"""A long check of a decision is made beside the loop; asked again, its answer is known."""

from __future__ import annotations

from typing import Any, Final

import pytest

from actors.core.spec.json_schema import value_problems
from actors.core.spec.long_check import LongCheckError, in_short

SCHEMA: Final[dict[str, Any]] = {"items": {"anyOf": [{"type": "null"}] * 20 + [{"minItems": 2}]}}
VALUE: Final = [[i, i] for i in range(150)]


@pytest.mark.slow
@pytest.mark.parametrize("last", [[1, 2], [1]], ids=["good", "bad"])
def test_a_long_check_is_made_elsewhere_once(last: list[int]) -> None:
    value = [*VALUE, last]
    found = value_problems(SCHEMA, value)
    assert bool(found) == (len(last) == 1)
    with pytest.raises(LongCheckError) as caught:
        in_short(lambda: value_problems(SCHEMA, value))
    caught.value.make()
    assert in_short(lambda: value_problems(SCHEMA, value)) == found
    with pytest.raises(LongCheckError):
        in_short(lambda: value_problems(SCHEMA, [*value, last]))


def test_a_short_check_needs_nobody() -> None:
    assert in_short(lambda: value_problems(SCHEMA, VALUE[:3])) == []
