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


class Bulletin(msgspec.Struct, frozen=True):
    """The news about one subject, as a delivery stores it under the key `notices`.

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
    """Return one message for these deliveries, which are in order. A test has no bulletins."""
    latest, may_repeat = _latest_bulletins(deliveries)
    if not latest:
        return AlertMessage("Test message from JobD", ["This alert works."])
    bulletins = sorted(_without_repeats(latest), key=_rank)
    first = bulletins[0]
    if len(bulletins) == 1:
        title, page = _headline(first), _page(first)
    else:
        title, page = f"JobD: {_totals(bulletins)}", "/"
    rows = [row for bulletin in bulletins for row in _rows(bulletin)]
    lines = [line for line, _ in rows]
    if may_repeat:
        title, lines[0] = f"Follow-up: {title}", f"{lines[0]} {_FOLLOW_UP}"
    has_many_rows = len(rows) > 1
    logs = []
    for bulletin in bulletins:
        finding = bulletin.finding
        if finding and finding.job:
            whose = f" of {bulletin.name} ({finding.job})" if has_many_rows else ""
            logs.append((f"The log{whose} ends:", finding))
    links = {}
    if has_many_rows:
        links = {index: _page_of(work) for index, (_, work) in enumerate(rows) if work}
    return AlertMessage(title, lines, _tone(first), page, logs, links)


def _latest_bulletins(deliveries: Iterable[Delivery]) -> tuple[list[Bulletin], bool]:
    """Merge the bulletins about each subject, and return whether some may have arrived before.

    A subject has at most one bulletin for its state, and one for each other kind of news.
    """
    latest: dict[tuple[str, str], Bulletin] = {}
    unconfirmed: set[tuple[str, str]] = set()
    for delivery in deliveries:
        for bulletin in msgspec.convert(delivery.event.data.get("notices", ()), list[Bulletin]):
            of_state, of_failures = (bulletin.subject, ""), (bulletin.subject, FAILED)
            state = latest.get(of_state)
            breaks = bulletin.news == "broken" or any(not work.input for work in bulletin.separate)
            if state and state.news == "recovered" and breaks:  # the recovery is outdated
                del latest[of_state]
                if unsent := _unsent_failure(state):
                    kept = replace(state, news=FAILED, failures=1, separate=(unsent,))
                    latest[of_failures] = _merged(latest.get(of_failures), kept)
            key = (bulletin.subject, bulletin.news) if bulletin.news in _BESIDE_STATE else of_state
            latest[key] = _merged(latest.get(key), bulletin)
            if may_have_arrived(delivery):
                unconfirmed.add(key)
            elif key == of_state:  # a newer state replaces the state that may have arrived
                unconfirmed.discard(key)
    return list(latest.values()), bool(unconfirmed)


def _totals(bulletins: Iterable[Bulletin]) -> str:
    counts = Counter[str]()
    for bulletin in bulletins:
        news = "report of deleted results" if bulletin.subject == LOSSES else bulletin.news
        counts[news] += bulletin.failures if bulletin.separate else 1
    return ", ".join(f"{count} {news}" for news, count in counts.items())


def _tone(bulletin: Bulletin) -> Literal["success", "info", "failure"]:
    if _is_good(bulletin):
        return "success"
    return "info" if bulletin.news == "waiting" else "failure"


def _merged(earlier: Bulletin | None, bulletin: Bulletin) -> Bulletin:
    if bulletin.news != FAILED:
        return replace(bulletin, finding=bulletin.finding or (earlier or bulletin).finding)
    both = (earlier, bulletin) if earlier else (bulletin,)
    separate = listed([failure for each in both for failure in each.separate])
    count = sum(each.failures for each in both)
    return replace(bulletin, finding=separate[0].finding, failures=count, separate=separate)


def _unsent_failure(recovery: Bulletin) -> SeparateFailure | None:
    """Return the failed run that a recovery has overtaken, if any."""
    finding = recovery.finding
    is_run = finding and finding.work and finding.state in ("failed", "expired")
    return SeparateFailure(finding, "", 1) if finding and is_run else None


def _without_repeats(bulletins: list[Bulletin]) -> list[Bulletin]:
    """Leave out the end of watched work whose failure is also the news of its definition."""
    named = {failure.finding.work for each in bulletins for failure in each.separate}
    named |= {
        each.finding.work
        for each in bulletins
        if each.news == "broken" and each.finding and each.finding.state == "failed"
    }
    return [each for each in bulletins if each.news != "ended" or each.subject not in named]


def _rows(bulletin: Bulletin) -> Iterator[tuple[str, str]]:
    """Yield a bulletin's lines, each with the work to which it links, if any."""
    if not bulletin.separate:
        days = (
            bulletin.failed_days
            and f" {bulletin.failed_days[0].upper()}{bulletin.failed_days[1:]}."
        )
        yield _line(bulletin) + days, bulletin.finding.work if bulletin.finding else ""
        return
    if bulletin.is_list:
        shown = len(bulletin.separate)
        rest = f" These are the last {shown}." if shown < bulletin.failures else ""
        yield f"{_headline(bulletin)} since the last message.{rest}", ""
    for failure in bulletin.separate:
        finding = failure.finding
        head = f"- {finding.state.capitalize()}" if bulletin.is_list else _headline(bulletin)
        given = f" for {failure.input}" if failure.input else ""
        yield f"{head}{given}{_cause(finding)}", finding.work


