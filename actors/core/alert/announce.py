"""Turn changes of health into the deliveries of alerts.

Rules:
- One transaction writes the health, the news that each destination gets, and the deliveries. So
  news is queued exactly once, whichever voter decides.
- Each destination has its own deliveries, so one that fails makes no other repeat a message.
- The pause between a destination's messages grows while they keep coming. All of its pending
  deliveries are sent as one message.
- A node claims a message in the store before it sends it. While the claim lasts, no node sends
  anything else to that destination, so a new owner neither repeats nor overtakes the message.
- A retry skips the recipients that have the news. If the service didn't respond, or a claim ended
  without a result, nobody can know whether they have it, so the retry is marked as a follow-up.
- Separate failures and unprocessed records can keep coming, so a subject's further ones wait for
  the next longer pause. While a destination has pending deliveries, they leave half of the alert's
  room to other news, and wait in their health record.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.alert.message import FAILED, Bulletin, may_have_arrived
from actors.core.alert.news import failures_for, news_for, owes_recovery, skipped_news
from actors.core.health.assess import schedule_of
from actors.core.health.failed_days import failed_advice
from actors.core.health.record import record_health
from actors.core.health.subjects import subject_name
from actors.core.health.unprocessed import records_news
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.core.trigger.deliveries import OwnMessage, enqueue_own, room_of
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import SKIPPED, UNPROCESSED, Announced, HealthFinding, HealthRecord
from actors.model.hook import ALERT_NEWS, Delivery, HookRecord
from actors.model.keys import Key

CLAIM_MS: Final = 2 * limits.ALERT_SEND_S * 1000
_GATHER_MS: Final = 2_000
_PAUSES_MS: Final = (0, 5_000, 20_000, 60_000, 300_000)  # by the number of recent messages
_RECENT_MS: Final = 1_200_000
_FAILURES_EACH: Final = 16  # are listed in one delivery, which must fit into a record


def destinations(view: View) -> dict[str, HookRecord]:
    """Return the alert of each destination, by `<alert>/<secret>`."""
    return {
        f"{keys.last(key)}/{secret}": entry.record
        for key, entry in view.scan(keys.HOOKS)
        if entry.record.alert is not None
        for secret in entry.record.alert.to
    }


def announce(view: View, found: Mapping[str, HealthRecord | None], now_ms: int) -> Txn | None:
    """Return one transaction for the subjects' health and news, so news is queued only once."""
    known = {subject: health for subject, health in found.items() if health is not None}
    announced: dict[str, dict[str, Announced]] = {subject: {} for subject in known}
    untold: dict[str, dict[str, int]] = {subject: {} for subject in known}
    told_of_days: dict[str, tuple[str, ...]] = dict.fromkeys(known, ())
    told_of_records: dict[str, dict[str, int]] = {subject: {} for subject in known}
    messages: dict[str, list[OwnMessage]] = {}
    for destination, hook in destinations(view).items() if known else ():
        name, secret = destination.split("/")
        has_room, bulletins = room_of(view, name) > 0, []
        for subject, health in known.items():
            last = health.announced.get(destination)
            last = last if last is not None and last.at_ms >= hook.created_ms else None
            news = news_for(view, hook, subject, health, last, now_ms) if has_room else None
            if news:
                bulletins.append(_bulletin(view, subject, health, last := news))
            if last is not None:
                announced[subject][destination] = last
            remarks = _remarks(view, hook, destination, subject, health, news) if has_room else {}
            bulletins += remarks.values()
            if SKIPPED in remarks or (health.skipped and destination in health.skipped.told):
                told_of_days[subject] += (destination,)
            if health.records is not None and UNPROCESSED in remarks:
                told_of_records[subject][destination] = health.records.at_ms
            elif told_ms := health.told_of_records.get(destination):
                told_of_records[subject][destination] = told_ms
        failures, left = _failure_news(view, destination, hook, known)
        for told in failures:
            last = announced[told.subject].get(destination)
            is_open = last is not None and last.news == "broken"
            if not is_open and owes_recovery(view, told.subject, told.separate):
                announced[told.subject][destination] = Announced("broken", now_ms, breaks=0)
        for subject, count in left.items():
            untold[subject][destination] = count
        if bulletins or failures:
            data = {"notices": msgspec.to_builtins(bulletins + failures)}
            is_more = all(_is_more(each, known, destination) for each in bulletins + failures)
            due_ms = _due_ms(view, name, secret, now_ms, is_patient=is_more)
            message = OwnMessage(ALERT_NEWS, secret, data, due_ms)
            messages.setdefault(name, []).append(message)
    updated = {
        key: replace(
            health,
            announced=announced[key],
            untold=untold[key],
            told_of_records=told_of_records[key],
            skipped=health.skipped and replace(health.skipped, told=told_of_days[key]),
        )
        for key, health in known.items()
    }
    return _with_deliveries(
        view, record_health(view, {**found, **updated}, now_ms), messages, now_ms
    )


def announce_finding(view: View, txn: Txn, subject: str, finding: HealthFinding) -> Txn | None:
    """Add news for every alert that has room to the transaction that records it for good."""
    bulletin = _about(view, subject)(finding.state, finding)
    data = {"notices": msgspec.to_builtins([bulletin])}
    messages: dict[str, list[OwnMessage]] = {}
    for destination in destinations(view):
        name, secret = destination.split("/")
        if room_of(view, name) > 0:
            due_ms = _due_ms(view, name, secret, finding.at_ms, is_patient=False)
            messages.setdefault(name, []).append(OwnMessage(ALERT_NEWS, secret, data, due_ms))
    return _with_deliveries(view, txn, messages, finding.at_ms)


