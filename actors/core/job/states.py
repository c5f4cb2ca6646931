"""The transition tables of jobs, tasks and attempts, and the function that applies them.

Rules:
- A record changes its state only through `move`, which asserts that the table allows it.
- No transition leaves a terminal state.
- A record returns to `scheduled`, `waiting` or `pending` only if no stop was requested.
  `finish.after_attempt` ensures this, and the model checker verifies it.

`docs/reference/job-states.md` is generated from these tables.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple, TypeVar

import msgspec

from actors.model.job import Job, JobState, Progress, Task

NEW: Final = "new"  # the state of a record that is not there yet


class Transition(NamedTuple):
    """One row: in this state, by this cause, to that state."""

    source: str
    cause: str
    target: str


def rows(table: str) -> tuple[Transition, ...]:
    """Read `sources cause targets` lines, alternatives separated by `|`."""
    return tuple(
        Transition(source, cause, target)
        for line in table.strip().splitlines()
        for sources, cause, targets in [line.split()]
        for source in sources.split("|")
        for target in targets.split("|")
    )


JOB: Final = rows("""
    new                        accept   scheduled|waiting|pending|running
    new                        reuse    succeeded
    scheduled                  due      waiting|pending
    waiting                    admit    pending
    waiting|pending            limit    cancelled|failed
    waiting|pending            redeploy failed
    waiting|pending            claim    running
    pending                    fan_out  running
    pending                    retry    scheduled
    running                    succeed  succeeded
    running                    fail     failed
    running                    retry    scheduled
    running                    requeue  pending
    running                    suspend  scheduled|waiting
    running                    cancel   cancelled
    running                    timeout  failed
    running                    expire   expired
    scheduled|waiting|pending  cancel   cancelled
    scheduled|waiting|pending  timeout  failed
    scheduled|waiting|pending  expire   expired
""")

TASK: Final = rows("""
    new                fan_out  pending
    scheduled          due      pending
    pending            claim    running
    pending            retry    scheduled
    pending            timeout  failed
    running            succeed  succeeded
    running            fail     failed
    running            retry    scheduled
    running            requeue  pending
    running            cancel   cancelled
    scheduled|pending  cancel   cancelled
""")

# An attempt's key is there while it runs; its result is in the summary of its record.
ATTEMPT: Final = rows("""
    new      claim    running
    running  exit     succeeded|failed
    running  kill     cancelled|preempted
    running  loss     lost
""")

_ALLOWED: Final[dict[type[Progress], frozenset[Transition]]] = {
    Job: frozenset(JOB),
    Task: frozenset(TASK),
}
_Record = TypeVar("_Record", bound=Progress)


def first(record: type[Progress], cause: str, state: JobState) -> JobState:
    """Return the state that a new record begins in. An illegal one is a bug and asserts."""
    assert (NEW, cause, state) in _ALLOWED[record], f"no {record.__name__} begins {state}"
    return state


def move(record: _Record, cause: str, target: JobState, *, now_ms: int, **changes: Any) -> _Record:
    """Return the record in its next state. An illegal transition is a bug and asserts."""
    step = record.state, cause, target
    assert step in _ALLOWED[type(record)], f"no {type(record).__name__} does this: {step}"
    return msgspec.structs.replace(record, state=target, since_ms=now_ms, **changes)
