"""What counts as a problem, when an alert hears of it, and how long it needs your attention."""

from datetime import UTC, datetime

import msgspec
from msgspec.structs import astuple, replace

from actors import limits
from actors.core.alert.announce import announce
from actors.core.alert.news import (
    failures_for,
    may_have_news,
    news_for,
    owes_recovery,
    skipped_news,
)
from actors.core.attention.failures import PastFailures
from actors.core.attention.standing import (
    last_failure,
    rejected_request,
    standing_items,
)
from actors.core.health.assess import assess
from actors.core.health.delays import delay_of
from actors.core.health.failed_days import failed_days
from actors.core.health.losses import LOSSES
from actors.core.health.origin import Origin
from actors.core.health.skipped_days import backfill_advice, skipped_days
from actors.core.health.work_index import SubjectWork
from actors.core.schedule.moment import fire_name
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.app import AppCall
from actors.model.cause import Cause
from actors.model.codec import decode
from actors.model.event import Event
from actors.model.health import (
    Announced,
    FailedEvent,
    FailedEvents,
    HealthFinding,
    HealthRecord,
    SeenJobs,
    SeparateFailure,
    SkippedDays,
)
from actors.model.hook import Alert, Delivery, HookRecord, Sending
from actors.model.ids import make_id
from actors.model.level import FLOOR, Level
from actors.model.node import NodeProfile
from actors.model.recurrence import Recurrence
from actors.model.resources import Resources
from actors.model.run import Run
from actors.model.schedule import Fire, Schedule
from actors.model.session import Session
from actors.model.spec import Placement, Trigger
from actors.model.target import Target
from actors.model.topic import Batch
from actors.model.trigger import EventSource, TriggerRecord, WebhookSource
from actors.model.usual_node import UsualNode
from tests.unit.jobs.scene import GPU, KEY, NOW, Scene, function, job, node, running
from tests.unit.tables import Says, cases, store, written

MINUTE = 60_000
SCHEDULE = keys.schedule("backup")
TRIGGER = keys.trigger("backup")
APP = keys.app("shop")
ON_A = UsualNode(node="a", name="a", is_settled=True)
HELD = replace(ON_A, was_alone=True, holds_all=True, waits_for_worker=True)
SIGN = {"cwd": "/srv/www"}
PYTHON = function("f")
FIRED = {"cause": Cause("schedule", "backup@2027-01-15T03:00:00Z")}
STEP = {"cause": Cause("run", "r"), "run": "r", "step": "load"}
CHILD = {"cause": Cause("job", "parent")}
HELD_CHILD = CHILD | {"stays_with": SCHEDULE}
CALL = PYTHON | {"app_call": AppCall("shop", "mail")}
BATCH = {
    "cause": Cause("stream", "orders/0/0-0", via=(TRIGGER,)),
    "batch": Batch("orders", "backup", "p.0", 0, 1, 1),
}
NO_GPU = node("a", cards=())
ALONE = dict.fromkeys(node("b"))
FINDING = HealthFinding("unprocessed", NOW - MINUTE, "it has passed records", keys.job("earlier"))


def usual(record=ON_A, of=SCHEDULE, **changes):
    return {keys.usual_node(of): replace(record, **changes)}


def schedule(target=None, **fields):
    target = target or Target("job", "backup")
    daily = Recurrence(cron=("0 3 * * *",))
    record = Schedule(recurrence=daily, target=target, created_ms=0, principal="me", cursor_ms=0)
    return {SCHEDULE: record, keys.template("backup"): job("backup", **fields).spec}


def run(name="r", state="running", **fields):
    own = {"pipeline": "etl", "definition": "", "pipeline_revision": 0, "created_ms": 0}
    return {keys.run(name): Run(state=state, **{"since_ms": NOW} | own | fields)}


def cluster(*parts):
    """Return a scene with two nodes. A part can also be a list of operations."""
    scene = Scene(node("b"))
    for part in parts:
        if isinstance(part, list):
            scene.state.apply(Txn((), tuple(part)))
        else:
            scene.add(part)
    return scene


def asleep(*, worker=True, has_no_vote=False, wait_ms=60 * MINUTE):
    """Return the node `a`, which went away a minute ago."""
    profile = NodeProfile(
        2, Resources(4000), ("command", "python"), wait_ms=wait_ms, has_no_vote=has_no_vote
    )
    since = {keys.session("a"): Session("lost", 1, NOW - MINUTE, "a")}
    return node("a", profile=profile, worker=worker) | since


PATIENT = usual(waits_for_worker=True)
X = keys.job("x")


HOUR = 60 * MINUTE
DAY = 24 * HOUR
HOOK = keys.hook("backup")
EVENT = {"cause": Cause("event", "7-0", via=(TRIGGER,))}
BACKFILL = {"cause": Cause("backfill", "backup@2027-01-14T03:00:00Z")}


def day(number):
    """Return the scheduled time on a day of January. `NOW` is five hours after that of the 15th."""
    return round(datetime(2027, 1, number, 3, tzinfo=UTC).timestamp() * 1000)


def missed(number, reason="catchup", **fields):
    return replace(Fire(day(number), day(number), "missed", reason), **fields)


def fired(number, started="x", reason=""):
    return Fire(day(number), day(number), "fired", reason, started=started)


def daily(*recent, **fields):
    return {SCHEDULE: replace(schedule()[SCHEDULE], recent=recent, **fields)}


def trigger(**fields):
    return TriggerRecord(principal="me", **{"created_ms": 0, "updated_ms": 0} | fields)


def hook(created_ms=0, **fields):
    events = EventSource(types=("job.failed",))
    return HookRecord(principal="me", created_ms=created_ms, updated_ms=0, events=events, **fields)


def alert(created_ms=0, **settings):
    return hook(created_ms, alert=Alert(to=("CHAT", "MAIL"), **settings))


