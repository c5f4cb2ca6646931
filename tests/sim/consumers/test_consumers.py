"""Consumer jobs keep their promise under faults, and each planted bug breaks it."""

from __future__ import annotations

import inspect
from collections import Counter
from types import ModuleType
from typing import Any

import pytest

from actors.core.consumer import advance, commit, dead_letters
from actors.core.topic import unprocessed
from tests.sim.consumers.world import World
from tests.sim.violation import ViolationError

SEEDS = 20
# The module, its function that the world calls, a piece of its text, what stands there instead.
BUGS: dict[str, tuple[ModuleType, str, str, str, str]] = {
    "a job that is gone has succeeded": (
        advance, "advance", 'state == "succeeded" or', 'state in ("succeeded", "") or', "passed",
    ),
    "a cancelled job has succeeded": (
        advance, "advance", 'state == "succeeded"', 'state in ("succeeded", "cancelled")', "passed",
    ),
    "a job that is gone is waited for": (
        advance, "advance", "elif job is None:", "elif job is None: return\n        elif False:",
        "end",
    ),
    "the cursor is not checked": (
        advance, "advance", "at(consumer.key, consumer.revision), ", "", "again passed order",
    ),
    "a dead letter is passed before its copy": (
        advance, "advance", "failure.offset == self._known.copied", "True", "passed",
    ),
    "a batch is not halved": (
        advance, "advance", "elif span.size > 1:", "elif False:", "alone passed",
    ),
    "one job too many": (
        advance, "advance", ">= source.concurrency", "> source.concurrency", "order",
    ),
    "the rest of a span is forgotten": (
        advance, "advance", "elif end < span.end:", "elif False:", "passed",
    ),
    "retention is not told": (
        advance, "advance", "if window.start > span.offset:", "if False:", "passed",
    ),
    "the cursor counts no expired records": (
        advance, "advance", 'Passed("expired", span.offset, gone)', 'Passed("expired", 0, 0)',
        "counted",
    ),
    "a skipped record is not counted": (
        advance, "advance", 'self._report("skipped"', 'self._tell("skipped"', "counted",
    ),
    "a measurement counts no expired records": (
        unprocessed, "measured", "if below <= max(cursor.offset, counted):", "if True:", "counted",
    ),
    "each measurement counts expired records again": (
        unprocessed, "record_measured", "known.counted | {partition_id: below}", "{}", "counted",
    ),
    "a commit is not fenced": (
        commit, "commit", "at(attempt_key, attempt.revision), at(key, entry.revision)",
        "at(key, entry.revision),", "fence",
    ),
    "a part commits the whole": (
        commit, "commit", "if offset is None else", "if True else", "passed",
    ),
    "a replaced batch counts as failed": (
        advance, "advance", "self._put(span, Span(span.offset, span.end, source.batch_size))",
        "self._has_changed = True", "alone",
    ),
    "a replaced batch runs too": (
        advance, "advance", "*self._cancels, ", "", "again order alone passed",
    ),
    "a mark is dropped": (
        commit, "finish_batch", "if ended and marked else", "if False else", "again",
    ),
    "a copy has its job's id": (
        dead_letters, "dead_letter", "/{record.offset}", "/{failure.job}", "copies",
    ),
}  # fmt: skip


def test_the_first_seed_breaks_no_invariant():
    World(0).run()


@pytest.mark.slow
def test_every_record_is_processed_or_given_up_in_order() -> None:
    seen: Counter[str] = sum((World(seed).run().seen for seed in range(SEEDS)), Counter())
    met = ("dead_lettered", "skipped", "paused", "records_expired", "committed", "evicted early")
    met += ("marked", "replaced")
    met += ("dead letter", "dead letter expired", "record expired", "skipped record expired")
    assert all(seen[each] for each in met), seen


# Few seeds find these bugs.
SEARCHED_FROM = {
    "a cancelled job has succeeded": 5,
    "a part commits the whole": 6,
    "a copy has its job's id": 13,
}


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug: str, monkeypatch: pytest.MonkeyPatch) -> None:
    module, function, right, wrong, invariants = BUGS[bug]
    text = inspect.getsource(module)
    assert text.count(right) == 1
    mutant: dict[str, Any] = {"__name__": module.__name__}
    exec(text.replace(right, wrong), mutant)
    monkeypatch.setattr(module, function, mutant[function])
    with pytest.raises(ViolationError) as found:
        [World(seed).run() for seed in range(SEARCHED_FROM.get(bug, 0), 10 * SEEDS)]
    assert found.value.invariant in invariants.split()
