"""An annotation may use a name that only type checkers import."""

from __future__ import annotations

import subprocess
import sys

import pytest

_PROGRAM = """\
import datetime, functools, typing, jobd
if typing.TYPE_CHECKING:
    from collections.abc import Sequence

def by_position(function):
    return functools.wraps(function)(lambda *args: function(*args))

@jobd.step
def double(x: Sequence[int]) -> Sequence[int]:
    return x * 2

@jobd.job(durable=True)
def total(x: Sequence[int], day: datetime.date) -> datetime.date:
    return day + datetime.timedelta(sum(double(x)))

@jobd.server
class Adder:
    def __init__(self, start: Sequence[int] = ()): ...
    def add(self, x: Sequence[int]) -> int:
        return sum(x)

with jobd.testing.inline():
    print(total.submit([1, 2], datetime.date(2020, 1, 1)).result().day)
    print(jobd.get_server(Adder).add([1, 2]))
"""


@pytest.mark.slow
def test_a_name_for_type_checkers_leaves_the_other_annotations_in_force(tmp_path):
    first = "" if sys.version_info >= (3, 14) else "from __future__ import annotations\n"
    (tmp_path / "sums.py").write_text(first + _PROGRAM)
    assert subprocess.check_output([sys.executable, "sums.py"], cwd=tmp_path) == b"7\n3\n"
