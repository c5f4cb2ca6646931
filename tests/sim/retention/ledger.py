"""The second oracle of the simulated year: the details in `docs/operations/retention.md`.

`rules.py` decides whether a last copy may go at all. This oracle checks the promises, the order of
deletion and the caches. It takes only the values of limits from the product.
"""

from __future__ import annotations

from collections import Counter
from enum import IntEnum

from actors import limits
from tests.sim.retention.facts import DAY_MS, DEFAULT_DAYS, HOUR_MS, Facts, Files, Job, Step
from tests.sim.violation import need

_PARTIAL_HOURS_MS = 2 * HOUR_MS  # the first and the current one; only whole hours count
_IN_FOLDERS = ("folder", "checkpoint")


class Class(IntEnum):
    """In the order of deletion."""

    EXPIRED = 0
    CACHE = 1
    OLD_INPUT = 2
    AGED = 3
    CHEAP = 4
    OVERDUE = 5
    SUPERSEDED = 6
    PROMISED = 7
    NEEDED = 8


class Ledger:
    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self.seen = Counter()

    # -- classes

    def _class(self, files: Files, node: str, *, surely: bool = False) -> Class:
        """A promise may last longer than it must. With `surely`, it has certainly ended."""
        facts, job = self._facts, files.job
        if files.kind == "input":
            return self._input_class(job, node)
        if self.is_cache(files, node):
            return Class.CACHE
        if job.is_kept:
            return Class.NEEDED
        age = _age_of(files)
        age_ms = (files.keep_days or facts.days.get(age, 1)) * DAY_MS
        has_date_passed = facts.now_ms - files.born_ms >= age_ms
        if files.keep_days or (job.is_costly and age in job.asked_ages):
            return Class.EXPIRED if has_date_passed else self._promised_class(files, node)
        if files.kind in _IN_FOLDERS and (surely or node != files.maker):
            has_date_passed = self._up_ms(files, node) >= age_ms  # an evacuation restarts it
        if not job.is_costly and files.kind == "artifacts" and age not in job.asked_ages:
            if facts.is_last_backup(files):
                return Class.PROMISED
            return Class.AGED if has_date_passed else Class.CHEAP
        if not job.is_costly or (files.kind == "logs" and not job.has_record):
            return Class.EXPIRED if has_date_passed else Class.CHEAP
        if not surely:
            is_over = files.fetchable_ms >= DEFAULT_DAYS.get(age, 1) * DAY_MS
        else:
            is_over = self._up_ms(files, node) >= age_ms + _PARTIAL_HOURS_MS
        if (is_over or (surely and files.kind in _IN_FOLDERS)) and has_date_passed:
            return Class.OVERDUE if job.has_record or files.is_set else Class.EXPIRED
        return self._promised_class(files, node)

    def _promised_class(self, files: Files, node: str) -> Class:
        job = files.job
        latest = self._facts.latest_costly_run.get((job.name, node), job)
        has_successor = job.name == "night" and latest is not job
        if has_successor and files.kind in _IN_FOLDERS:
            return Class.SUPERSEDED
        return Class.PROMISED

    def is_cache(self, files: Files, node: str) -> bool:
        facts, origin = self._facts, files.origin
        if (
            not files.is_set
            or node == origin
            or (files.job.has_copy_every and files.job.has_record)
        ):
            return False
        return origin in files.nodes and origin in facts.up and origin not in facts.drained

    def _up_ms(self, files: Files, node: str) -> int:
        """Return for how long a node has been up since it got some files."""
        return self._facts.up_ms[node] - files.up_ms[node]

    def _input_class(self, job: Job, node: str) -> Class:
        facts = self._facts
        if not job.has_record or node != facts.voter:
            return Class.EXPIRED
        if job.is_kept or not job.ended_ms or (job.has_checkpoint and not job.has_succeeded):
            return Class.NEEDED
        wait_ms = HOUR_MS if job.has_succeeded else facts.days["finished"] * DAY_MS
        return Class.OLD_INPUT if facts.now_ms - job.ended_ms >= wait_ms else Class.NEEDED

    def _aged(self) -> list[Files]:
        """Return the artifacts that have aged, wherever they are."""
        return [
            files
            for files in self._facts.files
            if any(self._class(files, node) == Class.AGED for node in files.nodes)
        ]

    def _having(self, node: str, *classes: Class) -> list[Files]:
        return [
            files
            for files in self._facts.on(node)
            if self._class(files, node, surely=True) in classes
        ]

    # -- deletions

    def judge(self, step: Step, gone: list[tuple[Files, str]]) -> None:
        """Check the copies that a step has deleted, and drop them from the facts."""
        classes = [self._class(files, node) for files, node in gone]
        before = [(files, node) for files in self._facts.files for node in files.nodes]
        is_crowded = bool(gone) and step.action == "trim" and self._is_crowded(step, surely=False)
        aged = self._aged() if gone else ()
        sets = {files for files, node in before if _limit_of(files, node) == "RESULTS"}
        self._facts.drop(gone)
        for (files, node), class_ in zip(gone, classes, strict=True):
            self.seen[files.kind, class_.name, step.action] += 1
            if files.kind == "checkpoint" and not files.copies:
                files.job.has_checkpoint = False
            what = f"{node} deleted {class_.name} {files} in {step}"
            need(class_ != Class.NEEDED, "rule 6" if files.kind == "input" else "job keep", what)
            if class_ == Class.CACHE:
                self._check_cache(step, files, what)
            elif class_ == Class.AGED and step.action == "trim" and len(sets) <= limits.RESULTS:
                need(len(aged) > limits.AGED_RESULTS <= len(self._aged()), "rule 2", what)
            elif class_ in (Class.OLD_INPUT, Class.AGED) and step.action == "cache":
                need(step.is_admitted and step.arriving > step.before.cache_room, "rule 6", what)
            elif class_ in (Class.OLD_INPUT, Class.AGED) and step.action == "take":
                need(step.is_admitted and step.arriving > step.before.room, "rule 6", what)
            elif class_ == Class.OLD_INPUT:
                need(self._admits(step) and not self._having(node, Class.CACHE), "rule 6", what)
            elif class_ == Class.EXPIRED or (class_ == Class.OVERDUE and is_crowded):
                continue
            elif step.action == "trim":
                self._check_limit(step, files, node, class_, before, what)
            else:
                self._check_room(step, class_, what)
        self._check_outcome(step)

    def _check_cache(self, step: Step, files: Files, what: str) -> None:
        if step.action == "prune" or not files.nodes:  # then its original is judged
            return
        room = step.before.cache_room if step.action == "cache" else step.before.room
        need(step.arriving > room or step.before.free <= step.before.marks[2], "rule 4", what)
        others = self._having(step.node, Class.CACHE)
        need(all(other.born_ms >= files.born_ms for other in others), "rule 4", what)

    def _check_limit(
        self, step: Step, files: Files, node: str, class_: Class, before: list, what: str
    ) -> None:
        need(files.kind != "logs" or class_ <= Class.OVERDUE, "rule 1", what)
        limit = _limit_of(files, node)
        counted = {
            other
            for other, holder in before
            if _limit_of(other, holder) == limit and (other.is_set or holder == node)
            if limit != "KEPT_FOLDERS" or other.job.has_succeeded == files.job.has_succeeded
        }
        amount = sum(other.size for other in counted) if files.kind == "logs" else len(counted)
        if limit == "KEPT_FOLDERS" and not files.job.has_succeeded:
            amount += step.before.empty_folders
        need(amount > vars(limits).get(limit, amount), "rule 1", what)
        for other in counted:
            if holders := other.nodes if other.is_set else other.nodes & {node}:
                its = max(self._class(other, holder, surely=True) for holder in holders)
                need(its >= min(class_, Class.SUPERSEDED), "rule 1", f"{what} before {other}")

    def _check_room(self, step: Step, class_: Class, what: str) -> None:
        need(class_ != Class.PROMISED, "rule 1", what)
        need(step.action in ("clean", "receive"), "rule 4", what)
        need(not self._having(step.node, Class.CACHE), "rule 4", what)
        free = step.before.free - step.arriving
        is_low = free <= step.before.marks[2]
        need(is_low or (self._admits(step) and class_ != Class.SUPERSEDED), "rule 2", what)
        if step.action == "receive" and not is_low:
            need(not self._having(step.node, Class.OLD_INPUT), "rule 6", what)
        if class_ > Class.AGED:
            aged = self._having(step.node, Class.AGED)
            # An evacuation's files are pinned for some minutes after their arrival.
            idle = [e for e in aged if self._up_ms(e, step.node) > limits.FILE_PIN_S * 1000]
            need(not idle, "rule 2", f"{what} before {idle}")
        if class_ >= Class.OVERDUE:
            ends_shortage = any(free <= mark < step.after.free for mark in step.before.marks)
            need(ends_shortage or self._admits(step), "rule 2", f"{what}, in vain")
        if class_ == Class.SUPERSEDED:
            need(not self._having(step.node, Class.OVERDUE), "rule 1", what)

    def _admits(self, step: Step) -> bool:
        return step.action == "receive" and step.is_admitted and step.arriving > step.before.room

    def _is_crowded(self, step: Step, *, surely: bool) -> bool:
        sizes = [
            files.size
            for files in self._facts.on(step.node)
            if self._class(files, step.node, surely=surely) == Class.OVERDUE
        ]
        return len(sizes) > limits.OVERDUE_RESULTS

    # -- what should have been deleted

    def _check_outcome(self, step: Step) -> None:
        after = step.after
        if step.action == "prune":
            need(not self._having(step.node, Class.CACHE), "rule 4", f"caches outlast {step}")
        elif step.action == "cache" and step.is_admitted:
            need(after.cache_room >= 0, "rule 4", f"uploads lack their quarter after {step}")
        elif step.action == "cache":
            self.seen["not copied"] += 1
            room = after.cache_room + self._size(
                step.node, Class.CACHE, Class.OLD_INPUT, Class.AGED
            )
            need(room < step.arriving, "rule 4", f"older caches could have admitted {step}")
        elif step.action == "receive" and not step.is_admitted:
            self.seen["refused"] += 1
            room = after.room + self._size(step.node, Class.CACHE, Class.OLD_INPUT, Class.AGED)
            need(room < step.arriving, "rule 6", f"caches and inputs could have admitted {step}")
        elif step.action == "clean" and after.free <= after.marks[0]:
            self.seen["stopped"] += 1
            free = after.free + self._size(step.node, Class.CACHE, Class.OVERDUE, Class.SUPERSEDED)
            need(free <= after.marks[0], "rule 2", f"the shortage could have ended in {step}")

    def _size(self, node: str, *classes: Class) -> int:
        return sum(files.size for files in self._having(node, *classes))

    def trimmed(self, step: Step) -> None:
        """Check a node that has just applied all of its ages and limits."""
        need(not self._is_crowded(step, surely=True), "rule 2", f"too much is overdue in {step}")
        need(len(self._aged()) <= limits.AGED_RESULTS, "rule 2", f"too much has aged in {step}")
        late = [files for files in self._having(step.node, Class.EXPIRED) if files.kind != "input"]
        need(not late, "rule 3", f"{late} should have gone")

    def evicted(self, job: Job) -> None:
        """Check a job whose record has left the store."""
        need(not job.is_kept, "job keep", f"{job} lost its record")
        is_old = self._facts.now_ms - job.ended_ms >= self._facts.days["finished"] * DAY_MS
        need(is_old, "rule 1", f"{job} lost its record")
        if not (job.is_costly or job.asked_ages):
            its = [files for files in self._facts.files if files.job is job and files.is_set]
            lasting = [files for files in its if files.kind == "artifacts" and not files.keep_days]
            need(not lasting, "rule 2", f"{job} lost its record before {lasting}")


def _age_of(files: Files) -> str:
    """Return the name of the cluster's age for some files, if it has one."""
    if files.kind == "checkpoint" and files.job.has_record and not files.job.has_succeeded:
        return "finished"  # without the record, it has only a folder's day
    return "artifacts" if files.kind == "output" else files.kind


def _limit_of(files: Files, node: str) -> str:
    """Return the name of the limit that counts some files, if there is one."""
    if files.kind == "folder" and (files.has_artifacts or node != files.maker):
        return ""
    if files.kind == "folder" or (files.kind == "checkpoint" and files.job.has_succeeded):
        return "LEFT_FOLDERS" if files.job.is_costly else "KEPT_FOLDERS"
    return {"artifacts": "RESULTS", "output": "RESULTS", "logs": "LOG_KEEP_BYTES"}.get(
        files.kind, ""
    )
