"""Run a function for each item of an iterable, as a bounded window of jobs with groups of items.

The window lists parts in the order of their items. Only the first part is waited for. It is then
replaced by its results, and by new parts for the items that have to be sent again.

Invariants
1. Each item yields exactly one result or failure, in order.
2. An item that may have started runs again only if the spec has `retry` or `idempotent`.
3. Memory is bounded by the window, however many items there are.
"""

from __future__ import annotations

import atexit
from collections import deque
from collections.abc import Generator, Iterable, Iterator, Sized
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any, Final

import msgspec

from actors.core.job.retry import may_retry
from actors.core.python.groups import ERRORS, FIRST, ITEMS, MEASURED, RAISES, SECONDS, VALUES
from actors.core.python.map_progress import MAP, RANGE, REPEATS, TOTAL
from actors.core.python.plain_json import to_json
from actors.errors import AskTimeout, Conflict, JobdError, NodeUnreachable, NotFound
from actors.limits import MAP_GROUP_BYTES, MAP_JOBS, REQUEUES
from actors.model.spec import Retry
from jobd.client import JobDetail
from jobd.client.flow import mint_key
from jobd.client.sent_files import sent_values
from jobd.functions.call import failure_of
from jobd.functions.definition import Definition
from jobd.functions.failure import JobFailed
from jobd.functions.group_size import GroupSize
from jobd.functions.progress import Progress

_POLL_S: Final = 1.0  # the progress line is redrawn this often
_NOT_FOR_MAPS: Final = ("trigger", "tasks", "idempotency", "input_schema", "output_schema")
_CAUSED_BY_AN_ITEM: Final = ("exit", "signal", "oom", "timeout", "idle_timeout", "output")


@dataclass
class _Group:
    """Consecutive items as JSON. `attempts` is set for one item that is retried by itself."""

    first: int
    items: list[str]
    attempts: int = 0
    job_id: str = ""
    losses: int = 0  # how often its result could not be fetched
    repeats: str = ""  # the value of the label `map.repeats`


_Part = _Group | list[Any]  # a list holds results and failures


def map_items(
    definition: Definition, items: Iterable[Any], *, return_exceptions: bool
) -> Generator[Any, None, None]:
    """Return the results of a `map`. Raises TypeError for a function that can't be mapped."""
    if not definition.signature.accepts(None):
        raise TypeError(f"{definition.name} can't be mapped, because it doesn't take one argument")
    if refused := [key for key in _NOT_FOR_MAPS if definition.keys().get(key) is not None]:
        raise TypeError(f"{definition.name} can't be mapped, because its spec has `{refused[0]}`")
    return _Map(definition, items).results(return_exceptions=return_exceptions)