def delivery(state, last_ms, detail="", to="CHAT"):
    event = Event(7, 0, 0, "job.failed", to)
    times = {"created_ms": 0, "due_ms": 0, "last_ms": last_ms}
    return Delivery(event=event, state=state, detail=detail, **times)


def delivered(state, at_ms):
    return {keys.delivery("backup", 7, 0): delivery(state, at_ms)}


def failed(name="x", at_ms=NOW - 2000, **fields):
    return job(name, "failed", since_ms=at_ms, reason="exit", **fields)


def succeeded(name="y", at_ms=NOW - 1000, **fields):
    return job(name, "succeeded", since_ms=at_ms, **fields)


def called(placed, name="work"):
    """Give a job a name that differs from its id."""
    return placed._replace(job=replace(placed.job, name=name), spec=replace(placed.spec, name=name))


def seen(name):
    return {keys.SEEN_JOBS: SeenJobs((name,))}


def recorded(own_input="", work=X, at_ms=NOW - 2000, of=SCHEDULE):
    failure = SeparateFailure(HealthFinding("failed", at_ms, work=work), own_input, 1)
    return {keys.health(of): HealthRecord(separate=(failure,))}


FAILURE, SUCCESS = called(failed()), called(succeeded())
ONE = [("work", "failed", 1)]

FAILED_RUN = run(state="failed", since_ms=NOW - 2000)
OF_BACKUP, OF_RUN = [("backup", "failed", 1)], [("etl", "failed", 1)]
OF_EVENT = [("backup", "failed for event 7-0", 1)]
OF_SHOP = PYTHON | {"labels": {"jobd.app": "shop"}}
ITEM = PYTHON | {"labels": {"map": make_id(NOW, 1)}}


@cases({
    "a failure": ([FAILURE], ONE),
    "an old failure": ([failed(at_ms=NOW - DAY)], []),
    "namesakes share an item": ([FAILURE, called(failed("z"))], [("work", "failed", 2)]),
    "other names don't": ([FAILURE, failed("z")], [*ONE, ("z", "failed", 1)]),
    "an app's functions do": ([failed(**OF_SHOP), failed("z", **OF_SHOP)], [("shop", "failed", 2)]),
    "a step": ([failed(**STEP)], []),
    "a child": ([failed(parent="p")], []),
    "an item of a map": ([failed(**ITEM)], []),
    "a failure that you have watched": ([FAILURE, seen("x")], []),
    "unless it asks to notify": ([called(failed(notify=True)), seen("x")], ONE),
    "or leaves an event unprocessed": ([failed(**EVENT), seen("x")], OF_EVENT),
    "a regular run has its schedule's health": ([failed(**FIRED)], []),
    "a run by hand that the schedule forgot": ([failed(**FIRED), recorded()], OF_BACKUP),
    "a batch that gets further jobs": (
        [failed(cause=BATCH["cause"], batch=replace(BATCH["batch"], end=2))], []
    ),
    "the same work repairs it": ([FAILURE, SUCCESS], []),
    "even within a millisecond": ([FAILURE, called(succeeded(at_ms=NOW - 2000))], []),
    "but not beforehand": ([FAILURE, called(succeeded(at_ms=NOW - 3000))], ONE),
    "the latest success counts": ([FAILURE, SUCCESS, called(succeeded("z", NOW - 3000))], []),
    "other arguments don't": ([FAILURE, called(succeeded(argv=("b",)))], ONE),
    "nor other variables": ([FAILURE, called(succeeded(environment={"A": "1"}))], ONE),
    "nor another day": ([FAILURE, called(succeeded(environment={"JOBD_DATE": "1"}))], ONE),
    "fixed code does": ([FAILURE, called(succeeded(environment={"JOBD_CODE": "1"}))], []),
    "another job's child doesn't": ([FAILURE, called(succeeded(parent="p"))], ONE),
    "a retry does": ([FAILURE, succeeded(retry_of="x")], []),
    "a failed retry counts once": ([FAILURE, called(failed("z", retry_of="x"))], ONE),
    "a cancelled retry in between": (
        [FAILURE, job("z", "cancelled", retry_of="x"), succeeded(retry_of="z")], []
    ),
    "the same event with other code": (
        [called(failed(**EVENT)), succeeded(argv=("b",), **EVENT)], []
    ),
    "a run": ([FAILED_RUN], OF_RUN),
    "a watched run": ([FAILED_RUN, seen("r")], []),
    "a sub-pipeline": ([run(state="failed", of_run="o")], []),
    "the same inputs": ([FAILED_RUN, run("s", "succeeded")], []),
    "other inputs": ([FAILED_RUN, run("s", "succeeded", inputs={"day": 2})], OF_RUN),
    "a rerun": (
        [FAILED_RUN, run("s", "succeeded", inputs={"day": 2}, parent_run="r", rerun_from="failed")],
        [],
    ),
    "a failure whose job is gone": ([recorded()], OF_BACKUP),
    "an old one": ([recorded(at_ms=NOW - DAY)], []),
    "a watched one": ([recorded(), seen("x")], []),
    "a retried one": ([recorded(), succeeded(retry_of="x")], []),
    "an event without a job": ([recorded("event 7-0", "", of=HOOK)], OF_EVENT),
    "an event that was delivered later": (
        [recorded("event 7-0", "", of=HOOK), delivered("delivered", NOW)],
        [],
    ),
    "an event that is still pending": (
        [recorded("event 7-0", "", of=HOOK), delivered("pending", NOW)],
        OF_EVENT,
    ),
})  # fmt: skip
def test_which_past_failures_need_attention(parts, expected):
    state = cluster(*parts).state
    past = PastFailures(state, NOW - DAY)
    for subject in SCHEDULE, HOOK:
        if health := state.get(keys.health(subject)):
            past.add_recorded(subject, health.record)
    adders = {"failed": past.add_failure, "succeeded": past.add_success}
    for key, entry in (*state.scan(keys.JOBS), *state.scan(keys.RUNS)):
        spec = state.get(keys.spec(keys.last(key)))
        if add := adders.get(entry.record.state):
            add(key, entry.record, spec and spec.record)
    assert [(item.name, item.problem, item.failures) for item in past.items()] == expected


