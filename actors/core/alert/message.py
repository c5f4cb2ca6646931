"""Write the message for an alert's pending deliveries.

Later news about a subject replaces earlier news, but its failed jobs add up.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, Literal, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.health.losses import LOSSES
from actors.core.health.results import listed
from actors.core.python.app_name import APP
from actors.core.spec.quantity import duration_text
from actors.model.health import (
    HOLDS_RUNS,
    KEEPS_GPU,
    SKIPPED,
    STARTED_OVER,
    UNPROCESSED,
    HealthFinding,
    SeparateFailure,
)
from actors.model.hook import Delivery

FAILED: Final = "failed"  # the news of separate failures
_BESIDE_STATE: Final = (FAILED, HOLDS_RUNS, KEEPS_GPU, SKIPPED, STARTED_OVER, UNPROCESSED)
_FOLLOW_UP: Final = "An earlier message was not confirmed, so you may know this already."
_VERBS: Final = {
    "cancelled": "was cancelled",
    "clock": "stands still",
    "disabled": "is disabled",
    "incomplete": "is incomplete",
    KEEPS_GPU: "is idle, but keeps its GPU",
    "missed": "missed a run",
    "overdue": "is overdue",
    "skipped": "skipped a run",
    "stuck": "is stuck",
    UNPROCESSED: "has left records unprocessed",
}


class Notice(msgspec.Struct, frozen=True):
    """The news about one subject, as a delivery stores it.

    `failures` are those in a row. For the news `failed`, they are those since the last message, and
    `separate` lists the newest of them.
    """

    subject: str
    name: str
    news: str
    finding: HealthFinding | None = None
    failures: int = 0
    is_flapping: bool = False
    separate: tuple[SeparateFailure, ...] = ()
    failed_days: str = ""  # the advice that goes with a recovery
    noun: str = ""  # if the subject's key has another word

    @property
    def is_list(self) -> bool:
        """Whether it reports several separate failures."""
        return self.news == FAILED and self.failures > 1


class AlertMessage(NamedTuple):
    """`lines` may quote a job. `page` is a path in the UI.

    `logs` has the jobs to quote, each with its heading. `pages` has the paths to which single lines
    link, by their index.
    """

    title: str
    lines: list[str]
    tone: Literal["info", "success", "failure"] = "info"
    page: str = "/"
    logs: Sequence[tuple[str, HealthFinding]] = ()
    pages: Mapping[int, str] = {}

    def linked_lines(self, origin: str) -> list[str]:
        """Return the lines with their links to the UI at this origin."""
        return [
            f"{line} {origin}{self.pages[i]}" if i in self.pages else line
            for i, line in enumerate(self.lines)
        ]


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
    latest, may_repeat = _latest_notices(deliveries)
    if not latest:
        return AlertMessage("Test message from JobD", ["This alert works."])
    notices = sorted(_without_repeats(latest), key=_rank)
    first = notices[0]
    if len(notices) == 1:
        title, page = _headline(first), _page(first)
    else:
        title, page = f"JobD: {_totals(notices)}", "/"
    rows = [row for notice in notices for row in _rows(notice)]
    lines = [line for line, _ in rows]
    if may_repeat:
        title, lines[0] = f"Follow-up: {title}", f"{lines[0]} {_FOLLOW_UP}"
    has_many_rows = len(rows) > 1
    logs = []
    for notice in notices:
        finding = notice.finding
        if finding and finding.job:
            whose = f" of {notice.name} ({finding.job})" if has_many_rows else ""
            logs.append((f"The log{whose} ends:", finding))
    links = {}
    if has_many_rows:
        links = {index: _page_of(work) for index, (_, work) in enumerate(rows) if work}
    return AlertMessage(title, lines, _tone(first), page, logs, links)


def _latest_notices(deliveries: Iterable[Delivery]) -> tuple[list[Notice], bool]:
    """Merge the notices about each subject, and return whether some may have arrived before.

    A subject has at most one notice for its state, and one for each other kind of news.
    """
    latest: dict[tuple[str, str], Notice] = {}
    unconfirmed: set[tuple[str, str]] = set()
    for delivery in deliveries:
        for notice in msgspec.convert(delivery.event.data.get("notices", ()), list[Notice]):
            of_state, of_failures = (notice.subject, ""), (notice.subject, FAILED)
            state = latest.get(of_state)
            breaks = notice.news == "broken" or any(not work.input for work in notice.separate)
            if state and state.news == "recovered" and breaks:  # the recovery is outdated
                del latest[of_state]
                if unsent := _unsent_failure(state):
                    kept = replace(state, news=FAILED, failures=1, separate=(unsent,))
                    latest[of_failures] = _merged(latest.get(of_failures), kept)
            key = (notice.subject, notice.news) if notice.news in _BESIDE_STATE else of_state
            latest[key] = _merged(latest.get(key), notice)
            if may_have_arrived(delivery):
                unconfirmed.add(key)
            elif key == of_state:  # a newer state replaces the state that may have arrived
                unconfirmed.discard(key)
    return list(latest.values()), bool(unconfirmed)


def _totals(notices: Iterable[Notice]) -> str:
    counts = Counter[str]()
    for notice in notices:
        news = "report of deleted results" if notice.subject == LOSSES else notice.news
        counts[news] += notice.failures if notice.separate else 1
    return ", ".join(f"{count} {news}" for news, count in counts.items())


def _tone(notice: Notice) -> Literal["success", "info", "failure"]:
    if _is_good(notice):
        return "success"
    return "info" if notice.news == "waiting" else "failure"


def _merged(earlier: Notice | None, notice: Notice) -> Notice:
    if notice.news != FAILED:
        return replace(notice, finding=notice.finding or (earlier or notice).finding)
    both = (earlier, notice) if earlier else (notice,)
    separate = listed([failure for each in both for failure in each.separate])
    count = sum(each.failures for each in both)
    return replace(notice, finding=separate[0].finding, failures=count, separate=separate)


def _unsent_failure(recovery: Notice) -> SeparateFailure | None:
    """Return the failed run that a recovery has overtaken, if any."""
    finding = recovery.finding
    is_run = finding and finding.work and finding.state in ("failed", "expired")
    return SeparateFailure(finding, "", 1) if finding and is_run else None


def _without_repeats(notices: list[Notice]) -> list[Notice]:
    """Leave out the end of watched work whose failure is also the news of its definition."""
    named = {failure.finding.work for each in notices for failure in each.separate}
    named |= {
        each.finding.work
        for each in notices
        if each.news == "broken" and each.finding and each.finding.state == "failed"
    }
    return [each for each in notices if each.news != "ended" or each.subject not in named]


def _rows(notice: Notice) -> Iterator[tuple[str, str]]:
    """Yield a notice's lines, each with the work to which it links, if any."""
    if not notice.separate:
        days = notice.failed_days and f" {notice.failed_days[0].upper()}{notice.failed_days[1:]}."
        yield _line(notice) + days, notice.finding.work if notice.finding else ""
        return
    if notice.is_list:
        shown = len(notice.separate)
        rest = f" These are the last {shown}." if shown < notice.failures else ""
        yield f"{_headline(notice)} since the last message.{rest}", ""
    for failure in notice.separate:
        finding = failure.finding
        head = f"- {finding.state.capitalize()}" if notice.is_list else _headline(notice)
        given = f" for {failure.input}" if failure.input else ""
        yield f"{head}{given}{_cause(finding)}", finding.work


