"""Deliveries: each event once in the ledger, tried by the schedule, ended by what receivers say."""

from __future__ import annotations

import random
import tracemalloc
from string import ascii_letters
from typing import Any

import msgspec
import pytest

from actors import limits
from actors.core.consensus.group import check_bounds
from actors.core.security.fetch_port import Outgoing
from actors.core.store.txn import Txn
from actors.core.trigger import (
    Sent,
    enqueue,
    redeliver,
    remove_hook,
    room_of,
    sends_for,
    sent,
    whole,
)
from actors.core.trigger.deliveries import PER_TXN, RETRIES_MS, webhook_id
from actors.core.trigger.outgoing import outgoing
from actors.core.webhook.body import fill_event, holes_problem, write_body
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.event import Event, EventDraft
from actors.model.hook import Delivery, HookRecord, Sending
from actors.model.level import Level
from actors.model.trigger import EventSource
from tests.unit.jobs.given import Given
from tests.unit.limits.reaching import refused

HOOK = keys.hook("h")
LAST = 1 << 30
GOOD, BAD, GONE = Sent(204, "", 5), Sent(500, "500 oops", 5), Sent(410, "410", 5)


class World(Given):
    """A hook `h` on everything."""

    def __init__(self) -> None:
        super().__init__()
        sends = Sending(url="https://example.com/")
        record = HookRecord(
            principal="p", created_ms=1, updated_ms=1, events=EventSource(("*",)), sends=sends
        )
        self.commit(Txn((), ((HOOK, encode(record)),)))

    def emit(self, type_: str = "a", subject: str = "s", **data: Any) -> Event:
        self.state.apply(Txn((), (), (EventDraft(type_, subject, data),), now_ms=self.now))
        return self.state.take_events()[-1]

    def enqueue(self, *events: Event) -> Txn | None:
        upto = (self.state.revision, LAST)
        return enqueue(self.state, "h", events, upto, now_ms=self.now)

    def put(self) -> str:
        event = self.emit()
        self.commit(self.enqueue(event))
        return keys.delivery("h", event.revision, event.k)

    def delivery(self, key: str) -> Delivery:
        entry = self.state.get(key)
        assert entry is not None
        delivery: Delivery = entry.record
        return delivery

    def hook(self) -> HookRecord:
        entry = self.state.get(HOOK)
        assert entry is not None
        record: HookRecord = entry.record
        return record

    def sent(self, key: str, result: Sent) -> list[str]:
        return self.commit(sent(self.state, key, result, now_ms=self.now))


@pytest.fixture
def world() -> World:
    return World()


def test_an_event_is_one_delivery_whoever_decides(world: World) -> None:
    event = world.emit()
    here, there = world.enqueue(event), world.enqueue(event)
    world.commit(here)
    assert world.conflicts(there)
    assert world.enqueue(event) is None
    assert world.state.count("delivery") == 1


def test_its_id_is_of_hook_and_event_alone(world: World) -> None:
    key = world.put()
    first = webhook_id(key)
    world.sent(key, BAD)
    world.commit(redeliver(world.state, key, now_ms=world.now))
    assert webhook_id(key) == first == f"msg_h_{world.delivery(key).event.id}"


@pytest.mark.parametrize(
    ("retry_after", "pause_s"),
    [
        ("120", 120),
        ("Fri, 15 Jan 2027 08:02:00 GMT", 120),  # two minutes ahead
        ("1", 5),  # the schedule's own pause is longer
        ("999999999", 36_000),
        ("Fri, 15 Jan 1927 08:00:00 GMT", 5),
        ("soon", 5),
        ("", 5),
    ],
)
def test_a_receiver_says_when_to_try_again(world: World, retry_after: str, pause_s: int) -> None:
    key = world.put()
    world.now = 1_800_000_000_000  # 2027-01-15T08:00:00Z
    world.sent(key, Sent(429, "429", 5, retry_after))
    assert world.delivery(key).due_ms == world.now + pause_s * 1_000


