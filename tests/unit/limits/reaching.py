"""Reach a limit, and check its message, its remedy and the recovery.

@pytest.mark.limits(SECRETS=2)
def test_secrets(node):
    full = reach("SECRETS", lambda n: node.call("PUT", f"/secrets/s{n}", b"value"))
    with full.remedy("delete the secrets"):
        node.call("DELETE", "/secrets/s0")
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any

from actors import errors, limits
from jobd.api.base.problem import STATUS, problem_of
from scripts.documentation.generate import quantity, read_limits
from tests.integration.node_process import Refused, until


@cache
def documented() -> dict[str, str]:
    """Return the comment of each limit."""
    source = Path(limits.__file__).read_text("utf-8")
    return {limit.name: limit.behaviour for limit in read_limits(source)}


class Refusal:
    """A request that a limit has refused. `made` has the results of the requests before it."""

    def __init__(self, problem: dict[str, Any], again: Callable[[], Any], made: list[Any]) -> None:
        self.code = problem["type"].rpartition(":")[2]
        self.message = problem["detail"]
        self.advice = problem.get("remedy", "")
        self.made = made
        self._again = again

    @contextmanager
    def remedy(self, words: str) -> Iterator[None]:
        """Check that the remedy has these words, and that the request succeeds after the block."""
        self.advises(words)
        assert is_refused(self._again), "the limit has gone without the remedy"
        yield
        until(lambda: not is_refused(self._again), 20)

    def advises(self, words: str) -> None:
        """Check that the remedy has these words. Use this if the remedy is another request."""
        assert words in self.advice, (self.message, self.advice)


def reach(name: str, request: Callable[[int], Any], *, after: int | None = None) -> Refusal:
    """Call `request(0)`, `request(1)` and so on, and check that the limit refuses the right one.

    As many requests as the limit says must succeed, unless `after` gives another number. A request
    is refused if it raises `JobdError` or `Refused`.
    """
    count = getattr(limits, name) if after is None else after
    made = [request(number) for number in range(count)]
    return refused(name, lambda: request(count), made)


def refused(name: str, request: Callable[[], Any], made: list[Any] | None = None) -> Refusal:
    """Check that a request fails with the limit's documented error, and is told its value."""
    problem = _problem(request)
    assert problem, f"{name} didn't refuse the request"
    refusal = Refusal(problem, request, made or [])
    assert states(name, refusal.message), f"{refusal.message!r} doesn't state {name}"
    comment = documented()[name]
    codes = [
        getattr(errors, each).code for each in errors.__all__ if re.search(rf"\b{each}\b", comment)
    ]
    assert not codes or refusal.code in codes, (refusal.code, comment)
    statuses = re.findall(r"\b[45]\d\d\b", comment)
    assert not statuses or str(STATUS[refusal.code][0]) in statuses, (refusal.code, comment)
    return refusal


async def refused_later(name: str, request: Awaitable[Any]) -> Refusal:
    """Like `refused`, for a request in asyncio. It can't be sent again."""
    done = asyncio.ensure_future(request)
    await asyncio.wait([done], timeout=60)
    return refused(name, done.result)


def states(name: str, message: str) -> bool:
    """Return whether a message gives the present value of a limit."""
    value = getattr(limits, name)
    forms = (f"{value}", f"{value:,}", quantity(name, value))
    if name.endswith("_S"):
        forms += (f"{value * 1000}", f"{value:.1f}")
    return any(re.search(rf"(?<![\w,.]){re.escape(form)}(?![,.]?\d)", message) for form in forms)


def is_refused(request: Callable[[], Any]) -> bool:
    """Send a request, and return whether it was refused."""
    return _problem(request) is not None


def _problem(request: Callable[[], Any]) -> dict[str, Any] | None:
    try:
        request()
    except Refused as error:
        return error.body
    except errors.JobdError as error:
        problem = problem_of(error)
        return {"type": problem.type, "detail": problem.detail, "remedy": problem.remedy}
    return None