def _cause(finding: HealthFinding) -> str:
    where = f" on {finding.node}" if finding.node else ""
    detail = finding.detail.rstrip(".")
    return f"{where}: {detail}{'' if detail.endswith(('?', '!')) else '.'}"


def _rank(notice: Notice) -> tuple[bool, bool]:
    return _is_good(notice), notice.news == "waiting"


def _is_good(notice: Notice) -> bool:
    finding = notice.finding
    return notice.news == "recovered" or finding is None or finding.state == "succeeded"


def _headline(notice: Notice) -> str:
    kind, _, *condition = notice.subject.split("/")
    kind = notice.noun or kind
    if notice.subject == LOSSES:
        return "JobD has deleted results"
    if notice.news == "waiting":
        return f"Run {notice.name} waits for approval ({condition[0]})"
    if notice.is_list:
        return f"{kind.capitalize()} {notice.name}: {notice.failures} runs failed"
    if notice.news == "recovered" or notice.finding is None:
        verb = "failed and has recovered" if _unsent_failure(notice) else "has recovered"
    else:
        state = notice.finding.state
        verb = "is unhealthy" if condition else _VERBS.get(state, state)
    which = f" ({condition[0].replace('_', ' ')})" if condition else ""
    return f"{kind.capitalize()} {notice.name} {verb}{which}"


def _line(notice: Notice) -> str:
    line, finding = _headline(notice), notice.finding
    if finding is None:
        return f"{line}."
    if notice.news == "waiting":
        command = f"To approve, run `jobctl runs approve {notice.subject.partition('/')[2]}`."
        return f"{line}{_cause(finding) if finding.detail else '.'} {command}"
    if notice.news == "recovered":
        return f"{line}. The problem was: {finding.detail.rstrip('.')}."
    line += _cause(finding)
    if notice.failures > 1:
        line += f" That makes {notice.failures} failures in a row."
    if notice.is_flapping:
        calm = duration_text(limits.ALERT_FLAP_S * 1000)
        line += f" It keeps breaking, so a recovery is reported only once it has lasted {calm}."
    return line


def _page(notice: Notice) -> str:
    work = notice.finding.work if notice.finding and not notice.is_list else ""
    return _page_of(work or notice.subject)


def _page_of(key: str) -> str:
    kind, name, *_ = key.split("/")
    if kind == "app":
        return f"/jobs?label={APP}%3D{name}&state=failed"
    return f"/{kind}?{'id' if kind in ('job', 'run', 'node') else 'name'}={name}"
