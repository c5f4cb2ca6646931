"""A hook that sends to a webhook of its own cluster: the chain goes on behind it, and ends."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core.job import within
from actors.core.store.txn import Txn
from actors.core.trigger import enqueue, receive, sends_for
from actors.core.trigger.deliveries import webhook_id
from actors.core.trigger.start import Refused
from actors.core.webhook.payload import Payload, payload_of
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.event import Event
from actors.model.hook import HookRecord, Sending
from actors.model.ids import make_id
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord, WebhookSource
from tests.unit.jobs.given import Given


class World(Given):
    """A hook `h_1.x` on jobs, and a webhook `w` that starts one."""

    def __init__(self) -> None:
        super().__init__()
        hook = HookRecord(
            principal="p",
            created_ms=0,
            updated_ms=0,
            events=EventSource(("jobd:job:submitted",)),
            sends=Sending(url="https://example.com/webhooks/w"),
        )
        trigger = TriggerRecord(
            principal="p",
            created_ms=0,
            updated_ms=0,
            webhook=WebhookSource("w", "none"),
            target=Target("job", "w"),
        )
        spec = JobSpec(name="w", type="command", argv=("true",))
        puts = {keys.hook("h_1.x"): hook, keys.trigger("w"): trigger, keys.template("w"): spec}
        self.commit(Txn((), tuple((key, encode(record)) for key, record in puts.items())))

    def send(self, event: Event) -> str:
        """Put the delivery of an event; return the id that it is sent with."""
        entry = self.state.get(keys.hook("h_1.x"))
        assert entry is not None
        assert sends_for("h_1.x", entry.record, event)
        self.commit(enqueue(self.state, "h_1.x", [event], event.place, now_ms=self.now))
        return webhook_id(keys.delivery("h_1.x", event.revision, event.k))

    def receive(self, delivery: str, sender: Cause | None = None) -> Txn | Refused:
        self.minted += 1
        return receive(
            self.state,
            "w",
            Payload({}, None),
            delivery=delivery,
            new_id=make_id(self.now, self.minted),
            now_ms=self.now,
            trace="",
            sender=sender,
        )


def test_a_hook_that_starts_what_it_tells_of_ends() -> None:
    world, received = World(), "from outside"
    for _ in range(1 + limits.CAUSE_REPEATS):
        made = world.receive(received)
        assert isinstance(made, Txn)
        world.state.take_events()
        world.state.apply(made)
        received = world.send(world.state.take_events()[0])
    refused = world.receive(received)
    assert isinstance(refused, Refused)
    assert refused.reason == "loop"


@pytest.mark.limits("WEBHOOK_HEADER_BYTES")
def test_a_header_that_is_too_long_leaves_the_others() -> None:
    """Proxies add some, and `x-forwarded-client-cert` comes before `x-github-event`."""
    headers = {
        "X-Forwarded-Client-Cert": "x" * limits.WEBHOOK_HEADER_BYTES,
        "X-GitHub-Event": "push",
    }
    assert payload_of(headers, b"").headers == {"x-github-event": "push"}


def test_a_header_that_proves_something_is_not_given_on() -> None:
    credentials = (
        "X-Api-Key", "X-ApiKey", "X-Auth-Key", "X-Auth", "X-Password", "X-Passwd", "X-Access-Key",
        "X-Hub-Signature-256", "X-Gitlab-Token", "X-Client-Secret", "X-Session-Id", "X-JWT",
    )  # fmt: skip
    others = ("X-Event-Key", "X-Idempotency-Key", "X-Author", "X-Request-Id", "X-Passenger")
    given = payload_of(dict.fromkeys((*credentials, *others), "v"), b"").headers
    assert sorted(given) == sorted(name.lower() for name in others)


def test_its_id_has_no_dot_which_would_divide_what_is_signed() -> None:
    """Standard Webhooks signs `id.timestamp.body`, and receivers refuse such an id, ours too."""
    assert webhook_id(keys.delivery("a.b", 7, 1)) == "msg_a~b_7-1"


def test_an_id_that_only_looks_like_one_of_ours_begins_a_chain() -> None:
    world = World()
    for received in ("msg_h_1~x_7-0", "msg_none_1-0", "msg_h_1~x", "msg__-"):
        assert isinstance(world.receive(received), Txn)


def test_a_job_that_calls_the_webhook_that_starts_it_ends() -> None:
    world, sender = World(), None
    for _ in range(1 + limits.CAUSE_REPEATS):
        made = world.receive("from outside", sender)
        assert isinstance(made, Txn)
        world.state.apply(made)
        *_, (key, _) = world.state.scan("job/")
        sender = within(world.state, keys.last(key))
    refused = world.receive("from outside", sender)
    assert isinstance(refused, Refused)
    assert refused.reason == "loop"