def test_the_schedule_ends_after_its_last_try_and_says_so(world: World) -> None:
    key = world.put()
    for n, delay_ms in enumerate(RETRIES_MS, 1):
        assert world.sent(key, BAD) == []
        record = world.delivery(key)
        assert (record.state, record.attempts, record.due_ms) == (
            "pending",
            n,
            world.now + delay_ms,
        )
        world.now = record.due_ms
    assert world.sent(key, BAD) == ["jobd:hook:failed"]
    assert world.delivery(key).state == "failed"
    assert world.delivery(key).detail == "500 oops"
    assert sent(world.state, key, GOOD, now_ms=world.now) is None


def test_what_is_delivered_is_delivered(world: World) -> None:
    key = world.put()
    here = sent(world.state, key, GOOD, now_ms=world.now)
    there = sent(world.state, key, BAD, now_ms=world.now)
    world.commit(here)
    assert world.conflicts(there)
    assert (world.delivery(key).state, world.delivery(key).status) == ("delivered", 204)


def test_gone_disables_the_hook(world: World) -> None:
    key, other = world.put(), world.put()
    assert world.sent(key, GONE) == ["jobd:hook:disabled"]
    assert "410" in world.hook().disabled
    assert world.sent(other, GONE) == []
    assert world.enqueue(world.emit()) is None


def test_a_redelivery_begins_the_schedule_anew(world: World) -> None:
    key = world.put()
    world.sent(key, GOOD)
    world.now += 5
    world.commit(redeliver(world.state, key, now_ms=world.now))
    record = world.delivery(key)
    assert (record.state, record.tries, record.attempts, record.due_ms) == (
        "pending", 0, 1, world.now,
    )  # fmt: skip
    assert redeliver(world.state, keys.delivery("h", 9, 9), now_ms=1) is None


def test_there_is_room_for_so_many_and_the_place_waits(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "HOOK_PENDING", 3)
    events = [world.emit() for _ in range(5)]
    world.commit(world.enqueue(*events))
    assert world.hook().after == events[2].place
    assert room_of(world.state, "h") == 0
    assert world.enqueue(*events) is None
    world.sent(keys.delivery("h", *events[0].place), GOOD)
    world.commit(world.enqueue(*events))
    assert world.hook().after == events[3].place


