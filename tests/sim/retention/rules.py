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
        self._alerted_ms = 0
        self.seen = Counter()

    def read_limits(self, files: Files) -> None:
        """Note the limits that `job get` names now. The owner reads them after each change."""
        if files.is_costly_result:
            self._named_limits[files] = self._screens.limits_of(files)

    def judge(self, step: Step, gone: list[tuple[Files, str]]) -> None:
        """Check the copies that a step has deleted, which the facts still have."""
        for files in dict.fromkeys(files for files, _ in gone):
            remaining = files.copies - {node for other, node in gone if other is files}
            if not files.is_costly_result:
                is_promised = files.keep_days or self._facts.is_last_backup(files)
                if is_promised and not (remaining or self._is_asked(files)):
                    self._check_report(files)  # they went before their promise had ended
            elif not files.copies:  # an evacuation has left them behind
                continue
            elif remaining and (files.is_set or files.job.has_record):
                is_deleted = self._screens.is_shown_as_deleted(files)
                need(not is_deleted, "job get", f"it says that {files} went in {step}")
            else:
                self._check_last_copy(files, step)
                if remaining:  # a folder goes with its job's record, and is reported once
                    files.origin = ""

    def _check_last_copy(self, files: Files, step: Step) -> None:
        is_asked, constraint = self._is_asked(files), self._constraint(files, step)
        self.seen["last copy", files.kind, "asked" if is_asked else constraint] += 1
        rule = "rule 2" if files.born_ms == self._facts.now_ms and not files.is_set else "rule 3"
        is_allowed = (is_asked or bool(constraint)) and not files.job.is_kept
        need(is_allowed, rule, f"the last copy of {files} went in {step}")
        need(self._screens.is_shown_as_deleted(files), "job get", f"it omits that {files} went")
        if not self._has_reached_owners_age(files):
            self._check_report(files)

    def _check_report(self, files: Files) -> None:
        need(self._screens.status_reports(files), "status", f"it omits that {files} went")
        self._untold.add((files.job.id, files.kind))

    def _is_asked(self, files: Files) -> bool:
        goes_with_record = not files.is_set and files.job.is_evicted_on_request
        return goes_with_record or self._has_reached_owners_age(files)

    def _has_reached_owners_age(self, files: Files) -> bool:
        """Only the present age spares a report. For a folder, it counts from the submission."""
        facts, job = self._facts, files.job
        if not files.is_set:
            is_old = facts.now_ms - job.submitted_ms >= facts.days["finished"] * DAY_MS
            is_earlier = job.submitted_ms <= facts.raised_ms["finished"]
            return is_old and "finished" in job.asked_ages and not (is_earlier or job.has_record)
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
        need(told == len(self._untold), "alert", f"{text!r} should tell of {self._untold}")
        need("jobctl job keep" in text, "alert", f"{text!r} has no remedy")
        self.seen["alert"] += 1
        self._untold, self._alerted_ms = set(), now_ms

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
                is_shown = self._screens.is_shown_as_deleted(files)
                need(is_shown, "job get", f"it omits that {files} went with their node")
        self._facts.drop([(files, node) for files in self._facts.on(node)])

    def _wanted_on(self, node: str) -> list[Files]:
        """A folder goes with its job's record, so a shorter age has asked for its deletion too."""
        costly = (files for files in self._facts.on(node) if files.is_costly_result)
        return [files for files in costly if files.is_set or not self._is_asked(files)]

    def check_records(self) -> None:
        """A result's record ends with its last copy, and not with another folder of its job."""
        for files in list(self._named_limits):
            if not files.copies:
                del self._named_limits[files]
                is_kept = self._screens.is_shown_as_kept(files)
                need(not is_kept, "job get", f"it still promises {files}")
            elif files.kind == "folder" and files.job.has_record:
                need(self._screens.is_shown_as_kept(files), "job get", f"it omits {files}")