BROKE = HealthFinding("failed", NOW - HOUR, "exit code 1", X)
BROKEN = HealthRecord(problem=BROKE, last=BROKE, failures=2, since_ms=NOW - DAY)
BY_HAND = replace(BROKEN, separate=(SeparateFailure(BROKE, "", 1),))
MISSED = HealthRecord(problem=HealthFinding("missed", day(14), "a run was missed"))
SKIPPED = SkippedDays((day(14),), (day(14), day(14)), noted_ms=NOW - HOUR)
MADE_UP = replace(SKIPPED, times=())
WELL = HealthRecord()


def told(news="broken", ago_ms=HOUR, breaks=1):
    return Announced(news, NOW - ago_ms, breaks)


@cases({
    "a healthy schedule": (WELL, []),
    "the latest failure": (BROKEN, [("failed", "exit code 1", NOW - HOUR)]),
    "another problem counts from the break": (
        replace(BROKEN, last=None), [("failed", "exit code 1", NOW - DAY)]
    ),
    "a run by hand is a past failure": (BY_HAND, []),
    "unless an alert reminds of it": (
        replace(BY_HAND, announced={"chat": told()}), [("failed", "exit code 1", NOW - HOUR)]
    ),
    "an owed recovery is no reminder": (replace(BY_HAND, announced={"chat": told(breaks=0)}), []),
    "nor is a recovery": (replace(BY_HAND, announced={"chat": told("recovered")}), []),
    "a skipped day": (
        replace(WELL, skipped=SKIPPED), [("skipped a day", Says("backfill"), day(14))]
    ),
    "two days": (
        replace(WELL, skipped=replace(SKIPPED, times=(day(13), day(14)))),
        [("skipped 2 days", Says("2027-01-13 to 2027-01-14"), day(14))],
    ),
    "one cause makes one item": (
        replace(MISSED, skipped=SKIPPED), [("missed", Says("was missed; no run for"), day(14))]
    ),
    "two causes make two": (
        replace(BROKEN, skipped=SKIPPED),
        [("failed", "exit code 1", NOW - HOUR), ("skipped a day", Says("no run"), day(14))],
    ),
    "a backfill has made up for it": (replace(WELL, skipped=MADE_UP), []),
    "and for the miss": (replace(MISSED, skipped=MADE_UP), []),
    "but not for a later miss": (
        replace(MISSED, skipped=MADE_UP, since_ms=NOW), [("missed", "a run was missed", NOW)]
    ),
    "nor for a failure": (
        replace(BROKEN, skipped=replace(MADE_UP, counted=(NOW, NOW))),
        [("failed", "exit code 1", NOW - HOUR)],
    ),
})  # fmt: skip
def test_which_lasting_problems_are_listed(health, expected):
    items = standing_items(cluster(daily()).state, SCHEDULE, health, NOW)
    assert [(item.problem, item.detail, item.since_ms) for item in items] == expected


WEBHOOK = WebhookSource(path="push", scheme="github")


@cases({
    "a recent rejection": (trigger(webhook=WEBHOOK, refused_ms=NOW), True),
    "an old one": (trigger(webhook=WEBHOOK, refused_ms=NOW - DAY), False),
    "an accepted request since": (trigger(webhook=WEBHOOK, refused_ms=NOW, last_ms=NOW), False),
    "another kind of trigger": (trigger(refused_ms=NOW), False),
})  # fmt: skip
def test_a_rejected_request_is_listed(record, is_listed):
    assert bool(rejected_request(TRIGGER, record, NOW - DAY)) is is_listed


REFUSED = delivery("pending", 2, "refused")


@cases({
    "the latest attempt": (hook(), [REFUSED, delivery("delivered", 1)], REFUSED),
    "a later success": (hook(), [delivery("delivered", 3), REFUSED], None),
    "another destination's success": (
        alert(), [delivery("delivered", 3, to="MAIL"), REFUSED], REFUSED
    ),
    "a removed destination": (alert(), [delivery("pending", 3, "refused", "OLD")], None),
})  # fmt: skip
def test_which_failed_delivery_counts(record, deliveries, expected):
    assert last_failure(record, deliveries) == expected


NEXT_RUN = job("x", "cancelled", stop_cause="next_run")
WEEK = 7 * DAY
HOURLY = Recurrence(cron=("0 * * * *",))


@cases({
    "a missed run": ([daily(missed(14))], WELL, [14]),
    "several": ([daily(missed(12, until_ms=day(14)))], WELL, [12, 13, 14]),
    "a pause is your choice": ([daily(missed(14, "paused"))], WELL, []),
    "an hourly schedule has no days": ([daily(missed(14), recurrence=HOURLY)], WELL, []),
    "a run that expired": ([daily(fired(14)), job("x", "expired")], WELL, [14]),
    "a pipeline's run that made way": (
        [daily(fired(14, "r")), run(state="cancelled", stop_cause="next_run")], WELL, [14]
    ),
    "a run by hand": ([daily(fired(14, reason="manual")), job("x", "expired")], WELL, []),
    "a run that is gone": ([daily(fired(14))], WELL, []),
    "a run that made way for the next": ([daily(fired(14)), NEXT_RUN], WELL, [14]),
    "a run that you cancelled": ([daily(fired(14)), job("x", "cancelled")], WELL, []),
    "a run that finished first": (
        [daily(fired(14)), succeeded("x", stop_cause="next_run")], WELL, []
    ),
    "a miss in the future": ([daily(missed(16))], WELL, []),
    "a day counts once": ([daily(missed(14))], replace(WELL, skipped=MADE_UP), []),
    "a clock that was set back": (
        [daily(missed(14))], replace(WELL, skipped=SkippedDays(counted=(day(20), day(20)))), [14]
    ),
    "a later run makes up for nothing": (
        [daily(fired(15)), job("x", **FIRED)], replace(WELL, skipped=SKIPPED), [14]
    ),
    "a backfill does": ([daily(missed(13), missed(14), fired(13, reason="backfill"))], WELL, [14]),
    "so does its job": ([daily(missed(14)), job("x", **BACKFILL), job("y")], WELL, []),
    "listed for a week": (
        [daily()], replace(WELL, skipped=replace(SKIPPED, noted_ms=NOW - WEEK)), []
    ),
    "or for a week after the recovery": (
        [daily()], HealthRecord(skipped=replace(SKIPPED, noted_ms=0), since_ms=NOW - WEEK + 1), [14]
    ),
    "a later miss prolongs nothing": (
        [daily(missed(15))], replace(BROKEN, skipped=replace(SKIPPED, ends={day(14): NOW})), [15]
    ),
    "or while it is broken": (
        [daily()], replace(BROKEN, skipped=replace(SKIPPED, noted_ms=0)), [14]
    ),
    "an old miss is noted now": ([daily(missed(10))], WELL, [10]),
})  # fmt: skip
def test_which_days_got_no_run(parts, health, expected):
    scene = cluster(*parts)
    record, work = scene.state.get(SCHEDULE).record, [each.job for each in scene.jobs.values()]
    days = skipped_days(scene.state, "backup", record, health, NOW, work) or SkippedDays()
    assert list(days.times) == [day(number) for number in expected]