def test_events_that_wait_for_room_need_not_wait_for_the_schedule(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After an outage of hours, the next try of what failed would be hours away."""
    monkeypatch.setattr(limits, "HOOK_PENDING", 3)
    owed = [world.put() for _ in range(3)]
    back = world.now + 9 * 3_600_000

    def next_due() -> tuple[int, str]:
        return min((world.delivery(key).due_ms, key) for key in owed)

    while next_due()[0] < back:
        world.now, key = next_due()
        world.sent(key, BAD)
    assert next_due()[0] <= back + 300_000
    assert sum(world.delivery(key).attempts for key in owed) < 9 * 12 + 3 * len(RETRIES_MS)
    assert max(world.delivery(key).tries for key in owed) < len(RETRIES_MS)  # nothing given up


@pytest.mark.limits("HOOK_DELIVERIES_KEPT")
def test_the_ledger_keeps_so_many_that_have_ended(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "HOOK_DELIVERIES_KEPT", 2)
    keys_ = [world.put() for _ in range(4)]
    for key in keys_:
        world.sent(key, GOOD)
    newest = world.put()
    assert [key for key, _ in world.state.scan("delivery/")] == [*keys_[2:], newest]


def test_a_transaction_of_the_largest_fits(world: World) -> None:
    text = "x" * (limits.HOOK_EVENT_BYTES - 100)
    events = [world.emit(x=text) for _ in range(PER_TXN + 1)]
    world.commit(world.enqueue(*events))
    assert world.state.count("delivery") == PER_TXN
    world.commit(world.enqueue(*events))


def large(seed: int) -> str:
    """Return text that hardly shrinks, near the bound of an event."""
    letters = (ascii_letters * 5)[:256].encode()
    return random.Random(seed).randbytes(limits.CONTENT_BYTES - 100).translate(letters).decode()


def raise_level(world: World) -> None:
    world.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))


@pytest.mark.slow
def test_large_data_is_kept_and_sent_whole(world: World) -> None:
    raise_level(world)
    events = [world.emit(x=large(seed)) for seed in range(3)]
    for number in (1, 2, 3):  # each needs a transaction for itself
        txn = world.enqueue(*events)
        assert txn is not None
        check_bounds(txn)
        world.commit(txn)
        assert world.state.count("delivery") == number
    assert world.enqueue(*events) is None
    for event in events:
        key = keys.delivery("h", *event.place)
        assert whole(world.state, key, world.delivery(key)).event == event


@pytest.mark.slow
def test_large_data_goes_with_its_delivery(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    raise_level(world)
    monkeypatch.setattr(limits, "HOOK_DELIVERIES_KEPT", 20)
    for seed in range(4):
        event = world.emit(x=large(seed))
        world.commit(world.enqueue(event))
        world.sent(keys.delivery("h", *event.place), GOOD)
    world.put()
    chunks = world.state.count("payload")
    assert 0 < chunks < 20
    change = remove_hook(world.state, "h")
    world.commit(Txn(change.checks, change.ops))
    assert world.state.count("delivery") == world.state.count("payload") == 0


@pytest.mark.slow
def test_a_hook_with_the_largest_data_is_deleted_at_once(world: World) -> None:
    raise_level(world)
    event = world.emit(x=large(1))
    while room_of(world.state, "h"):
        world.commit(world.enqueue(event))
        event = world.emit(x=event.data["x"])
    for key, _ in list(world.state.scan("delivery/")):
        world.sent(key, GOOD)
    while room_of(world.state, "h"):
        world.commit(world.enqueue(event))
        event = world.emit(x=event.data["x"])
    change = remove_hook(world.state, "h")
    check_bounds(Txn(change.checks, change.ops))


def test_a_hook_is_not_told_of_itself(world: World) -> None:
    assert not sends_for("h", world.hook(), world.emit("jobd:hook:failed", HOOK))
    assert sends_for("h", world.hook(), world.emit("jobd:hook:failed", keys.hook("other")))


def test_deleted_with_all_that_it_owes(world: World) -> None:
    world.put()
    change = remove_hook(world.state, "h")
    world.commit(Txn(change.checks, change.ops))
    assert world.state.count("delivery") == world.state.count("hook") == 0


# -- bodies

EVENT = Event(7, 2, 1_700_000_000_123, "order:made", "orders/7", {"n": 12, "x": {"y": [1]}}, "t")


def test_a_cloud_event_has_the_attributes_of_the_specification() -> None:
    written = write_body(Sending(url="u"), EVENT, source="jobd://c", is_cut=False)
    assert written.content_type.startswith("application/cloudevents+json")
    assert written.body == (
        b'{"specversion":"1.0","id":"7-2","source":"jobd://c","type":"order:made",'
        b'"time":"2023-11-14T22:13:20.123Z","datacontenttype":"application/json",'
        b'"data":{"n":12,"x":{"y":[1]}},"subject":"orders/7","traceparent":"t"}'
    )


def test_slack_gets_one_line_without_markup_of_others() -> None:
    event = Event(1, 0, 0, "jobd:job:failed", "job/1", {"name": "a<b>", "reason": "exit", "x": ""})
    written = write_body(Sending(url="u", format="slack"), event, source="", is_cut=False)
    assert written.body == (b'{"text":"`jobd:job:failed` *a&lt;b&gt;* job/1 (reason: exit)"}')


def test_nobody_is_called_by_what_an_event_says() -> None:
    data = {"name": "<!here>", "why": "a\nb @channel a@b.example"}
    event = Event(1, 0, 0, "x:<!channel>", "<@U1>", data)
    written = write_body(Sending(url="u", format="slack"), event, source="", is_cut=False)
    assert msgspec.json.decode(written.body) == {
        "text": "`x:&lt;!channel&gt;` *&lt;!here&gt;* &lt;@U1&gt;"
        " (why: a b @\u200bchannel a@b.example)"
    }


@pytest.mark.parametrize("large", ["@all <b>\n" * 100_000, [{"id": n} for n in range(90_000)]])
def test_slack_gets_the_beginning_of_a_large_value(large: Any) -> None:
    event = Event(1, 0, 0, "order:made", "", {"items": large})
    tracemalloc.start()
    written = write_body(Sending(url="u", format="slack"), event, source="", is_cut=False)
    used = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    text = msgspec.json.decode(written.body)["text"]
    assert (len(text), text[-1]) == (3_000, "…")
    assert used < 300_000, "nothing is made of what is not sent"


def test_a_template_is_data_and_filled_once() -> None:
    event = Event(1, 0, 0, "t", "", {"a": "${event.type}", "n": 5, "l": [{"b": True}]})
    template = {
        "text": "n=${event.data.n} a=${event.data.a} none=${event.data.none}",
        "n": "${event.data.n}",
        "deep": ["${event.data.l.0.b}", "${event.data.none}", 1, None],
    }
    assert fill_event(template, event) == {
        "text": "n=5 a=${event.type} none=",
        "n": 5,
        "deep": [True, None, 1, None],
    }


def sent_to(value: str) -> Outgoing:
    sending = Sending(url="", url_secret="slack", secret_headers={"X": "key"})
    delivery = Delivery(event=EVENT, state="pending", created_ms=1, due_ms=1)
    secrets = {"slack": value, "key": "hush"}
    return outgoing(
        keys.delivery("h", 7, 2),
        sending,
        delivery,
        open_secret=secrets.__getitem__,
        source="",
        now_s=1,
    )


@pytest.mark.limits(HOOK_BODY_BYTES=1000)
def test_a_template_that_repeats_a_large_event_is_not_sent() -> None:
    def send(times: int) -> None:
        sending = Sending(
            url="https://example.com/", format="template", body=["${event.data}"] * times
        )
        outgoing(keys.delivery("h", 1, 0), sending, delivery, open_secret=str, source="", now_s=1)

    event = Event(1, 0, 0, "order:made", "", {"items": "x" * 900})
    delivery = Delivery(event=event, state="pending", created_ms=1, due_ms=1)
    assert "less of the event" in refused("HOOK_BODY_BYTES", lambda: send(2)).message
    send(1)


def test_a_url_that_is_a_secret_is_told_to_nobody_else() -> None:
    told = sent_to("https://hooks.example.com/services/T0/B0\n")
    assert told.url == "https://hooks.example.com/services/T0/B0"
    assert told.secrets == ("hush", told.url, "services/T0/B0")
    with pytest.raises(InvalidInput) as caught:
        sent_to("ftp://example.com/services/T0/B0")
    assert str(caught.value) == "the secret slack does not contain a usable URL"


@pytest.mark.parametrize(
    "bad", ["${event}", "${env.HOME}", "${event.datum}", "${event.type", "${}"]
)
def test_a_hole_that_is_none_is_found_when_it_is_put(bad: str) -> None:
    assert holes_problem({"a": ["x " + bad]})
    assert not holes_problem({"a": "$5 ${event.data.x}"})


def test_a_body_has_so_many_holes() -> None:
    """Else 16 KiB of them make 20 MB of each event."""
    assert not holes_problem(["${event.data}" * 10] * 10)
    assert (
        holes_problem(["${event.data}" * 10] * 11)
        == "the body has 110 templates; the limit is 100 (HOOK_HOLES)"
    )


def test_a_text_body_is_sent_without_quotes() -> None:
    sending = Sending(
        url="", format="template", body="${event.type}\nü", headers={"Content-Type": "text/plain"}
    )
    assert (
        write_body(sending, Event(1, 0, 1, "a", ""), source="", is_cut=False).body
        == "a\nü".encode()
    )


def test_a_delivery_of_0_3_0_opens_without_a_claim() -> None:
    old = msgspec.msgpack.encode([EVENT, "pending", 1, 2, 0, 0, 0, "", 0, 0, False])
    opened = msgspec.msgpack.decode(old, type=Delivery)
    assert opened == Delivery(event=EVENT, state="pending", created_ms=1, due_ms=2)
