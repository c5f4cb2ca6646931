"""Every limit that refuses, drops or fails something has a test, or a reason to have none.

A test counts through its mark `limits`. Give it the mark only if it shows what the user is told,
that the remedy works, and that the node carries on.
"""

from __future__ import annotations

import importlib
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.unit.limits.reaching import documented

pytestmark = pytest.mark.slow

TESTS = Path(__file__).resolve().parents[2]
# The other limits are periods, sizes of batches, and queues at which work only waits.
COSTS_SOMETHING = re.compile(
    r"reject|refus|fail|error|can't|doesn't start|busy|\b[45]\d\d\b|abort|kill|exits|loop|"
    r"drop|delet|skip|left out|truncat|forgot|missed|gap|expire|suppress|dead letter|not recorded|"
    r"leave the store|loses|lost|broken|clos(ed|es)|disconnect",
    re.IGNORECASE,
)

OUT_OF_REACH = {
    "JobD's own code stays within it, so only a foreign or faulty program exceeds it": """
        ENVELOPES_PER_FRAME HELLO_BYTES KEY_BYTES TXN_OPS RECORD_BYTES LOGIN_BODY_BYTES
        KAFKA_LOGIN_REQUESTS KAFKA_LOGIN_BYTES""",
    "real clients log in as soon as they have connected": "KAFKA_LOGIN_S",
    "CLIENTS, ASKS_PER_PEER or PEER_TIMEOUT_S applies first": "CONNECTIONS OUTBOX_ENVELOPES",
    "the `jobd` object of a script queues its calls": "ATTEMPT_CALLS",
    "it is far above what real programs need": """
        WASM_RUNTIME_BYTES WASM_TABLE_ELEMENTS KAFKA_REQUEST_ITEMS""",
    "it only shortens a report, and loses no work": """
        ENDED_ACTORS_KEPT INVITE_ADDRESSES BROADCAST_CONFLICTS POOL_TEXT_CHARS AUDIT_FREQUENT""",
}


def marks_of(holder: object) -> Iterator[pytest.Mark]:
    """Yield the marks of a module or a function, including those of its parameters."""
    own = getattr(holder, "pytestmark", [])
    for mark in own if isinstance(own, list) else [own]:
        yield mark
        for parameter in mark.args[1] if mark.name == "parametrize" else ():
            yield from getattr(parameter, "marks", ())


@pytest.fixture(scope="module")
def reached() -> set[str]:
    names: set[str] = set()
    for path in TESTS.rglob("test_*.py"):
        if "mark.limits" in path.read_text("utf-8"):
            module = importlib.import_module(
                ".".join(path.relative_to(TESTS.parent).with_suffix("").parts)
            )
            tests = [value for name, value in vars(module).items() if name.startswith("test_")]
            for mark in (mark for each in (module, *tests) for mark in marks_of(each)):
                if mark.name == "limits":
                    names.update(mark.args, mark.kwargs)
    return names


def listed() -> set[str]:
    return {name for names in OUT_OF_REACH.values() for name in names.split()}


def test_each_limit_is_reached_or_listed(reached) -> None:
    costly = {name for name, comment in documented().items() if COSTS_SOMETHING.search(comment)}
    missing = sorted(costly - reached - listed())
    assert not missing, f"add a test with the mark `limits` for {' '.join(missing)}"


def test_no_reached_limit_is_listed(reached) -> None:
    assert reached & listed() == set(), "remove it from the list"


def test_marks_and_lists_name_real_limits(reached) -> None:
    assert (reached | listed()) - documented().keys() == set()