def _is_more(bulletin: Bulletin, known: Mapping[str, HealthRecord], destination: str) -> bool:
    """Return whether a bulletin continues the failures or the records of an earlier one."""
    health = known[bulletin.subject]
    if bulletin.news == FAILED:
        return health.separate_count > bulletin.failures
    return bulletin.news == UNPROCESSED and destination in health.told_of_records


def _remarks(
    view: View,
    hook: HookRecord,
    destination: str,
    subject: str,
    health: HealthRecord,
    news: Announced | None,
) -> dict[str, Bulletin]:
    """Return the bulletins of skipped days and records that a destination lacks, by news."""
    findings = {}
    if health.skipped is None or destination not in health.skipped.told:
        recovers = news is not None and news.news == "recovered"
        findings[SKIPPED] = skipped_news(view, hook, subject, health, recovers=recovers)
    told_ms = max(health.told_of_records.get(destination, 0), hook.created_ms - 1)
    has_new_records = health.records is not None and health.records.at_ms > told_ms
    if has_new_records and _takes_failures(view, *destination.split("/")):
        findings[UNPROCESSED] = records_news(view, subject)
    return {
        kind: _about(view, subject)(kind, finding)
        for kind, finding in findings.items()
        if finding is not None
    }


def _with_deliveries(
    view: View, txn: Txn | None, messages: Mapping[str, list[OwnMessage]], now_ms: int
) -> Txn | None:
    for name, own in messages.items():
        assert txn is not None, "news changes its subject's record"
        queued = enqueue_own(view, name, own, now_ms)
        txn = replace(txn, checks=txn.checks + queued.checks, ops=txn.ops + queued.ops)
    return txn


def sent_together(view: View, key: Key[Delivery], due: Delivery) -> dict[Key[Delivery], Delivery]:
    """Return the deliveries that make up one message with a due delivery, oldest first."""
    if due.event.type != ALERT_NEWS:
        return {key: due}
    ledger = _ledger(view, keys.delivery_parts(key)[0], due.event.subject)
    return {key: each for key, each in ledger.items() if each.state == "pending"}


def claim_message(
    view: View, key: Key[Delivery], parts: Iterable[Key[Delivery]], now_ms: int
) -> Txn:
    """Return the transaction that claims a message, so that no other node repeats it."""
    entries = {each: entry for each in parts if (entry := view.get(each))}
    due = entries[key].record
    claimed = replace(due, claimed_until_ms=now_ms + CLAIM_MS, is_unconfirmed=may_have_arrived(due))
    checks = tuple(at(each, entry.revision) for each, entry in entries.items())
    return Txn(checks, ((key, encode(claimed)),), now_ms=now_ms)


def _ledger(view: View, name: str, secret: str) -> dict[Key[Delivery], Delivery]:
    return {
        key: entry.record
        for key, entry in view.scan(keys.deliveries_of(name))
        if (entry.record.event.type, entry.record.event.subject) == (ALERT_NEWS, secret)
    }


def _failure_news(
    view: View, destination: str, hook: HookRecord, known: Mapping[str, HealthRecord]
) -> tuple[list[Bulletin], dict[str, int]]:
    """Return a destination's bulletins of separate failures, and how many stay untold."""
    left = {
        subject: count
        for subject, health in known.items()
        if (count := _untold(view, subject, health, destination))
    }
    bulletins: list[Bulletin] = []
    room = _FAILURES_EACH if left and _takes_failures(view, *destination.split("/")) else 0
    for subject in list(left):
        failures = tuple(failures_for(hook, known[subject], left[subject]))
        if 0 < len(failures) <= room:
            room -= len(failures)
            count = left.pop(subject)
            bulletins.append(_about(view, subject)(FAILED, failures=count, separate=failures))
    return bulletins, left


def _untold(view: View, subject: str, health: HealthRecord, destination: str) -> int:
    stored = view.get(keys.health(subject))
    is_same = stored is not None and stored.record.created_ms == health.created_ms
    counted = stored.record.separate_count if stored and is_same else 0
    return health.untold.get(destination, 0) + health.separate_count - counted


def _takes_failures(view: View, name: str, secret: str) -> bool:
    is_waiting = any(each.state == "pending" for each in _ledger(view, name, secret).values())
    return room_of(view, name) > (limits.HOOK_PENDING // 2 if is_waiting else 0)


def _due_ms(view: View, name: str, secret: str, now_ms: int, *, is_patient: bool) -> int:
    times = {each.last_ms or each.due_ms for each in _ledger(view, name, secret).values()}
    last_ms = max(times, default=0)
    if last_ms > now_ms:
        return last_ms
    recent = sum(now_ms - at_ms < _RECENT_MS for at_ms in times)
    if recent and is_patient:
        recent += 1
    return max(now_ms + _GATHER_MS, last_ms + _PAUSES_MS[min(recent, len(_PAUSES_MS) - 1)])


def _bulletin(view: View, subject: str, health: HealthRecord, news: Announced) -> Bulletin:
    schedule = schedule_of(view, subject) if news.news == "recovered" else None
    return _about(view, subject)(
        news.news,
        None if news.news == "recovered" else health.problem or health.last,
        health.failures,
        news.breaks >= limits.ALERT_FLAP_BREAKS,
        failed_days=failed_advice(keys.last(subject), schedule, health),
    )


def _about(view: View, subject: str) -> partial[Bulletin]:
    """Begin a bulletin with the words by which users know its subject."""
    trigger = view.get(keys.trigger(keys.last(subject)))
    is_saved_job = keys.is_under(subject, keys.TRIGGERS) and trigger and trigger.record.is_manual
    noun = "saved job" if is_saved_job else ""
    return partial(Bulletin, subject, subject_name(view, subject), noun=noun)
