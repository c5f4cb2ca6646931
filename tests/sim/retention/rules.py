"""The oracle for rules 2 and 3 of `docs/start/rules.md`.

2. Whatever costly work writes beside its sent code is kept, even if nobody has named it.
3. The last copy of a costly result goes only if its owner has asked for that, if its disk is low,
   or at a limit that `job get` names. JobD says when it goes, in `status` and in one alert a day.

It knows the owner's `Facts` and his `Screens`, and none of the product's decisions.
"""

from __future__ import annotations

from collections import Counter
from math import inf

from actors import limits
from tests.sim.retention.facts import DAY_MS, Facts, Files, Step
from tests.sim.retention.screens import Screens
from tests.sim.violation import need


class Rules:
    def __init__(self, facts: Facts, screens: Screens) -> None:
        self._facts, self._screens = facts, screens
        self._named_limits: dict[Files, set[str]] = {}
        self._untold: set[tuple[str, str]] = set()  # the job and the kind of each loss
        self._may_be_told = False  # of a deletion that needs no alert
        self._alerted_ms = 0
        self.seen = Counter()

    def read_limits(self, files: Files) -> None:
        """Note the limits that `job get` names now. The owner reads them after each change."""
        if not files.is_costly_result:
            return
        earlier = self._named_limits.get(files, set()) if _shares_its_line(files) else set()
        self._named_limits[files] = earlier | self._screens.limits_of(files)

    def judge(self, step: Step, gone: list[tuple[Files, str]]) -> None:
        """Check the copies that a step has deleted, which the facts still have."""
        for files in dict.fromkeys(files for files, _ in gone):
            remaining = files.copies - {node for other, node in gone if other is files}
            if not files.is_costly_result:
                goes_early = files.keep_days and not (remaining or self._is_asked(files))
                self._may_be_told |= bool(goes_early)  # before its `keep` has ended
            elif not files.copies:  # an evacuation has left them behind
                self._may_be_told = True
            elif remaining:
                self._check_still_kept(files, step)
            else:
                self._check_last_copy(files, step)

    def _check_still_kept(self, files: Files, step: Step) -> None:
        if not (_shares_its_line(files) or self._is_asked(files)):
            is_deleted = self._screens.is_shown_as_deleted(files)
            need(not is_deleted, "job get", f"it says that {files} went with one copy in {step}")

    def _check_last_copy(self, files: Files, step: Step) -> None:
        is_asked, constraint = self._is_asked(files), self._constraint(files, step)
        self.seen["last copy", files.kind, "asked" if is_asked else constraint] += 1
        rule = "rule 2" if files.born_ms == self._facts.now_ms and not files.is_set else "rule 3"
        is_allowed = (is_asked or bool(constraint)) and not files.job.is_kept
        need(is_allowed, rule, f"the last copy of {files} went in {step}")
        need(self._screens.is_shown_as_deleted(files), "job get", f"it omits that {files} went")
        if not is_asked:
            need(self._screens.status_reports(files), "status", f"it omits that {files} went")
            self._untold.add((files.job.id, files.kind))
        elif constraint or self._is_older_than_its_age(files):
            self._may_be_told = True

    def _is_older_than_its_age(self, files: Files) -> bool:
        """Once a job's record is gone, JobD can't tell which of two ages has ended it."""
        return not files.is_set and files.job.submitted_ms <= self._facts.changed_ms["finished"]

    def _is_asked(self, files: Files) -> bool:
        facts, job = self._facts, files.job
        if not files.is_set:  # they go with their job's record
            return job.is_evicted_on_request
        days = files.keep_days or (
            facts.days["artifacts"] if "artifacts" in job.asked_ages else inf
        )
        return facts.now_ms - files.born_ms >= days * DAY_MS

    def _constraint(self, files: Files, step: Step) -> str:
        """Return the low disk or the named limit that allows a last copy to go, or ""."""
        if step.action in ("clean", "receive") and step.is_low and files.copies == {step.node}:
            return "low disk"
        return min(self._reached_limits(files, step) & self._named_limits[files], default="")

    def _reached_limits(self, files: Files, step: Step) -> set[str]:
        if step.action == "receive" and files.is_set and files.nodes == {step.node}:
            is_reached = step.before.files + step.arriving > step.before.total // 2
            return {"share for files"} if is_reached else set()
        if step.action != "trim":
            return set()
        results = [other for other in self._facts.files if other.kind != "input"]
        here = [other for other in results if step.node in other.nodes]
        counts = {}
        if files.copies == {step.node}:
            counts["OVERDUE_RESULTS"] = sum(map(self._may_be_overdue, here))
        if files.is_set:
            counts["RESULTS"] = sum(other.is_set for other in results)
        else:
            counts["LEFT_FOLDERS"] = sum(
                not other.is_set and other.kind != "logs" for other in here
            )
        if not (files.is_set or files.job.has_record):
            counts["OVERDUE_RECORDS"] = files.job.records_at_eviction
        return {name for name, count in counts.items() if count > vars(limits)[name]}

    def _may_be_overdue(self, files: Files) -> bool:
        days = 1 if files.kind in ("folder", "checkpoint") else 7
        return files.job.is_costly and self._facts.now_ms - files.born_ms >= days * DAY_MS

    # -- alerts

    def alerted(self, messages: list[str]) -> None:
        """Check the alerts that the voter has just sent."""
        now_ms = self._facts.now_ms
        is_due = now_ms >= self._alerted_ms + DAY_MS
        need(len(messages) <= is_due, "alert", f"{messages} follow another alert within a day")
        if not messages:
            need(not (is_due and self._untold), "alert", f"none tells of {self._untold}")
            return
        (text,) = messages
        told = self._screens.count_of_results(text)
        need(told >= len(self._untold), "alert", f"{text!r} doesn't tell of all {self._untold}")
        need("jobctl job keep" in text, "alert", f"{text!r} has no remedy")
        is_true = bool(self._untold) or self._may_be_told or "the logs of" in text
        need(is_true, "alert", f"{text!r} is a false alarm")
        self.seen["alert"] += 1
        self._untold, self._may_be_told, self._alerted_ms = set(), False, now_ms

    # -- the owner's commands

    def taken(self, files: Files, taker: str, rooms: dict[str, int]) -> None:
        """Check the node to which an evacuation has given some files."""
        facts = self._facts
        if files.is_set and files.kind != "input":
            staying = rooms.keys() - facts.drained
            left = {node: rooms[node] - files.size * (node not in files.nodes) for node in staying}
            need(left[taker] == max(left.values()), "evacuation", f"{taker} took {files}: {left}")
        if taker not in files.nodes:
            facts.add(files, taker)
        files.origin = taker
        self.seen["evacuated", files.kind] += 1

    def evacuated(self, node: str, listed: set[str]) -> None:
        """Check an evacuation, which has ended with problems for the `listed` jobs."""
        for files in self._wanted_on(node):
            if files.origin == node:  # a cache is no evacuated copy
                need(files.job.id in listed, "evacuation", f"it silently leaves {files}")
                self.seen["not evacuated", files.kind] += 1

    def removed(self, node: str, listed: set[str]) -> None:
        """Check the removal of a node, which has warned of the `listed` jobs."""
        for files in self._wanted_on(node):
            if files.copies == {node}:
                self.seen["last copy", files.kind, "removed"] += 1
                need(files.job.id in listed, "removal", f"it silently takes {files}")
        self._facts.drop([(files, node) for files in self._facts.on(node)])

    def _wanted_on(self, node: str) -> list[Files]:
        """Leave out the folders of the jobs that an age of the owner's has already deleted."""
        costly = (files for files in self._facts.on(node) if files.is_costly_result)
        return [files for files in costly if files.is_set or not self._is_asked(files)]

    def check_records(self) -> None:
        """A result's record ends with its last copy."""
        for files in list(self._named_limits):
            if not files.copies:
                del self._named_limits[files]
                if not _shares_its_line(files):
                    is_kept = self._screens.is_shown_as_kept(files)
                    need(not is_kept, "job get", f"it still promises {files}")


def _shares_its_line(files: Files) -> bool:
    """`job get` has one line for all folders of a job, so it can't tell which of them remain."""
    return files.kind == "folder" and files.job.attempts > 1