def _cause(finding: HealthFinding) -> str:
    where = f" on {finding.node}" if finding.node else ""
    detail = finding.detail.rstrip(".")
    return f"{where}: {detail}{'' if detail.endswith(('?', '!')) else '.'}"


def _rank(bulletin: Bulletin) -> tuple[bool, bool]:
    return _is_good(bulletin), bulletin.news == "waiting"


def _is_good(bulletin: Bulletin) -> bool:
    finding = bulletin.finding
    return bulletin.news == "recovered" or finding is None or finding.state == "succeeded"


def _headline(bulletin: Bulletin) -> str:
    kind, _, *condition = bulletin.subject.split("/")
    kind = bulletin.noun or kind
    if bulletin.subject == LOSSES:
        return "JobD has deleted results"
    if bulletin.news == "waiting":
        return f"Run {bulletin.name} waits for approval ({condition[0]})"
    if bulletin.is_list:
        return f"{kind.capitalize()} {bulletin.name}: {bulletin.failures} runs failed"
    if bulletin.news == "recovered" or bulletin.finding is None:
        verb = "failed and has recovered" if _unsent_failure(bulletin) else "has recovered"
    else:
        state = bulletin.finding.state
        verb = "is unhealthy" if condition else _VERBS.get(state, state)
    which = f" ({condition[0].replace('_', ' ')})" if condition else ""
    return f"{kind.capitalize()} {bulletin.name} {verb}{which}"


def _line(bulletin: Bulletin) -> str:
    line, finding = _headline(bulletin), bulletin.finding
    if finding is None:
        return f"{line}."
    if bulletin.news == "waiting":
        command = f"To approve, run `jobctl runs approve {bulletin.subject.partition('/')[2]}`."
        return f"{line}{_cause(finding) if finding.detail else '.'} {command}"
    if bulletin.news == "recovered":
        return f"{line}. The problem was: {finding.detail.rstrip('.')}."
    line += _cause(finding)
    if bulletin.failures > 1:
        line += f" That makes {bulletin.failures} failures in a row."
    if bulletin.is_flapping:
        calm = duration_text(limits.ALERT_FLAP_S * 1000)
        line += f" It keeps breaking, so a recovery is reported only once it has lasted {calm}."
    return line


def _page(bulletin: Bulletin) -> str:
    work = bulletin.finding.work if bulletin.finding and not bulletin.is_list else ""
    return _page_of(work or bulletin.subject)


def _page_of(key: str) -> str:
    kind, name, *_ = key.split("/")
    if kind == "app":
        return f"/jobs?label={APP}%3D{name}&state=failed"
    return f"/{kind}?{'id' if kind in ('job', 'run', 'node') else 'name'}={name}"
