"""A changed filter applies from its saving, and the events before it keep the earlier filter."""

from __future__ import annotations

import json
from typing import Any

import msgspec
import pytest

from actors.core.define.define import define
from actors.core.define.request import DefineRequest
from actors.core.spec.hook import parse_hook
from actors.core.spec.trigger_document import parse_trigger_or_job
from actors.core.store.txn import Txn
from actors.core.trigger import fires_for, mark, sends_for
from actors.core.trigger.watching import Watching
from actors.model import keys
from actors.model.codec import SCHEMA, decode, encode
from actors.model.event import Event, EventDraft
from actors.model.level import Level
from tests.unit.jobs.given import Given

JOB = {"name": "t", "type": "command", "cmd": "true"}
KINDS = ("trigger", "starting hook", "sending hook")


class World(Given):
    """One definition `t` that waits for orders."""

    def __init__(self, kind: str) -> None:
        super().__init__()
        self.kind, self.key = kind, keys.trigger("t") if kind == "trigger" else keys.hook("t")
        self.orders: list[Event] = []
        self.warnings: list[str] = []
        self.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))

    @property
    def stored(self) -> Any:
        return self.state.get(self.key).record

    def save(self, country: Any, type_: str = "order:made", **more: Any) -> Txn:
        source = {"type": type_, "filter": {"country": country, **more}}
        if self.kind == "trigger":
            text = json.dumps(JOB | {"trigger": {"event": source}}).encode()
            return self.put(parse_trigger_or_job(text, "t", self.now))
        sends = {"webhook": {"url": "https://example.com"}}
        return self.put_hook({"on": source} | (sends if "sending" in self.kind else {"job": JOB}))

    def put_hook(self, spec: dict[str, Any]) -> Txn:
        return self.put(parse_hook(json.dumps(spec).encode(), now_ms=self.now, name="t"))

    def put(self, spec: Any) -> Txn:
        defined = define(self.state, DefineRequest("t", spec, "me"), self.now)
        self.commit(defined.txn)
        self.warnings += [warning.notice.text for warning in defined.warnings]
        return defined.txn

    def order(self, country: Any, type_: str = "order:made") -> None:
        self.state.take_events()
        self.state.apply(Txn((), (), (EventDraft(type_, "s", {"country": country}),)))
        self.orders += self.state.take_events()

    def examine(self) -> None:
        self.commit(mark(self.state, self.key, (self.state.revision, 0), self.now))

    def wants(self, key: str, record: Any, event: Event) -> bool:
        is_sent = "sending" in self.kind
        return sends_for("t", record, event) if is_sent else fires_for(record, event)

    def wanted(self) -> list[int]:
        """Return the numbers of the orders that a search from the stored position finds."""
        watching = Watching(self.wants, {self.key: self.stored})
        watching.look(watching.head, self.orders, (self.state.revision, 0))
        return [self.orders.index(event) for event in watching.matched.get(self.key, [])]


# A capital saves that filter, a small letter is an order from there, and a dot examines all events.
STORIES = {
    "an earlier order isn't revived": ("AbBb", [1], 0),
    "an earlier order isn't lost": ("AaBa", [0], 0),
    "the same filter is no edit": ("AaAaBab", [0, 1, 3], 0),
    "saving again keeps the earlier filter": ("AabBBab", [0, 3], 0),
    "an edit after the examination": ("AB.abCbc", [1, 3], 0),
    "an edit before it replaces the previous edit": ("AacBabcCbc", [0, 4, 6], 1),
}


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("story", "wanted", "warnings"), STORIES.values(), ids=STORIES)
def test_an_event_has_the_filter_of_its_time(
    kind: str, story: str, wanted: list[int], warnings: int
) -> None:
    world = World(kind)
    for letter in story:
        if letter == ".":
            world.examine()
        elif letter.isupper():
            world.save(letter.lower())
        else:
            world.order(letter)
    assert (world.wanted(), len(world.warnings)) == (wanted, warnings)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    ("old", "new", "wanted"),
    [
        pytest.param(("a", "order:made"), ("a", "refund:made"), [0, 3], id="type"),
        pytest.param((1, "order:made"), (True, "order:made"), [0, 3], id="1 and true"),
        pytest.param((["a", "b"], "order:made"), ("a", "order:made"), [0, 1, 2, 3], id="both"),
    ],
)
def test_what_counts_as_an_edit(kind: str, old: Any, new: Any, wanted: list[int]) -> None:
    world = World(kind)
    for country, type_ in old, new:
        world.save(country, type_)
        for ordered, ordered_type in old, new:
            world.order(ordered[0] if isinstance(ordered, list) else ordered, ordered_type)
    assert world.wanted() == wanted


@pytest.mark.parametrize("kind", KINDS)
def test_only_an_edit_emits_an_event(kind: str) -> None:
    world = World(kind)
    assert not world.save(["a", "b"]).events
    assert not world.save(["a", "b"]).events
    (event,) = world.save("b").events
    assert (event.type, event.data) == (
        f"jobd:{keys.kind(world.key)}:filter_changed",
        {"name": "t"},
    )
    world.examine()


@pytest.mark.parametrize("kind", KINDS)
def test_a_record_of_an_earlier_release_can_be_edited(kind: str) -> None:
    world = World(kind)
    world.save("a")
    *released_fields, _earlier = msgspec.structs.astuple(world.stored)
    released = b"\x01" + msgspec.msgpack.encode(released_fields)
    assert decode(keys.kind(world.key), released) == world.stored
    world.commit(Txn((), ((world.key, released),)))
    world.order("a")
    world.order("b")
    world.save("b")
    assert (world.wanted(), world.warnings) == ([0], [])


def test_two_filters_that_exceed_a_record_get_a_warning() -> None:
    world = World("trigger")
    large = {f"field{number}": ["x" * 500] * 16 for number in range(4)}
    world.save("a", **large)
    world.save("b", **large)
    (warning,) = world.warnings
    assert "too large" in warning


def test_an_alert_that_becomes_a_webhook_begins_with_the_next_event() -> None:
    world = World("sending hook")
    world.put_hook({"alert": {"to": {"secret": "phone"}}})
    world.order("a")
    world.save("a")
    world.order("a")
    assert (world.wanted(), world.warnings) == ([1], [])


def test_a_page_that_was_selected_before_an_edit_passes_no_event_of_the_new_type() -> None:
    world = World("trigger")
    world.save("a")
    watching = Watching(world.wants, {world.key: world.stored})
    watching.pass_by((100, 0))
    asked, types = watching.behind(), watching.types([world.key])
    world.save("a", "refund:made")
    watching.put(world.key, world.stored)
    watching.catch_up(asked, types, [], (100, 0))
    assert watching.behind() == asked
    assert not watching.has_passed_edit(world.key)
    watching.catch_up(asked, watching.types([world.key]), [], (100, 0))
    assert watching.has_passed_edit(world.key)