def started_for(number, state="failed", kind="schedule", late_ms=0, is_separate=False):
    """Return the result of a run for a day, as `assess` passes it on."""
    cause = Cause(kind, fire_name("backup", day(number) + late_ms))
    work = replace(job("x", state, cause=cause).job, date="")
    origin = Origin(is_separate or kind == "backfill", "a day" if kind == "backfill" else "")
    return HealthFinding(state, NOW), origin, work


def for_an_event(number):
    work = replace(succeeded("x", cause=Cause("event", "7-0")).job, date=f"2027-01-{number}")
    return HealthFinding("succeeded", NOW), Origin(True, "event 7-0"), work


BY_PERSON = {"late_ms": MINUTE, "is_separate": True}
FAILED_DAY = replace(BROKEN, failed_days={day(14): 0})


@cases({
    "a failed run": (daily(), BROKEN, [started_for(14)], {14: 0}),
    "the recovery begins its week": (daily(), WELL, [started_for(14)], {14: NOW + WEEK}),
    "the week ends": (daily(), replace(BROKEN, failed_days={day(7): NOW}), [], {}),
    "a failed backfill": (daily(), FAILED_DAY, [started_for(3, kind="backfill")], {3: 0, 14: 0}),
    "a run before an edit": (daily(), BROKEN, [started_for(14, late_ms=MINUTE)], {14: 0}),
    "a failed run by hand": (daily(), BROKEN, [started_for(14, **BY_PERSON)], {}),
    "a cancelled run": (daily(), BROKEN, [started_for(14, "cancelled")], {}),
    "a skipped day": (daily(), replace(BROKEN, skipped=SKIPPED), [started_for(14, "expired")], {}),
    "an hourly schedule": (daily(recurrence=HOURLY), BROKEN, [started_for(14)], {}),
    "the next day's success": (daily(), FAILED_DAY, [started_for(15, "succeeded")], {14: 0}),
    "a backfill's success": (daily(), FAILED_DAY, [started_for(14, "succeeded", "backfill")], {}),
    "a success by hand": (daily(), FAILED_DAY, [started_for(14, "succeeded", **BY_PERSON)], {}),
    "a success for an event": (daily(), FAILED_DAY, [for_an_event(14)], {14: 0}),
})  # fmt: skip
def test_which_days_have_failed(stored, health, results, expected):
    found = failed_days(cluster(stored).state, "backup", stored[SCHEDULE], health, results, NOW)
    assert [(time_ms // DAY, end_ms) for time_ms, end_ms in found.items()] == [
        (day(number) // DAY, end_ms) for number, end_ms in expected.items()
    ]


def test_the_skipped_days_of_an_earlier_release_stay_for_a_week():
    *health, _failed_days = astuple(WELL)
    health[HealthRecord.__struct_fields__.index("skipped")] = astuple(SKIPPED)[:-1]
    stored = decode("health", bytes([11]) + msgspec.msgpack.encode(health))
    days = skipped_days(cluster(daily()).state, "backup", daily()[SCHEDULE], stored, NOW)
    assert days.ends == {day(14): SKIPPED.noted_ms + WEEK}


@cases({
    "a gap is not repeated": ([1, 2, 4], "for 2027-01-01 to 2027-01-02, 2027-01-04; to"),
    "the ranges of a week": ([1, 3, 5, 7], "2027-01-07; to"),
    "more": ([1, 3, 5, 7, 9], "2027-01-07 and later days; to"),
})  # fmt: skip
def test_the_advice_names_the_skipped_days(numbers, words):
    days = SkippedDays(tuple(map(day, numbers)))
    assert words in backfill_advice("backup", daily()[SCHEDULE], days)


FLAP_MS, FLAPS = limits.ALERT_FLAP_S * 1000, limits.ALERT_FLAP_BREAKS
GATE, ENDED = keys.step("r", "approve"), HealthRecord(last=BROKE)
STUCK = HealthRecord(problem=HealthFinding("stuck", NOW))
REMINDS = alert(remind_ms=HOUR)
PAUSED = daily(paused=True)


def unresolved(ago_ms):
    return HealthRecord(problem=HealthFinding("incomplete", NOW - ago_ms))


@cases({
    "all is well": (alert(), SCHEDULE, WELL, None, {}, None),
    "a break": (alert(after=2), SCHEDULE, BROKEN, None, {}, ("broken", 1)),
    "too few failures": (alert(after=3), SCHEDULE, BROKEN, None, {}, None),
    "a delay needs no failures": (alert(after=3), SCHEDULE, STUCK, None, {}, ("broken", 1)),
    "a break is told once": (alert(), SCHEDULE, BROKEN, told(), {}, None),
    "a reminder": (REMINDS, SCHEDULE, BROKEN, told(), {}, ("broken", 1)),
    "not too early": (REMINDS, SCHEDULE, BROKEN, told(ago_ms=HOUR - 1), {}, None),
    "not during a pause": (REMINDS, SCHEDULE, BROKEN, told(), PAUSED, None),
    "a recovery": (alert(), SCHEDULE, WELL, told(), {}, ("recovered", 1)),
    "it is told once": (alert(), SCHEDULE, WELL, told("recovered"), {}, None),
    "an owed recovery": (alert(), SCHEDULE, WELL, told(breaks=0), {}, ("recovered", 0)),
    "a break comes first": (alert(), SCHEDULE, BROKEN, told(breaks=0), {}, ("broken", 1)),
    "a quick relapse": (
        alert(), SCHEDULE, BROKEN, told("recovered", FLAP_MS - 1), {}, ("broken", 2)
    ),
    "a late one": (alert(), SCHEDULE, BROKEN, told("recovered", FLAP_MS), {}, ("broken", 1)),
    "flapping": (
        alert(), SCHEDULE, HealthRecord(since_ms=NOW - FLAP_MS + 1), told(breaks=FLAPS), {}, None
    ),
    "settled": (
        alert(), SCHEDULE, HealthRecord(since_ms=NOW - FLAP_MS), told(breaks=FLAPS), {},
        ("recovered", 0),
    ),
    "an apply may repair a name": (alert(), SCHEDULE, unresolved(MINUTE - 1), None, {}, None),
    "but it hasn't": (alert(), SCHEDULE, unresolved(MINUTE), None, {}, ("broken", 1)),
    "a run by hand is no break": (alert(), SCHEDULE, BY_HAND, None, {}, None),
    "until a reminder is due": (REMINDS, SCHEDULE, BY_HAND, None, {}, ("broken", 1)),
    "unless it is paused": (REMINDS, SCHEDULE, BY_HAND, None, PAUSED, None),
    "a gate": (alert(), GATE, STUCK, None, {}, ("waiting", 0)),
    "a gate is told once": (alert(), GATE, STUCK, told("waiting"), {}, None),
    "no losses": (alert(), LOSSES, WELL, None, {}, None),
    "losses": (alert(NOW - HOUR), LOSSES, ENDED, None, {}, ("ended", 0)),
    "losses before the alert": (alert(NOW - HOUR + 1), LOSSES, ENDED, None, {}, None),
    "losses are told once": (alert(), LOSSES, ENDED, told("ended"), {}, None),
    "a job's end": (alert(NOW - HOUR), X, ENDED, None, failed(notify=True), ("ended", 0)),
    "an end before the alert": (alert(NOW), X, ENDED, None, failed(notify=True), None),
    "an end that nobody asked for": (alert(), X, ENDED, None, failed(), None),
    "the end of an overdue job": (alert(), X, ENDED, told(), failed(), ("ended", 0)),
    "an end is told once": (alert(), X, ENDED, told("ended"), failed(notify=True), None),
    "a run's end": (alert(), keys.run("r"), ENDED, None, {}, ("ended", 0)),
    "a job that is stuck": (alert(), X, STUCK, None, job("x"), ("broken", 1)),
})  # fmt: skip
def test_which_news_a_destination_gets(record, subject, health, before, part, expected):
    news = news_for(cluster(part).state, record, subject, health, before, NOW)
    assert (news and (news.news, news.breaks)) == expected


@cases({
    "a day without a break": (alert(NOW - HOUR), replace(WELL, skipped=SKIPPED), False, True),
    "a miss is final": (alert(), replace(MISSED, skipped=SKIPPED), False, True),
    "more days may follow": (alert(), replace(STUCK, skipped=SKIPPED), False, False),
    "a day before the alert": (alert(NOW), replace(WELL, skipped=SKIPPED), False, False),
    "goes with a recovery": (alert(NOW), replace(WELL, skipped=SKIPPED), True, True),
    "a day that was made up": (alert(), replace(WELL, skipped=MADE_UP), False, False),
})  # fmt: skip
def test_when_skipped_days_are_news(record, health, recovers, is_news):
    state = cluster(daily(missed(14))).state
    news = skipped_news(state, record, SCHEDULE, health, recovers=recovers)
    assert bool(news) is is_news


@cases({
    "nothing": (SCHEDULE, HealthRecord(skipped=MADE_UP, announced={"a": told("recovered")}), False),
    "a problem": (SCHEDULE, STUCK, True),
    "an open break": (SCHEDULE, HealthRecord(announced={"a": told(), "b": told("ended")}), True),
    "a separate failure": (SCHEDULE, replace(BY_HAND, problem=None), True),
    "unprocessed records": (TRIGGER, HealthRecord(records=FINDING), True),
    "a skipped day": (SCHEDULE, HealthRecord(skipped=SKIPPED), True),
    "a watched job": (X, WELL, True),
    "losses": (LOSSES, ENDED, True),
    "no losses": (LOSSES, WELL, False),
})  # fmt: skip
def test_which_subjects_alerts_keep_watching(subject, health, expected):
    assert may_have_news(subject, health) is expected


def waiting(for_ms=10 * MINUTE, state="pending", **fields):
    return job("x", state, since_ms=NOW - for_ms, **fields)


def session(state, for_ms):
    return {keys.session("a"): Session(state, 1, NOW - for_ms, "a")}


NO_GPUS = NO_GPU | node("b", cards=())
ON_A_ONLY = {"placement": Placement(node="a")}
BUSY = ("stuck", Says("its node a is busy. To move it"))
AWAY_LONG = ("stuck", Says("for node a, which is away"))
ASLEEP_LONG = ("stuck", Says("waited 1d, because its node a is away"))
OVERDUE = ("overdue", Says("warn_after"))


@cases({
    "a long queue": ([waiting(2 * DAY)], None),
    "no node can run it": ([waiting(30_000, **GPU), NO_GPUS], ("stuck", Says("no node can run"))),
    "a node may be about to join": ([waiting(29_999, **GPU), NO_GPUS], None),
    "a held job": ([waiting(is_held=True, **GPU), NO_GPUS], None),
    "a job for later": ([waiting(state="scheduled", **GPU), NO_GPUS], None),
    "a fan-out between tasks": ([waiting(state="running", **GPU), NO_GPUS], None),
    "a day of sleep": ([waiting(DAY, **ON_A_ONLY), session("lost", DAY)], AWAY_LONG),
    "a shorter sleep": ([waiting(2 * DAY, **ON_A_ONLY), session("lost", DAY - 1)], None),
    "a shorter wait": ([waiting(DAY - 1, **ON_A_ONLY), session("lost", 2 * DAY)], None),
    "another node is up": ([waiting(DAY), session("lost", DAY)], None),
    "it ran on the sleeping node": (
        [waiting(DAY, "running", on="a"), session("lost", DAY)], AWAY_LONG
    ),
    "a busy usual node": ([waiting(**FIRED), usual()], BUSY),
    "not yet ten minutes": ([waiting(10 * MINUTE - 1, **FIRED), usual()], None),
    "no other node": ([waiting(**FIRED, **SIGN), usual(), ALONE], None),
    "on hold": ([waiting(is_held=True, **FIRED), usual()], None),
    "it runs": ([waiting(state="running", on="a", **FIRED), usual()], None),
    "it waits for a key": ([running("y", **KEY), waiting(**FIRED, **KEY), usual()], None),
    "a call": ([waiting(**CALL), usual(HELD, APP)], None),
    "a child": ([waiting(**HELD_CHILD), usual(HELD)], None),
    "a fan-out": ([waiting(tasks=2, **FIRED), usual(HELD)], None),
    "a batch": ([waiting(**BATCH), usual(HELD, TRIGGER)], None),
    "a worker may sleep": ([waiting(**FIRED), PATIENT, asleep()], None),
    "but not for a day": (
        [waiting(DAY, **FIRED), PATIENT, asleep(wait_ms=7 * DAY), session("lost", DAY)], ASLEEP_LONG
    ),
    "a worker has just returned": (
        [waiting(HOUR, **FIRED), PATIENT, asleep(), session("up", 10 * MINUTE - 1)], None
    ),
    "ten minutes ago": (
        [waiting(HOUR, **FIRED), PATIENT, asleep(), session("up", 10 * MINUTE)], BUSY
    ),
    "a call's node is away": (
        [waiting(**CALL), usual(HELD, APP), session("lost", MINUTE)],
        ("stuck", Says("waited 10m, because its node a is away")),
    ),
    "overdue": ([waiting(HOUR, warn_after_ms=HOUR)], OVERDUE),
    "not yet": ([waiting(HOUR - 1, warn_after_ms=HOUR)], None),
    "a delay doesn't count": (
        [waiting(HOUR, warn_after_ms=HOUR, trigger=Trigger(delay_ms=1))], None
    ),
    "nor a later time": ([waiting(DAY, warn_after_ms=HOUR, trigger=Trigger(at_ms=NOW))], None),
})  # fmt: skip
def test_when_unfinished_work_is_a_problem(parts, expected):
    scene = cluster(*parts)
    found = delay_of(scene.state, scene.rooms, X, scene.jobs["x"].job, NOW)
    assert (found and (found.state, found.detail)) == expected


def health(of=SCHEDULE, record=WELL, **fields):
    return {keys.health(of): replace(record, **fields)}


def failing_events(count, *times_ms, **fields):
    newest = tuple(FailedEvent(f"{ms}-0", HealthFinding("failed", ms)) for ms in times_ms)
    return {TRIGGER: trigger(failed_events=FailedEvents(TRIGGER, 1, count, newest), **fields)}


def skip(late_ms=0, behind="x"):
    return Fire(day(15), day(15) + late_ms, "skipped_overlap", "overlap", detail=behind)


def since(ago_ms):
    return running("x", since_ms=day(15) - ago_ms, **FIRED)


def full(at_ms):
    return health(recent=(HealthFinding("succeeded", at_ms, work="job/old"),) * 16)


FAILS, WORKS = failed(**FIRED), succeeded(**FIRED)
UPGRADE = {keys.LEVEL: Level(FLOOR)}
FINE = (None, 0, 0)
SENDS = {HOOK: hook(sends=Sending(url="http://127.0.0.1/"))} | health(HOOK, BROKEN)
NEVER = NOW + DAY


@cases({
    "a failure": (SCHEDULE, [daily(), FAILS], ("failed", 1, 0)),
    "a deleted schedule": (SCHEDULE, [FAILS], FINE),
    "a deleted namesake's health": (SCHEDULE, [daily(created_ms=5), health(record=BROKEN)], FINE),
    "a deleted namesake's job": (SCHEDULE, [daily(created_ms=NOW - 1999), FAILS], FINE),
    "a job as old as its schedule": (
        SCHEDULE, [daily(created_ms=NOW - 2000), FAILS], ("failed", 1, 0)
    ),
    "a rewritten result": (SCHEDULE, [daily(), health(recent=(BROKE,)), FAILS], FINE),
    "a counted revision": (SCHEDULE, [daily(), health(counted=999), FAILS], FINE),
    "a result that left the list": (SCHEDULE, [daily(), full(NOW + MINUTE), FAILS], FINE),
    "a failure that was committed late": (SCHEDULE, [daily(), full(NOW), FAILS], ("failed", 1, 0)),
    "a clock that was set back": (SCHEDULE, [daily(), full(NOW + HOUR), FAILS], ("failed", 1, 0)),
    "a backfill repairs no run": (
        SCHEDULE, [daily(), FAILS, succeeded(**BACKFILL)], ("failed", 1, 0)
    ),
    "a failed backfill": (SCHEDULE, [daily(), failed(**BACKFILL)], ("failed", 1, 1)),
    "a cancel repairs nothing": (
        SCHEDULE, [daily(), FAILS, job("y", "cancelled", **FIRED)], ("failed", 1, 0)
    ),
    "a backfill repairs a backfill": (
        SCHEDULE, [daily(), failed(**BACKFILL), succeeded(**BACKFILL)], (None, 0, 1)
    ),
    "a batch that gets further jobs": (
        SCHEDULE, [daily(), failed(batch=replace(BATCH["batch"], end=2))], FINE
    ),
    "a listed failure counts once": (SCHEDULE, [daily(), recorded(), FAILS], FINE),
    "a queued run takes a miss's place": (SCHEDULE, [daily(missed(15), queued=(day(15),))], FINE),
    "a skip counts once": (
        SCHEDULE, [daily(fired(14), skip()), since(HOUR), health(unstarted_ms=day(15))], FINE
    ),
    "a skip after its node slept": (
        SCHEDULE, [daily(fired(14), skip()), since(HOUR), session("up", 6 * HOUR)], FINE
    ),
    "a missed run": (SCHEDULE, [daily(missed(15), next_ms=NEVER)], ("missed", 1, 0)),
    "the last run ever": (SCHEDULE, [daily(missed(15))], ("missed", 1, 0)),
    "it counts once": (SCHEDULE, [daily(missed(15)), health(unstarted_ms=day(15))], FINE),
    "a pause": (SCHEDULE, [daily(missed(15, "paused"))], FINE),
    "a later run took its place": (SCHEDULE, [daily(missed(14), fired(15))], FINE),
    "or will within an hour": (SCHEDULE, [daily(missed(15), next_ms=day(15) + HOUR)], FINE),
    "a run that couldn't start": (
        SCHEDULE, [daily(missed(14, "error"), fired(15))], ("missed", 1, 0)
    ),
    "a success after a miss": (SCHEDULE, [daily(missed(14, "error")), WORKS], FINE),
    "a skipped run": (SCHEDULE, [daily(fired(14), skip(MINUTE)), since(HOUR)], ("skipped", 1, 0)),
    "behind work that has ended": (
        SCHEDULE, [daily(fired(14), skip(behind="z")), since(HOUR)], FINE
    ),
    "after the cluster slept": (SCHEDULE, [daily(fired(14), skip(MINUTE + 1)), since(HOUR)], FINE),
    "behind a catch-up": (
        SCHEDULE, [daily(fired(14, reason="catchup"), skip()), since(HOUR)], FINE
    ),
    "sleep excuses no day": (
        SCHEDULE, [daily(fired(14, reason="catchup"), skip()), since(DAY - MINUTE)],
        ("skipped", 1, 0),
    ),
    "failed events": (TRIGGER, [failing_events(2, 5, 6)], ("failed", 2, 2)),
    "more than are listed": (TRIGGER, [failing_events(9, 5, 6)], ("failed", 9, 9)),
    "some before the subject": (TRIGGER, [failing_events(9, 5, 6, created_ms=6)], ("failed", 1, 1)),
    "each counts once": (
        TRIGGER, [failing_events(2, 5, 6), health(TRIGGER, failed_events={f"{TRIGGER}@1": 2})], FINE
    ),
    "a server is ready again": (
        TRIGGER, [{TRIGGER: trigger(is_ready=True)}, health(TRIGGER, BROKEN), running("x")], FINE
    ),
    "a server is still starting": (
        TRIGGER, [{TRIGGER: trigger()}, health(TRIGGER, BROKEN), running("x")], ("failed", 2, 0)
    ),
    "a ready server has ended": (
        TRIGGER, [{TRIGGER: trigger(is_ready=True)}, health(TRIGGER, BROKEN)], ("failed", 2, 0)
    ),
    "a webhook delivers again": (HOOK, [SENDS, delivered("delivered", NOW)], FINE),
    "an earlier delivery": (HOOK, [SENDS, delivered("delivered", BROKE.at_ms)], ("failed", 2, 0)),
    "a pending delivery": (HOOK, [SENDS, delivered("pending", NOW)], ("failed", 2, 0)),
    "a disabled hook": (HOOK, [{HOOK: hook(disabled="gone")}], ("disabled", 0, 0)),
    "a failed call": (APP, [failed(**CALL)], ("failed", 1, 1)),
    "a call before the upgrade is no news": (APP, [failed(**CALL), UPGRADE], ("failed", 1, 0)),
    "an app forgets after a day": (APP, [failed(at_ms=NOW - DAY, **CALL)], FINE),
    "a watched job just ends": (X, [failed(notify=True)], FINE),
})  # fmt: skip
def test_the_problem_and_the_counts_of_a_subject(subject, parts, expected):
    found = assessed(subject, parts) or WELL
    assert (found.problem and found.problem.state, found.failures, found.separate_count) == expected


def assessed(subject, parts):
    scene = cluster(*parts)
    jobs = dict(scene.state.scan(keys.JOBS))
    finished = {key: each for key, each in jobs.items() if each.record.state != "running"}
    unfinished = {key: each.record for key, each in jobs.items() if key not in finished}
    starters = {key: each.record for key, each in scene.state.scan(keys.TRIGGERS)}
    return assess(
        scene.state, scene.rooms, subject, SubjectWork(unfinished, finished, starters), NOW
    )


@cases({
    "it owes a recovery": (health(APP, announced={"a": told()}), True),
    "which a failure doesn't owe": (health(APP, BROKEN, announced={"a": told()}), False),
})  # fmt: skip
def test_when_an_app_keeps_its_health_record(stored, is_kept):
    assert bool(assessed(APP, [stored])) == is_kept


def test_a_schedules_health_has_its_skipped_days():
    found = assessed(SCHEDULE, [daily(missed(14, "error"), missed(15))])
    assert found.skipped.times == (day(14), day(15))
    assert found.unstarted_ms == day(15)


def test_a_counted_result_is_remembered():
    found = assessed(SCHEDULE, [daily(), FAILS])
    assert [each.work for each in found.recent] == [X]
    assert found.counted == cluster(daily(), FAILS).state.get(X).revision


FIRST, SECOND = SeparateFailure(BROKE, "event 7-0", 1), SeparateFailure(BROKE, "", 2)


@cases({
    "enough in a row": (2, 2, [FIRST, SECOND]),
    "too few": (3, 2, []),
    "only the untold": (1, 1, [SECOND]),
    "all were told": (1, 0, []),
})  # fmt: skip
def test_which_separate_failures_are_news(after, untold, expected):
    record = HealthRecord(separate=(FIRST, SECOND))
    assert list(failures_for(alert(after=after), record, untold)) == expected


@cases({
    "a schedule's run by hand": (SCHEDULE, [FIRST, SECOND], True),
    "work with its own input": (SCHEDULE, [FIRST], False),
    "a trigger with a schedule's name": (TRIGGER, [SECOND], False),
})  # fmt: skip
def test_which_separate_failures_get_a_recovery(subject, failures, expected):
    assert owes_recovery(cluster(daily()).state, subject, failures) is expected


CHAT = "backup/CHAT"
TO_CHAT = hook(alert=Alert(to=("CHAT",)))
ONCE_BY_HAND = replace(BY_HAND, separate_count=1)
FAILED_EVENT = HealthRecord(separate=(SeparateFailure(BROKE, "event 7-0", 1),), separate_count=1)


def queued(state, record, now_ms=NOW):
    """Announce a schedule's health, and return the new deliveries by their keys."""
    records = written(state, announce(state, {SCHEDULE: record}, now_ms))
    return {key: each for key, each in records.items() if isinstance(each, Delivery)}


def news_in(deliveries):
    return [notice["news"] for each in deliveries.values() for notice in each.event.data["notices"]]


@cases({
    "nothing": (TO_CHAT, {}, WELL, []),
    "a break": (TO_CHAT, {}, BROKEN, ["broken"]),
    "a hook that is no alert": (hook(), {}, BROKEN, []),
    "a recovery": (TO_CHAT, {}, HealthRecord(announced={CHAT: told()}), ["recovered"]),
    "a deleted namesake had heard of it": (
        replace(TO_CHAT, created_ms=NOW), {}, replace(BROKEN, announced={CHAT: told()}), ["broken"]
    ),
    "the alert heard of it at its creation": (
        replace(TO_CHAT, created_ms=NOW - HOUR), {}, replace(BROKEN, announced={CHAT: told()}), []
    ),
    "a skipped day": (TO_CHAT, {}, HealthRecord(skipped=SKIPPED), ["skipped"]),
    "older days go with a recovery": (
        replace(TO_CHAT, created_ms=NOW - MINUTE), {},
        HealthRecord(skipped=SKIPPED, announced={CHAT: told(ago_ms=1)}), ["recovered", "skipped"],
    ),
    "but not with a break": (
        replace(TO_CHAT, created_ms=NOW - MINUTE), {}, replace(BROKEN, skipped=SKIPPED), ["broken"]
    ),
    "a separate failure": (TO_CHAT, {}, FAILED_EVENT, ["failed"]),
    "one that was counted before": (TO_CHAT, health(record=FAILED_EVENT), FAILED_EVENT, []),
    "a deleted namesake had counted it": (
        TO_CHAT, health(record=FAILED_EVENT, created_ms=5), FAILED_EVENT, ["failed"]
    ),
    "too few in a row": (hook(alert=Alert(to=("CHAT",), after=2)), {}, FAILED_EVENT, []),
})  # fmt: skip
def test_each_piece_of_news_is_queued_once(alert, stored, record, news):
    state = cluster(daily(), {HOOK: alert}, stored).state
    assert news_in(queued(state, record)) == news
    for _ in range(2):  # the first repeat must not forget who has heard
        assert queued(state, state.get(keys.health(SCHEDULE)).record) == {}


@cases({
    "a run by hand": (ONCE_BY_HAND, ["recovered"]),
    "an event stands for itself": (FAILED_EVENT, []),
})  # fmt: skip
def test_which_separate_failure_is_followed_by_a_recovery(record, news):
    state = cluster(daily(), {HOOK: TO_CHAT}).state
    queued(state, record)
    recovered = replace(state.get(keys.health(SCHEDULE)).record, problem=None, failures=0)
    assert news_in(queued(state, recovered)) == news


@cases({
    "the first message gathers for a moment": ([], BROKEN, 2000),
    "the second has a pause": ([0], BROKEN, 5000),
    "which grows": ([1000, 0], BROKEN, 20_000),
    "up to five minutes": ([5, 4, 3, 2, 1, 0], BROKEN, 5 * MINUTE),
    "an old message doesn't count": ([20 * MINUTE, 0], BROKEN, 5000),
    "news joins a message that is due later": ([-9000], BROKEN, 9000),
    "a first separate failure": ([0], FAILED_EVENT, 5000),
    "further ones wait for the next pause": ([0], replace(FAILED_EVENT, separate_count=2), 20_000),
    "but not after a quiet time": ([], replace(FAILED_EVENT, separate_count=2), 2000),
    "nor together with a break": (
        [0], replace(FAILED_EVENT, separate_count=2, problem=FINDING), 5000
    ),
})  # fmt: skip
def test_messages_slow_down_while_they_keep_coming(sent_ago_ms, record, wait_ms):
    (model,) = queued(cluster(daily(), {HOOK: TO_CHAT}).state, BROKEN).values()
    state = cluster(
        daily(), {HOOK: TO_CHAT}, health(separate_count=record.separate_count // 2)
    ).state
    for k, ago_ms in enumerate(sent_ago_ms):
        sent = replace(model, state="delivered", last_ms=NOW - ago_ms)
        store(state, {keys.delivery("backup", 0, k): sent})
    assert [each.due_ms - NOW for each in queued(state, record).values()] == [wait_ms]
