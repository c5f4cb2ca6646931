"""A slice of the simulation of events, and what it sees of planted bugs."""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from typing import Any

import msgspec
import pytest

from actors.core.history.event_search import EventSearch
from actors.core.store.txn import Txn
from actors.core.trigger import firing
from actors.core.trigger.outgoing import outgoing
from jobd.api.gateway import repeats
from jobd.api.gateway.writer import Writer
from tests.sim.cluster.edits import run_edits
from tests.sim.cluster.events import FAULTS, run_events
from tests.sim.marks import slow_except


@pytest.mark.sampled
@pytest.mark.parametrize("fault", slow_except(FAULTS, "kill"))
def test_each_event_starts_one_job_and_is_delivered(fault: str) -> None:
    outcome = run_events(1, fault)
    assert not outcome.letter, outcome.text


@pytest.mark.sampled
@pytest.mark.slow
@pytest.mark.parametrize("fault", FAULTS)
def test_each_event_has_the_filter_of_its_time(fault: str) -> None:
    outcome = run_edits(list(FAULTS).index(fault), fault)
    assert not outcome.letter, outcome.text
    assert outcome.coverage["certain"] > outcome.coverage["concurrent"]


@pytest.mark.slow
def test_a_seed_repeats_its_run_although_many_requests_time_out_at_once() -> None:
    first, *others = (run_edits(4, "unheard") for _ in range(4))
    assert others == [first] * 3


def _newest_filter(patch: pytest.MonkeyPatch) -> None:
    """An event that is examined late gets the newest filter."""
    patch.setattr(firing, "source_at", lambda record, _: record.events)


def _stale_present(patch: pytest.MonkeyPatch) -> None:
    """A lagging node takes its own revision for the present."""

    async def at_once(_: Writer) -> None:
        pass

    patch.setattr(Writer, "catch_up", at_once)


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("plant", [_newest_filter, _stale_present])
def test_a_planted_bug_in_edits_is_seen(
    plant: Callable[[pytest.MonkeyPatch], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    outcomes = (run_edits(seed, "freeze") for seed in range(48))
    assert next((outcome.letter for outcome in outcomes if outcome.letter), None) == "F-a"


def _gap_at_once(patch: pytest.MonkeyPatch) -> None:
    """Nobody is waited for who may have the events that a trigger lacks."""
    always = property(lambda _: True, lambda _, __: None)
    patch.setattr(EventSearch, "is_sure", always, raising=False)


def _unchecked(patch: pytest.MonkeyPatch) -> None:
    """What events start is not decided under the trigger's revision."""
    checked = firing._Firing.txn

    def txn(self: Any, check: Any, upto: Any, now_ms: int) -> Txn:
        made = checked(self, check, upto, now_ms)
        return msgspec.structs.replace(made, checks=tuple(c for c in made.checks if c != check))

    patch.setattr(firing._Firing, "txn", txn)


def _key_forgotten(patch: pytest.MonkeyPatch) -> None:
    """No request is known when it comes again."""
    numbers = count()
    patch.setattr(repeats, "hash_key", lambda _: f"{next(numbers):032}")


def _new_id(patch: pytest.MonkeyPatch) -> None:
    """A delivery is sent under another id each time."""
    numbers = count()

    def renamed(*args: Any, **more: Any) -> Any:
        made = outgoing(*args, **more)
        id_ = f"{made.headers['webhook-id']}-{next(numbers)}"
        return made._replace(headers={**made.headers, "webhook-id": id_})

    patch.setattr("actors.controllers.hooks.outgoing", renamed)


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize(
    ("plant", "fault", "letter"),
    [
        (_gap_at_once, "restart all", "E-b"),
        (_unchecked, "cut off", "E-b"),
        (_key_forgotten, "freeze", "E-a"),
        (_new_id, "kill", "E-c"),
    ],
)
def test_a_planted_bug_is_seen(
    plant: Callable[[pytest.MonkeyPatch], None],
    fault: str,
    letter: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    plant(monkeypatch)
    seeds = range(1, 9)  # in 0 a hook passes an event over before a trigger does
    seen = next((each for seed in seeds if (each := run_events(seed, fault)).letter), None)
    assert seen is not None
    assert seen.letter == letter, seen.text
