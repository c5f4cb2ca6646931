"""What a trigger starts by hand or for an event, and when a failed delivery is given up."""

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.trigger import by_hand, deliveries, firing
from actors.core.trigger.definition import cancel_unstarted, remove_own_secret
from actors.core.trigger.deliveries import RETRIES_MS, Sent
from actors.core.trigger.firing import SearchResult
from actors.core.trigger.start import Refused, shortage, start, unchanged
from actors.errors import Busy, Conflict, NotFound
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import SCHEMA
from actors.model.event import Event
from actors.model.hook import ALERT_NEWS, Alert, Delivery, HookRecord
from actors.model.ids import make_id
from actors.model.level import Level
from actors.model.run_changes import RunChanges
from actors.model.secret import Secret
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import EventSource, ServerJob, ServeSource, TriggerRecord
from tests.unit.jobs.scene import NOW, Scene, job, running
from tests.unit.tables import Fails, Says, cases, outcome, stored, written

NEW, NEXT = make_id(NOW, 1), make_id(NOW, 2)
TARGET, PAID = Target("job", "x"), EventSource(("order:paid",))
SAVED = TriggerRecord(principal="owner", created_ms=0, updated_ms=0, target=TARGET)
ON_EVENTS = replace(SAVED, events=PAID, after=(5, 0), last="earlier")
TEMPLATE = JobSpec(name="x", type="command")
ONCE = replace(TEMPLATE, idempotency_key="k")
NEEDS_N = replace(
    TEMPLATE,
    input_schema={
        "required": ["n"],
        "properties": {"n": {"type": "integer"}, "key": {"type": "integer"}},
    },
)


def having(trigger=SAVED, template=TEMPLATE):
    return stored({keys.LEVEL: Level(SCHEMA), "trigger/x": trigger, "template/x": template})


def request(new_id=NEW, given_input=None):
    return {
        "new_id": new_id,
        "now_ms": NOW,
        "given_input": given_input,
        "override": unchanged,
        "cause": None,
        "trace": "",
    }


def result(decided):
    return (
        f"{decided.reason}: {decided.detail}"
        if isinstance(decided, Refused)
        else "started"
        if hasattr(decided, "ops")
        else decided
    )


@cases(
    {
        "a saved job": (SAVED, TEMPLATE, "started"),
        "a paused saved job": (replace(SAVED, paused=True), TEMPLATE, Fails(Conflict, "paused")),
        "a paused trigger for events": (replace(ON_EVENTS, paused=True), TEMPLATE, "started"),
        "a server": (replace(SAVED, serve=ServeSource()), TEMPLATE, Fails(Conflict, "a request")),
        "a trigger that only emits": (
            replace(SAVED, target=None),
            TEMPLATE,
            Fails(Conflict, "no job"),
        ),
        "an input that the schema requires": (SAVED, NEEDS_N, Says("input: ")),
    }
)
def test_a_start_by_hand(trigger, template, expected):
    assert (
        result(
            outcome(
                by_hand.fire_trigger, having(trigger, template), "x", principal="t", **request()
            )
        )
        == expected
    )


@cases(
    {
        "its own mistake is quoted": (SAVED, {"n": "one"}, {}, Says("'one'")),
        "a mistake in the saved input is not": (
            SAVED,
            {"n": 1},
            {"key": "hunter2"},
            Says("together with the saved input"),
        ),
        "a trigger for events": (ON_EVENTS, {"n": 1}, {}, Fails(NotFound)),
        "a saved pipeline": (
            replace(SAVED, target=Target("pipeline", "x")),
            {"n": 1},
            {},
            Fails(NotFound),
        ),
    }
)
def test_a_narrow_token_learns_nothing_of_a_saved_job(trigger, own, saved, expected):
    fired = outcome(
        by_hand.fire_for_narrow_token,
        having(trigger, NEEDS_N),
        "x",
        principal="t",
        own_input=own,
        **request(given_input=saved | own),
    )
    assert result(fired) == expected


def started(state, new_id=NEW, kind="request", **more):
    return outcome(
        start,
        state,
        TARGET,
        new_id=new_id,
        cause=Cause(kind, "x", more.pop("depth", 0)),
        now_ms=NOW,
        principal="t",
        **more,
    )


@cases(
    {
        "a person": ("", NEW),
        "the same token": ("a", NEW),
        "another narrow token": ("b", "another job"),
    }
)
def test_who_learns_which_job_has_used_a_key(caller, named):
    state = having(template=ONCE)
    written(state, started(state, caller="a"))
    assert result(started(state, NEXT, caller=caller)) == Says(f"used by {named}")


@pytest.mark.limits(TRIGGERED_IDEMPOTENCY_KEYS=0)
@cases({"with a key": (ONCE, Fails(Busy, "keys in use")), "without one": (TEMPLATE, "started")})
def test_a_start_waits_for_room_for_its_key(template, expected):
    state = having(template=template)
    assert result(started(state, depth=limits.CAUSE_DEPTH)) == expected
    assert bool(shortage(state, TARGET)) == (template is ONCE)


