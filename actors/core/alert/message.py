"""Write the message for an alert's pending deliveries. Later news replaces earlier news."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Final, Literal, NamedTuple

import msgspec

from actors import limits
from actors.core.spec.quantity import duration_text
from actors.model.health import HealthFinding
from actors.model.hook import Delivery

_FOLLOW_UP: Final = "An earlier message was not confirmed, so you may know this already."
_VERBS: Final = {
    "cancelled": "was cancelled",
    "missed": "missed a run",
    "overdue": "is overdue",
    "skipped": "skipped a run",
    "stuck": "is stuck",
}


class Notice(msgspec.Struct, frozen=True):
    """The news about one subject, as a delivery stores it."""

    subject: str
    name: str
    news: str
    finding: HealthFinding | None = None
    failures: int = 0
    is_flapping: bool = False


class AlertMessage(NamedTuple):
    """`lines` may quote a job. `page` is a path in the UI, and `log` has the job to quote."""

    title: str
    lines: list[str]
    tone: Literal["info", "success", "failure"] = "info"
    page: str = "/"
    log: HealthFinding | None = None


def may_have_arrived(delivery: Delivery) -> bool:
    """Return whether an earlier attempt has an unknown result."""
    return delivery.is_unconfirmed or delivery.claimed_until_ms > 0


def messages_by_recipients(deliveries: Sequence[Delivery]) -> dict[tuple[str, ...], AlertMessage]:
    """Return the news that recipients lack. The first key, (), is for those that have none."""
    groups: dict[tuple[int, ...], list[str]] = {tuple(range(len(deliveries))): []}
    reached = [set(each.reached) for each in deliveries]
    for recipient in sorted(set[str]().union(*reached)):
        if lacking := tuple(i for i, each in enumerate(reached) if recipient not in each):
            groups.setdefault(lacking, []).append(recipient)
    return {tuple(to): message_of(deliveries[i] for i in lacking) for lacking, to in groups.items()}


def message_of(deliveries: Iterable[Delivery]) -> AlertMessage:
    """Return one message for these deliveries, which are in order. A test has no notices."""
    latest: dict[str, Notice] = {}
    unconfirmed: dict[str, bool] = {}
    for delivery in deliveries:
        for notice in msgspec.convert(delivery.event.data.get("notices", ()), list[Notice]):
            replaced = latest.get(notice.subject, notice)
            finding = notice.finding or replaced.finding
            latest[notice.subject] = msgspec.structs.replace(notice, finding=finding)
            unconfirmed[notice.subject] = may_have_arrived(delivery)
    if not latest:
        return AlertMessage("Test message from JobD", ["This alert works."])
    notices = sorted(latest.values(), key=_is_good)
    first, counts = notices[0], Counter(each.news for each in notices)
    totals = ", ".join(f"{count} {news}" for news, count in counts.items())
    title = _headline(first) if len(notices) == 1 else f"JobD: {totals}"
    lines = [_line(each) for each in notices]
    if any(unconfirmed.values()):
        title, lines[0] = f"Follow-up: {title}", f"{lines[0]} {_FOLLOW_UP}"
    return AlertMessage(
        title,
        lines,
        "success" if _is_good(first) else "failure",
        _page(first) if len(notices) == 1 else "/",
        None if first.news == "recovered" else first.finding,
    )


def _is_good(notice: Notice) -> bool:
    finding = notice.finding
    return notice.news == "recovered" or finding is None or finding.state == "succeeded"


def _headline(notice: Notice) -> str:
    kind, _, *condition = notice.subject.split("/")
    if notice.news == "recovered" or notice.finding is None:
        verb = "has recovered"
    else:
        state = notice.finding.state
        verb = "is unhealthy" if condition else _VERBS.get(state, state)
    which = f" ({condition[0].replace('_', ' ')})" if condition else ""
    return f"{kind.capitalize()} {notice.name} {verb}{which}"


def _line(notice: Notice) -> str:
    line, finding = _headline(notice), notice.finding
    if finding is None:
        return f"{line}."
    cause = finding.detail.rstrip(".")
    if notice.news == "recovered":
        return f"{line}. The problem was: {cause}."
    line += f" on {finding.node}: {cause}." if finding.node else f": {cause}."
    if notice.failures > 1:
        line += f" That makes {notice.failures} failures in a row."
    if notice.is_flapping:
        calm = duration_text(limits.ALERT_FLAP_S * 1000)
        line += f" It keeps breaking, so a recovery is reported only once it has lasted {calm}."
    return line


def _page(notice: Notice) -> str:
    work = notice.finding.work if notice.finding else ""
    kind, name, *_ = (work or notice.subject).split("/")
    return f"/{kind}?{'id' if kind in ('job', 'run', 'node') else 'name'}={name}"
