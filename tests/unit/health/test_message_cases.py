"""The title of an alert's message, after later news has replaced earlier news."""

from __future__ import annotations

import msgspec

from actors.core.alert.message import FAILED, Bulletin, message_of
from actors.model.event import Event
from actors.model.health import HealthFinding, SeparateFailure
from actors.model.hook import Delivery
from tests.unit.tables import Says, cases

FAILURE = HealthFinding("failed", 0, "exit code 1", work="job/j")
MISSED = HealthFinding("missed", 0, "too late", work="job/j")


def news(kind, finding=FAILURE, subject="schedule/s", **fields):
    return Bulletin(subject, "s", kind, finding, **fields)


def failed(given):
    return news(FAILED, None, failures=1, separate=(SeparateFailure(FAILURE, given, 1),))


def sent(*notices, **fields):
    data = {"notices": msgspec.to_builtins(notices)}
    event = Event(revision=1, k=0, time_ms=0, type="news", subject="s", data=data)
    return Delivery(event=event, state="pending", created_ms=0, due_ms=0, **fields)


BROKEN, RECOVERED = news("broken"), news("recovered", None)
ENDED = news("ended", subject="job/j")


@cases(
    {
        "a test": ([sent()], "Test message from JobD", "info"),
        "a failure": ([sent(BROKEN)], "Schedule s failed", "failure"),
        "a recovery overtakes it": (
            [sent(BROKEN, RECOVERED)],
            "Schedule s failed and has recovered",
            "success",
        ),
        "or a missed run": (
            [sent(news("broken", MISSED), RECOVERED)],
            "Schedule s has recovered",
            "success",
        ),
        "a new break overtakes that": ([sent(RECOVERED, BROKEN)], "Schedule s failed", "failure"),
        "so does a run by hand": ([sent(RECOVERED, failed(""))], "Schedule s failed", "failure"),
        "but not one with its own input": (
            [sent(RECOVERED, failed("n=1"))],
            Says("JobD: "),
            "failure",
        ),
        "failures add up": (
            [sent(failed("n=1"), failed("n=2"))],
            "Schedule s: 2 runs failed",
            "failure",
        ),
        "a watched job succeeds": (
            [sent(news("ended", HealthFinding("succeeded", 0), "job/j"))],
            "Job s succeeded",
            "success",
        ),
        "its failure is told once": ([sent(BROKEN, ENDED)], "Schedule s failed", "failure"),
        "beside other news": ([sent(news("broken", MISSED), ENDED)], Says("JobD: "), "failure"),
        "it may have arrived": ([sent(BROKEN, is_unconfirmed=True)], Says("Follow-up"), "failure"),
        "its sender is gone": ([sent(BROKEN, claimed_until_ms=1)], Says("Follow-up"), "failure"),
        "newer news has not": (
            [sent(BROKEN, is_unconfirmed=True), sent(BROKEN)],
            "Schedule s failed",
            "failure",
        ),
    }
)
def test_the_title_and_the_tone(deliveries, title, tone):
    message = message_of(deliveries)
    assert (message.title, message.tone) == (title, tone)