class _Map:
    """One run of a `map`."""

    def __init__(self, definition: Definition, items: Iterable[Any]) -> None:
        self._definition = definition
        self._client = definition.client
        self._total = len(items) if isinstance(items, Sized) else None
        self._items = iter(items)
        self._taken = 0
        self._is_exhausted = False
        keys = self._client.run(sent_values(definition.keys()))  # uploads its files once
        self._keys = keys | {"labels": {**keys.get("labels", {}), MAP: mint_key()}}
        self._window: deque[_Part] = deque()
        self._progress = Progress(definition.name, self._total)
        slots = self._slots(keys.get("placement", {}).get("pool"))
        self._size = GroupSize(max(1, slots))
        self._width = min(MAP_JOBS, 2 * slots + 2)

    def _slots(self, pool: str | None) -> int:
        """Return how many jobs may run at once. A pool may grow to take all that wait in it."""
        if pool is None:
            return sum(node.slots_total for node in self._client.list_nodes() if node.state == "up")
        named = (each for each in self._client.pools.list() if each.name == pool)
        return sum(min(each.slots, each.ahead) for each in named)

    def results(self, *, return_exceptions: bool) -> Generator[Any, None, None]:
        """Yield the results, and cancel the jobs that are left when the caller stops."""
        atexit.register(self._cancel)  # the caller may never close this generator
        try:
            while part := self._first_part():
                if isinstance(part, _Group):
                    parts = list(self._outcome(part, self._wait(part)))
                    self._window.popleft()
                    self._window.extendleft(reversed(parts))
                    continue
                self._window.popleft()
                self._progress.erase()
                for result in part:
                    if isinstance(result, JobFailed):
                        if not return_exceptions:
                            raise result
                        self._progress.failed += 1
                    yield result
                self._progress.done += len(part)
        finally:
            self._progress.erase()
            self._cancel()
            atexit.unregister(self._cancel)

    def _cancel(self) -> None:
        groups, self._window = self._submitted(), deque()
        with suppress(JobdError):  # without a node, don't hide the error that ended the map
            for group in reversed(groups):  # those that wait first, or they would start
                with suppress(Conflict, NotFound):
                    self._client.cancel(group.job_id, "its map was cancelled")

    # -- submitting

    def _submitted(self) -> list[_Group]:
        return [part for part in self._window if isinstance(part, _Group) and part.job_id]

    def _first_part(self) -> _Part | None:
        """Fill the window with jobs, and return its first part. Return None at the end."""
        if self._window and isinstance(self._window[0], list):
            return self._window[0]
        groups = [part for part in self._window if isinstance(part, _Group)]
        room = self._width - sum(bool(group.job_id) for group in groups)
        for group in groups:
            if not group.job_id and (room > 0 or group is groups[0]):
                self._submit(group)
                room -= 1
        while room > 0 and (new := self._read_group()):
            self._window.append(new)
            self._submit(new)
            room -= 1
        return self._window[0] if self._window else None

    def _read_group(self) -> _Group | None:
        """Take the next items. Raises TypeError for an item that doesn't fit the function."""
        if self._is_exhausted:
            return None
        group, size, wanted = _Group(self._taken, []), 0, self._definition.signature.item_type
        most = self._size.next(None if self._total is None else self._total - self._taken)
        for index, item in enumerate(self._items, self._taken):
            text = to_json(item, f"item {index}")
            if problem := _mismatch(item, wanted):
                raise TypeError(f"item {index} doesn't fit {self._definition.name}: {problem}")
            group.items.append(text)
            size += len(text) + 1
            if len(group.items) >= most or size >= MAP_GROUP_BYTES:
                break
        else:
            self._is_exhausted = True
        self._taken += len(group.items)
        return group if group.items else None

    def _submit(self, group: _Group) -> None:
        keys = dict(self._keys)
        if group.attempts:
            key = "on_failure" if keys.get("on_failure") else "retry"
            keys[key] = {**keys[key], "max_attempts": group.attempts}
        items = msgspec.Raw(f"[{','.join(group.items)}]")
        keys["input"] = {
            ITEMS: items,
            FIRST: group.first,
            SECONDS: self._size.seconds,
            RAISES: bool(group.attempts),
        }
        last = group.first + len(group.items) - 1
        labels = {RANGE: f"{group.first}-{last}", TOTAL: self._total, REPEATS: group.repeats}
        keys["labels"] = keys["labels"] | {name: str(each) for name, each in labels.items() if each}
        group.job_id = mint_key()  # known in advance, in case Ctrl-C interrupts the request
        self._client.submit(keys, idempotency_key=group.job_id)

    # -- collecting

    def _wait(self, group: _Group) -> JobDetail:
        while True:
            self._progress.show(len(self._submitted()))
            with suppress(AskTimeout):
                return self._client.wait(group.job_id, timeout_s=_POLL_S)

    def _outcome(self, group: _Group, job: JobDetail) -> Iterator[_Part]:
        """Yield the parts that replace a group whose job has finished."""
        retry = Retry(**job.spec.get("retry", {}))
        may_repeat = bool(job.spec.get("idempotent")) or retry.max_attempts > 1
        if job.state != "succeeded":
            yield from self._failed(group, failure_of(self._client, job), may_repeat=may_repeat)
            return
        try:
            output = self._client.output(job)
        except (NodeUnreachable, NotFound) as error:  # large results are files on their node
            lost = JobFailed(f"the result is lost: {error}", job_id=job.id, reason="node_lost")
            if may_repeat and group.losses < REQUEUES:
                yield replace(group, job_id="", losses=group.losses + 1, repeats="lost")
            else:
                yield from self._failed(group, lost, may_repeat=False)
            return
        count = len(output[VALUES])
        first_s, rest_s, size_bytes = output[MEASURED]
        self._size.learn(count, first_s, rest_s, size_bytes, job.spec.get("timeout_ms", 0))
        results = self._results(group, job, output, retry)
        for is_retried, run in groupby(results, lambda result: isinstance(result, _Group)):
            together = list(run)
            yield from together if is_retried else [together]
        size = self._size.next(len(group.items) - count)
        for start in range(count, len(group.items), size):
            yield _Group(group.first + start, group.items[start : start + size])

    def _failed(self, group: _Group, failure: JobFailed, *, may_repeat: bool) -> list[_Part]:
        """Return a failure for each item of a failed job, or halves in which to find the cause."""
        half = len(group.items) // 2
        if half and may_repeat and failure.reason in _CAUSED_BY_AN_ITEM:
            halves = {group.first: group.items[:half], group.first + half: group.items[half:]}
            return [_Group(first, items, repeats="failed") for first, items in halves.items()]
        return [[failure.of_item(group.first + i) for i in range(len(group.items))]]

    def _results(self, group: _Group, job: JobDetail, output: Any, retry: Retry) -> list[Any]:
        """Return for each item that a job has done its result, its failure, or its retry."""
        results: list[Any] = output[VALUES]
        wanted = self._definition.signature.result_type
        if _mismatch(results, list[wanted]):  # type: ignore[valid-type]
            for i, result in enumerate(results):
                if problem := _mismatch(result, wanted):
                    message = f"{job.name} failed (output_schema): {problem}"
                    failure = JobFailed(message, job_id=job.id, reason="output_schema")
                    results[i] = failure.of_item(group.first + i)
        for position, (reason, summary, traceback) in output[ERRORS].items():
            i = int(position)
            if may_retry(retry, 1, reason, 1):
                attempts = retry.max_attempts - 1
                results[i] = _Group(group.first + i, [group.items[i]], attempts, repeats="failed")
                continue
            message = f"{job.name} failed: {summary}"
            failure = JobFailed(message, job_id=job.id, reason=reason, remote_traceback=traceback)
            results[i] = failure.of_item(group.first + i)
        return results


def _mismatch(value: Any, wanted: Any) -> str:
    """Return why a value doesn't have a type, or "" if it does."""
    try:
        msgspec.convert(value, wanted)
    except msgspec.ValidationError as error:
        return str(error)
    return ""
