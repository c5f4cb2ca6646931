"""What a request holds is read beside the loop when that takes long."""

from __future__ import annotations

import asyncio
import json
import threading
from typing import Any, Final

import pytest

from actors import limits
from actors.core.spec import parse_job
from actors.core.spec.effort import take
from actors.errors import InvalidSpec
from jobd.api.base.reading import read_text
from tests.unit.limits.reaching import refused_later

# Some 7,000 steps: few for a job, many in a hundred of them.
SLOW: Final[dict[str, Any]] = {"items": {"allOf": [{}] * 100}}


def reading(steps: int) -> str:
    """Read a text that takes so many steps; return the thread that did."""
    take(steps)
    return threading.current_thread().name


def read(steps: int, size_bytes: int) -> str:
    """Have a text read as a handler does."""
    return asyncio.run(read_text(lambda: reading(steps), size_bytes))


def test_little_is_read_on_the_loop_and_much_beside_it() -> None:
    assert read(10, 100) == threading.current_thread().name
    assert read(100_000, 100).startswith("reading")
    assert read(10, 100_000).startswith("reading")


@pytest.mark.limits("CHECK_STEPS")
def test_a_request_has_steps_in_proportion_to_what_it_sends() -> None:
    read(limits.CHECK_STEPS, 1)
    with pytest.raises(InvalidSpec, match="CHECK_STEPS"):
        read(limits.CHECK_STEPS + 2, 1)
    read(limits.CHECK_STEPS + 2, 2)


@pytest.mark.slow
@pytest.mark.limits(CHECK_STEPS=20_000)
def test_the_checks_of_a_request_share_its_steps() -> None:
    job: dict[str, Any] = {"name": "a", "type": "command", "cmd": "true"}
    job |= {"input_schema": SLOW, "input": [[i] for i in range(60)]}
    bodies = [json.dumps(job).encode()] * 100
    asyncio.run(read_text(lambda: parse_job(bodies[0], now_ms=0), 100))
    with pytest.raises(InvalidSpec, match="CHECK_STEPS"):
        asyncio.run(read_text(lambda: [parse_job(body, now_ms=0) for body in bodies], 100))


@pytest.mark.limits(CHECKS_WAITING=2)
def test_few_wait_to_be_read() -> None:
    go = threading.Event()

    async def main() -> list[bool]:
        waiting = [asyncio.ensure_future(read_text(go.wait, 100_000)) for _ in range(2)]
        await asyncio.sleep(0)
        try:
            (await refused_later("CHECKS_WAITING", read_text(go.wait, 100_000))).advises("Retry")
        finally:
            go.set()
        return [*await asyncio.gather(*waiting), await read_text(go.wait, 100_000)]

    assert asyncio.run(main()) == [True] * 3
