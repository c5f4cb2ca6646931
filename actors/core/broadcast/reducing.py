"""Reduce a broadcast's outputs with a built-in strategy, a job (`js`) or a query (`sql`).

Outputs are combined in the order of the nodes' names, so users can predict which value wins a
`merge`. Built-in strategies run on the event loop, so the size limit also covers all outputs
together.

A query runs in the history process, which already has DuckDB and its limits. It sees only the
outputs, so the scope `run` is enough. It has no side effects, so several nodes may run it, and the
first result to commit counts.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.broadcast.draft import Draft
from actors.core.broadcast.members import (
    has_withheld_output,
    output_bytes,
    outputs,
    read_output,
    status,
)
from actors.core.broadcast.record import reducer_id
from actors.core.broadcast.strategies import combine
from actors.core.history.history_port import ReduceQuery
from actors.core.records import content
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.broadcast import Broadcast, Member


class Queried(NamedTuple):
    """The answer to the query of a broadcast: its rows as JSON, or why there are none."""

    rows: bytes = b""
    error: str = ""


def begin_reducing(draft: Draft, new_id: Callable[[], str]) -> None:
    """Reduce the outputs, or start what does. Raises Busy, InvalidInput, TooLarge."""
    found, strategy = outputs(draft.view, draft.record), draft.record.reduce.strategy
    draft.change(state="reducing", since_ms=draft.now_ms)
    if strategy == "js":
        spec, job_id = draft.spec(reducer_id(draft.group_id)), new_id()
        spec = replace(spec, withheld=has_withheld_output(draft.view, draft.record))
        try:
            draft.submit(replace(spec, input={"results": _rows(found)}, has_input=True), job_id)
        except OverflowError:
            raise InvalidInput("an output has a whole number beyond 64 bits") from None
        draft.change(reducer_job=job_id)
    elif strategy != "sql":
        _succeed(draft, msgspec.json.encode(combine(strategy, found).value))


def finish_reducing(draft: Draft, queried: Queried | None) -> None:
    """End a broadcast whose reducer has answered or is late. Raises as `begin_reducing`."""
    view, job_id = draft.view, draft.record.reducer_job
    reducer = status(view, Member("", "", job_id))
    if queried is not None:
        if queried.error:
            raise InvalidInput(queried.error)
        _succeed(draft, queried.rows)
    elif reducer.state == "ok":
        if not output_bytes(view, job_id):
            raise InvalidInput("the reducer has no output: return it from main(ctx) or run(ctx)")
        _succeed(draft, msgspec.json.encode(read_output(view, job_id)))
    elif not reducer.is_open:
        raise InvalidInput(f"the reducer failed: {reducer.detail or reducer.reason}")
    elif draft.now_ms >= draft.record.since_ms + limits.BROADCAST_REDUCE_S * 1000:
        late = f"no result from the reducer in {limits.BROADCAST_REDUCE_S} s (BROADCAST_REDUCE_S)"
        draft.end("failed", "timeout", f"{late}; check that a node has a free slot for JavaScript")


def query_of(view: View, record: Broadcast) -> ReduceQuery | None:
    """Return the query that a broadcast waits for, if it does."""
    if record.state != "reducing" or record.reduce.strategy != "sql":
        return None
    return ReduceQuery(record.reduce.query, msgspec.json.encode(_rows(outputs(view, record))))


def _rows(found: list[tuple[Member, Any]]) -> list[dict[str, Any]]:
    return [{"node": member.node, "name": member.name, "output": value} for member, value in found]


def _succeed(draft: Draft, result: bytes) -> None:
    owner = keys.broadcast(draft.group_id)
    digest, held = content.hold(draft.view, owner, "the result", result, is_under_way=True)
    draft.add(Txn(held.checks, held.ops))
    draft.change(result_digest=digest)
    draft.end("succeeded")
