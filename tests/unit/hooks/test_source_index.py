"""The index of sources finds every match, and few others."""

from __future__ import annotations

import random

from actors.core.trigger.source_index import SourceIndex
from actors.model.event import Event, is_where, matches
from actors.model.trigger import EventSource

_VALUES = (1, 1.0, True, 0, False, "1", "", [1, "1"])


def test_it_finds_every_source_that_matches() -> None:
    rng, index, sources = random.Random(1), SourceIndex[int](), {}
    for number in range(200):
        where = tuple(
            (path, rng.choice(_VALUES)) for path in rng.sample(("a", "$.a", "b.0"), number % 3)
        )
        sources[number] = EventSource(rng.choice((("x",), ("*", "x"), ("y",))), where)
        index.add(sources[number], number)
    for number in rng.sample(sorted(sources), 80):
        index.discard(sources.pop(number), number)
    for _ in range(100):
        data = {"a": rng.choice((*_VALUES, None, {})), "b": [rng.choice(_VALUES)]}
        event = Event(1, 0, 0, rng.choice("xy"), "s", data)
        of_type = [n for n, each in sources.items() if matches(event, each.types, None)]
        wanted = [n for n in of_type if is_where(data, sources[n].where)]
        assert [n for n in sorted(index.find(event)) if is_where(data, sources[n].where)] == wanted


def test_an_event_finds_only_the_step_of_its_own_order() -> None:
    index = SourceIndex[int]()
    for order in range(1_000):
        index.add(EventSource(("paid",), (("shop", "a"), ("order", order))), order)
    assert index.find(Event(1, 0, 0, "paid", "s", {"shop": "a", "order": 7})) == [7]