@cases(
    {
        "a schedule": ("schedule", None, RunChanges()),
        "a schedule with an input": (
            "schedule",
            {"n": 1},
            RunChanges(whole_input=True),
        ),
        "an event": ("event", None, None),
    }
)
def test_only_a_scheduled_job_gets_a_record_of_changes(kind, given_input, expected):
    state = having()
    assert (
        written(state, started(state, kind=kind, given_input=given_input))[keys.spec(NEW)].changes
        == expected
    )


def paid(revision):
    return Event(revision, 0, NOW, "order:paid", "s")


@cases(
    {
        "a new event": (ON_EVENTS, [paid(6)], (1, (9, 0), NEW)),
        "an event at its position": (ON_EVENTS, [paid(5)], None),
        "a deleted trigger": (None, [paid(6)], None),
        "a trigger without a target": (replace(ON_EVENTS, target=None), [paid(6)], None),
        "a paused trigger skips": (
            replace(ON_EVENTS, paused=True),
            [paid(6)],
            (0, (9, 0), "earlier"),
        ),
        "a date that is unknown": (
            replace(ON_EVENTS, events=replace(PAID, inherit_date=True)),
            [replace(paid(6), cause=Cause("job", NEXT))],
            (0, (9, 0), "earlier"),
        ),
        "two jobs with one key go apart": (ON_EVENTS, [paid(6), paid(7)], (1, (6, 0), NEW)),
    }
)
def test_what_events_start(trigger, events, expected):
    state, ids = having(trigger, ONCE), iter((NEW, NEXT))
    txn = firing.fire(
        state, "trigger/x", SearchResult(events, (9, 0)), new_id=lambda: next(ids), now_ms=NOW
    )
    moved = written(state, txn).get("trigger/x")
    assert (moved and (moved.fires, moved.after, moved.last)) == expected
    assert not (moved and moved.fires) or ("template/x", 1) in txn.checks


SERVER = {"server": ServerJob(ServeSource(), 1)}


@cases(
    {
        "a queued job": (ServeSource(), job("j", **SERVER), True),
        "a running one finishes its responses": (ServeSource(), running("j", **SERVER), False),
        "a job from before it was a server": (ServeSource(), job("j"), False),
        "a deleted job": (ServeSource(), {}, False),
        "a trigger that is no server": (None, job("j", **SERVER), False),
    }
)
def test_which_job_is_cancelled_with_its_server(source, last, is_cancelled):
    state = Scene({"trigger/x": replace(SAVED, serve=source, last="j")}, last).state
    assert bool(cancel_unstarted(state, "x", NOW)) is is_cancelled


HOOK = HookRecord(principal="t", created_ms=0, updated_ms=0, events=PAID)
ALERT = replace(HOOK, alert=Alert(to=("alert-h",)))
SECRET = Secret(1, b"", b"", 0)


@cases(
    {
        "its own": (ALERT, SECRET, True),
        "one that is gone": (ALERT, None, False),
        "a secret that it doesn't use": (replace(HOOK, alert=Alert(to=("shared",))), SECRET, False),
        "a hook that is no alert": (HOOK, SECRET, False),
    }
)
def test_which_secret_is_deleted_with_an_alert(hook, secret, is_deleted):
    assert (
        bool(remove_own_secret(stored({"hook/h": hook, "secret/alert-h": secret}), "h").ops)
        is is_deleted
    )


NEWS = Delivery(
    event=Event(1, 0, 0, ALERT_NEWS, "alert-h"),
    state="pending",
    created_ms=0,
    due_ms=0,
    tries=len(RETRIES_MS),
)
REFUSED = Sent(500, "down", 1)


@cases(
    {
        "news that has reached nobody": (ALERT, NEWS, REFUSED, "pending"),
        "news that has reached somebody": (
            ALERT,
            NEWS,
            REFUSED._replace(reached=("ann",)),
            "failed",
        ),
        "news that may have": (ALERT, replace(NEWS, is_unconfirmed=True), REFUSED, "failed"),
        "news for a former recipient": (
            replace(HOOK, alert=Alert(to=("other",))),
            NEWS,
            REFUSED,
            "failed",
        ),
        "a test": (ALERT, replace(NEWS, event=replace(NEWS.event, type="test")), REFUSED, "failed"),
        "a hook that is no alert": (HOOK, NEWS, REFUSED, "failed"),
        "a deleted hook": (None, NEWS, Sent(410, "", 1), "failed"),
        "a redirect is no success": (HOOK, NEWS, Sent(300, "", 1), "failed"),
        "a success counts in any case": (
            HOOK,
            NEWS,
            Sent(200, "", 1, is_counted=False),
            "delivered",
        ),
        "a failure that doesn't count": (HOOK, NEWS, REFUSED._replace(is_counted=False), None),
    }
)
def test_a_delivery_after_its_last_retry(hook, delivery, sent, state):
    key = keys.delivery("h", 1, 0)
    view = stored({"hook/h": hook, key: delivery})
    after = written(view, deliveries.sent(view, key, sent, now_ms=NOW)).get(key)
    assert (after and after.state) == state
