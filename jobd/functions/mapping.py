"""Run a function for each item of an iterable, as a bounded window of jobs with groups of items.

A finished job leaves the window at once. Its results wait for their turn, and the items that have
to be sent again form new groups. Groups and results are kept under the index of their first item.

Invariants
1. Each item yields exactly one result or failure.
2. An item that may have started runs again only if the spec has `retry` or `idempotent`.
3. Memory is bounded by the window and `MAP_WAITING_BYTES`, however many items there are.
4. A rate limit counts jobs, so under such a limit the groups keep their first size of one item.
   They also do if a limit's key depends on the item.
5. With `cache`, each item is an ordinary call, so that its key doesn't depend on its neighbors.
"""

from __future__ import annotations

import atexit
import time
from collections.abc import Generator, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import groupby
from typing import Any, Final, NamedTuple

import msgspec

from actors.core.python.conversion import mismatch
from actors.core.python.failures import exit_code_in, failure_message, split_reason
from actors.core.python.groups import (
    ARGUMENTS,
    CAUSED_BY_AN_ITEM,
    ERRORS,
    FIRST,
    ITEMS,
    LOAD,
    MEASURED,
    RAISES,
    SECONDS,
    VALUES,
)
from actors.core.python.map_progress import MAP, RANGE, REPEATS, TOTAL
from actors.core.python.plain_json import NotJson
from actors.errors import AskTimeout, Conflict, JobdError, NodeUnreachable, NotFound, TooLarge
from actors.limits import MAP_WAITING_BYTES, REQUEUES
from actors.model.spec import Retry
from jobd.client import Accepted, JobDetail
from jobd.client.endpoints import Ops
from jobd.client.jobs import wait_for
from jobd.client.operation import mint_key
from jobd.client.retry import REFUSALS, outlasting
from jobd.client.sent_files import with_spec
from jobd.client.work_notices import notices_of
from jobd.functions.arguments import with_argument_files
from jobd.functions.awaited import claim
from jobd.functions.call import failure_of
from jobd.functions.definition import Definition
from jobd.functions.failure import JobFailed
from jobd.functions.group_size import GroupSize
from jobd.functions.items import Item, Items, input_of_group
from jobd.functions.key_templates import limits_of_group
from jobd.functions.map_width import MapWidth
from jobd.functions.progress import Progress
from jobd.functions.results import sized_output
from jobd.functions.spec_keys import NOT_FOR_MAPS
from jobd.notices import log_notice

_FIRST_POLL_S: Final = 0.1
_POLL_S: Final = 1.0  # at least this often, other jobs are collected and the progress is redrawn
_NARROW_S: Final = 15.0  # the longest wait for a first result before further jobs are queued
_ITEM_BYTES: Final = 64  # that a value takes in memory, besides its text
_FAILURE_BYTES: Final = 1024  # likewise
_UNFINISHED: Final = ["scheduled", "waiting", "pending", "running"]


@dataclass
class _Group:
    """Consecutive items as JSON. `attempts` is set for one item that is retried by itself."""

    first: int
    items: list[str]
    attempts: int = 0
    job_id: str = ""
    losses: int = 0  # how often its result could not be fetched
    repeats: str = ""  # the value of the label `map.repeats`
    submitted_s: float = 0.0
    delay_ms: int | None = None  # that its only item has asked for

    @property
    def size_bytes(self) -> int:
        return sum(map(len, self.items)) + _ITEM_BYTES * len(self.items)


class _Results(NamedTuple):
    """The results and failures of consecutive items, and about how much memory they take."""

    first: int
    values: list[Any]
    size_bytes: int


_Part = _Group | _Results


def map_items(
    definition: Definition, items: Iterable[Any], *, return_exceptions: bool, ordered: bool
) -> Generator[Any, None, None]:
    """Return the results of a `map`. Raises TypeError for a function that can't be mapped."""
    if not definition.signature.accepts(None):
        raise TypeError(f"{definition.name} can't be mapped, because it doesn't take one argument")
    if refused := [key for key in NOT_FOR_MAPS if definition.keys().get(key) is not None]:
        raise TypeError(f"{definition.name} can't be mapped, because its spec has `{refused[0]}`")
    return _Map(definition, items, return_exceptions=return_exceptions).results(ordered=ordered)


def _seconds_in_pool(job: JobDetail) -> float:
    if not (job.pool and job.started_at and job.finished_at):
        return 0.0
    started, finished = map(datetime.fromisoformat, (job.started_at, job.finished_at))
    return (finished - started).total_seconds()


class _Map:
    """One run of a `map`."""

    def __init__(
        self, definition: Definition, items: Iterable[Any], *, return_exceptions: bool
    ) -> None:
        self._definition = definition
        self._client = definition.client
        self._returns_exceptions = return_exceptions
        self._items = Items(items, definition)
        keys = definition.prepared(definition.keys())  # uploads its files once
        labels = {MAP: mint_key(), **definition.owner_label(of_attempt=True)}
        self._keys = keys | {"labels": {**keys.get("labels", {}), **labels}}
        self._has_item_in_key = definition.signature.item_name in definition.key_arguments
        self._is_cached = bool(keys.get("cache"))
        self._unsent: dict[int, _Group] = {}
        self._window: dict[int, _Group] = {}  # the groups that have a job, the oldest first
        self._finished: dict[int, _Results] = {}
        self._logged_codes: set[str] = set()
        self._waiting_bytes = 0  # of the unsent groups and the finished results
        self._next = 0  # the index of the next result, if they come in order
        self._progress = Progress(definition.name, self._items.total)
        self._size = GroupSize()
        self._width = MapWidth(self._client, keys.get("placement", {}).get("pool"))

    def results(self, *, ordered: bool) -> Generator[Any, None, None]:
        """Yield the results, and cancel the jobs that are left when the caller stops."""
        atexit.register(self._cancel)  # the caller may never close this generator
        try:
            while True:
                first = self._next if ordered else next(iter(self._finished), -1)
                if (part := self._finished.pop(first, None)) is None:
                    self._fill()
                    if not self._window:
                        return
                    self._collect()
                    self._width.note_result(is_probing=self._size.is_probing)
                    continue
                self._next += len(part.values)
                self._waiting_bytes -= part.size_bytes
                self._progress.erase()
                for result in part.values:
                    if isinstance(result, JobFailed) and not self._returns_exceptions:
                        raise result
                    yield result
        finally:
            self._progress.erase()
            self._cancel()
            atexit.unregister(self._cancel)

    def _cancel(self) -> None:
        groups, self._window = self._window, {}
        with suppress(JobdError):  # without a node, don't hide the error that ended the map
            for group in reversed(groups.values()):  # those that wait first, or they would start
                with suppress(Conflict, NotFound):
                    self._client.cancel(group.job_id, "its map was cancelled")

    @property
    def _is_full(self) -> bool:
        """Whether only the earliest group should advance: much waits, or a failure ends the map."""
        is_doomed = self._progress.failed > 0 and not self._returns_exceptions
        return is_doomed or self._waiting_bytes >= MAP_WAITING_BYTES

    # -- submitting

    def _fill(self) -> None:
        """Fill the window. The earliest group always gets a job, because the caller needs it."""
        for first in sorted(self._unsent):
            is_earliest = all(first < other for other in self._window)
            if not is_earliest and (self._is_full or len(self._window) >= self._width.jobs):
                return
            group = self._unsent.pop(first)
            self._waiting_bytes -= group.size_bytes
            self._submit(group)
        while len(self._window) < self._width.jobs and not self._is_full:
            size = self._size.next(self._items.remaining, self._width.slots)
            first, items = self._items.take(1 if self._is_cached else size)
            if not items:
                return
            self._submit(_Group(first, items))

    def _spec_of(self, group: _Group) -> dict[str, Any]:
        if self._is_cached and isinstance(item := group.items[0], Item):
            return self._definition.call_spec(item.arguments, self._keys)
        keys, given = dict(self._keys), input_of_group(group.items)
        if given.tagged:
            keys["tagged_input"] = True
        if group.attempts:
            key = "on_failure" if keys.get("on_failure") else "retry"
            keys[key] = {**keys[key], "max_attempts": group.attempts}
        if group.delay_ms:
            keys["trigger"] = {"delay": f"{group.delay_ms}ms"}
        items = msgspec.Raw(f"[{','.join(group.items)}]")
        keys["input"] = given
        given |= {
            ITEMS: items,
            FIRST: group.first,
            SECONDS: self._size.seconds,
            RAISES: bool(group.attempts),
        }
        if names := self._definition.key_arguments:
            signature = self._definition.signature
            arguments = keys["input"][ARGUMENTS] = signature.defaults(names - {signature.item_name})
            if self._has_item_in_key:
                arguments[signature.item_name] = msgspec.Raw(group.items[0].encode())
            keys["concurrency"] = limits_of_group(keys["concurrency"])
        return keys

    def _submit(self, group: _Group) -> None:
        keys = with_argument_files(self._spec_of(group))
        last = group.first + len(group.items) - 1
        labels = {RANGE: f"{group.first}-{last}", TOTAL: self._items.total, REPEATS: group.repeats}
        keys["labels"] = keys["labels"] | {name: str(each) for name, each in labels.items() if each}
        group.job_id = mint_key()  # known in advance, in case Ctrl-C interrupts the request
        group.submitted_s = time.monotonic()
        self._window[group.first] = group
        request = Ops.submit_job().with_key(group.job_id).into(Accepted)
        request = request.with_headers(claim(self._definition.detached))
        try:
            with outlasting(unless=REFUSALS):
                sent = self._client.run(with_spec(request, keys))
        except TooLarge as error:
            raise TooLarge(f"the job of item {group.first}: {error.message}") from None
        group.job_id = sent.id

    # -- collecting

    def _collect(self) -> None:
        """Wait for the earliest group. If it takes long, collect the others that have finished."""
        earliest, poll_s = self._window[min(self._window)], _FIRST_POLL_S
        narrow_from_s = earliest.submitted_s
        while True:
            self._progress.show(len(self._window))
            with outlasting(unless=REFUSALS):
                has_grown = self._width.has_grown(len(self._window))
            if self._take(earliest, poll_s) or has_grown:
                return
            others = [] if self._is_full or len(self._window) == 1 else self._ended()
            if sum(not self._is_full and self._take(group, 0) for group in others):
                return
            if self._width.is_narrow and self._is_starting(earliest):
                narrow_from_s = time.monotonic()
            if self._width.is_narrow and time.monotonic() > narrow_from_s + _NARROW_S:
                self._width.is_narrow = False
                return
            poll_s = min(2 * poll_s, _POLL_S)

    @outlasting(unless=REFUSALS)
    def _is_starting(self, group: _Group) -> bool:
        """Return whether a pool has yet to start a job, so that its items may still be quick."""
        is_in_pool = self._keys.get("placement", {}).get("pool")
        return bool(is_in_pool and self._client.get_job(group.job_id).pool_wait)

    @outlasting(unless=REFUSALS)
    def _ended(self) -> list[_Group]:
        """Return the groups whose jobs aren't known to be unfinished."""
        if not self._width.sees_cluster:
            return list(self._window.values())
        age_s = time.monotonic() - next(iter(self._window.values())).submitted_s
        jobs = self._client.list_jobs(
            label=f"{MAP}={self._keys['labels'][MAP]}",
            state=_UNFINISHED,
            since=f"{int(age_s) + 60}s",
            limit=len(self._window),
        )
        unfinished = {job.id for job in jobs}
        return [group for group in self._window.values() if group.job_id not in unfinished]

    def _take(self, group: _Group, wait_s: float) -> bool:
        """Replace a group by its outcome if its job finishes in time, and return whether it did."""
        try:
            with outlasting(unless=REFUSALS):
                job = self._client.run(wait_for(group.job_id, "terminal", wait_s, repeats=True))
        except AskTimeout:
            return False
        self._log_new_notices(job)
        parts = list(self._outcome(group, job))
        del self._window[group.first]
        for part in parts:
            self._waiting_bytes += part.size_bytes
            if isinstance(part, _Group):
                self._unsent[part.first] = part
                continue
            self._finished[part.first] = part
            self._progress.done += len(part.values)
            self._progress.failed += sum(isinstance(each, JobFailed) for each in part.values)
        return True

    def _log_new_notices(self, job: JobDetail) -> None:
        """Log each code once for the whole map."""
        for notice in notices_of(job):
            if notice.code not in self._logged_codes:
                self._logged_codes.add(notice.code)
                log_notice(notice, f"{job.name} (job {job.id})")

    def _outcome(self, group: _Group, job: JobDetail) -> Iterator[_Part]:
        """Yield the parts that replace a group whose job has finished."""
        retry = Retry(**job.spec.get("retry", {}))
        may_repeat = bool(job.spec.get("idempotent")) or retry.max_attempts > 1
        if job.state != "succeeded":
            yield from self._failed(group, failure_of(self._client, job), may_repeat=may_repeat)
            return
        try:
            with outlasting(unless=REFUSALS):
                output, size_bytes = sized_output(self._client, job.id)
        except (NodeUnreachable, NotFound) as error:  # large results are files on their node
            lost = JobFailed(f"the result is lost: {error}", job_id=job.id, reason="node_lost")
            if may_repeat and group.losses < REQUEUES:
                yield replace(group, job_id="", losses=group.losses + 1, repeats="lost")
            else:
                yield from self._failed(group, lost, may_repeat=False)
            return
        if self._is_cached:
            result = self._typed(output, job, group.first)
            yield _Results(group.first, [result], size_bytes + _ITEM_BYTES)
            return
        count = len(output[VALUES])
        first_s, rest_s, size_bytes = output[MEASURED]
        has_rate = any("per_ms" in limit for limit in job.spec.get("concurrency", ()))
        if not (has_rate or self._has_item_in_key):  # invariant 4
            self._size.learn(
                count,
                first_s,
                rest_s,
                size_bytes,
                job.spec.get("timeout_ms", 0),
                output.get(LOAD, 0.0),
                max(0, _seconds_in_pool(job) - first_s - rest_s),
            )
        results = self._results(group, job, output, retry)
        first, item_bytes = group.first, size_bytes // count + _ITEM_BYTES
        for is_retried, run in groupby(results, lambda result: isinstance(result, _Group)):
            together = list(run)
            size_bytes = len(together) * item_bytes
            yield from together if is_retried else [_Results(first, together, size_bytes)]
            first += len(together)
        size = self._size.next(len(group.items) - count, self._width.slots)
        for start in range(count, len(group.items), size):
            yield _Group(group.first + start, group.items[start : start + size])

    def _failed(self, group: _Group, failure: JobFailed, *, may_repeat: bool) -> list[_Part]:
        """Return a failure for each item of a failed job, or halves in which to find the cause."""
        half = len(group.items) // 2
        if half and may_repeat and failure.reason in CAUSED_BY_AN_ITEM:
            halves = {group.first: group.items[:half], group.first + half: group.items[half:]}
            return [_Group(first, items, repeats="failed") for first, items in halves.items()]
        failures = [failure.of_item(group.first + i) for i in range(len(group.items))]
        item_bytes = len(failure.message) + len(failure.remote_traceback) + _FAILURE_BYTES
        return [_Results(group.first, failures, len(failures) * item_bytes)]

    def _results(self, group: _Group, job: JobDetail, output: Any, retry: Retry) -> list[Any]:
        """Return for each item that a job has done its result, its failure, or its retry."""
        results: list[Any] = output[VALUES]
        wanted = self._definition.signature.result
        if not wanted.is_plain or mismatch(results, list[wanted.schema_type]):  # type: ignore[name-defined]
            results = [self._typed(each, job, group.first + i) for i, each in enumerate(results)]
        for position, (reason, summary, traceback) in output[ERRORS].items():
            from actors.core.job.waiting.retry import may_retry  # its package takes long to load

            i = int(position)
            if may_retry(retry, 1, reason, exit_code_in(summary)):
                attempts = retry.max_attempts - 1
                results[i] = _Group(group.first + i, [group.items[i]], attempts, repeats="failed")
                results[i].delay_ms = split_reason(reason)[1]
                continue
            message = failure_message(job.name, summary)
            failure = JobFailed(message, job_id=job.id, reason=reason, remote_traceback=traceback)
            results[i] = failure.of_item(group.first + i)
        return results

    def _typed(self, result: Any, job: JobDetail, index: int) -> Any:
        """Return an item's result in its annotated type, or a failure if it doesn't fit."""
        wanted = self._definition.signature.result
        try:
            if not (wanted.is_plain and (problem := mismatch(result, wanted.schema_type))):
                return wanted.decode(result, "the result")
        except NotJson as error:
            problem = error.message
        message = failure_message(job.name, problem, "output_schema")
        return JobFailed(message, job_id=job.id, reason="output_schema").of_item(index)
