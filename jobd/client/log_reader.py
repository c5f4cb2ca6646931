"""Read a job's logs as far as they are written. Both `jobctl` and the library read them this way.

Most logs fit in the first pages, which are ordinary requests. One stream then brings the rest,
however many tasks and lines there are. `jobctl` loads this module, so pages stay plain JSON.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Generator, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, Generic, TypeVar

from actors.errors import NotFound, Unavailable
from actors.limits import LIST_ITEMS
from jobd.api.base.exchange import ApiItem
from jobd.api.base.log_cursor import LogCursor
from jobd.client.endpoints import Ops
from jobd.client.flow import Items
from jobd.client.operation import ItemStream, Operation

if TYPE_CHECKING:
    from jobd.client.json_views import LogPageJson


T = TypeVar("T")

_REQUESTS_BEFORE_STREAM: Final = 2  # a running task needs a second page to find its end


def read_log(
    job_id: str,
    tasks: range,
    items_of: Callable[[LogPageJson], Iterable[T]],
    *,
    attempt: int | None = None,
    since: str | None = None,
    stream: str | None = None,
    tail: int | None = None,
) -> Items[T]:
    """List the `items_of` each page, oldest first. `tasks` has either one task or all of them.

    Without `attempt`, each task's last attempt is read. `tail` is how many of its last lines.
    """
    filters = {"since": since, "stream": stream}
    task = tasks.start if len(tasks) == 1 else None
    rest = Ops.stream_log_pages(job_id, task=task, attempt=attempt, tail=tail, **filters)
    pages, requests = _Pages(rest, tasks, tail, items_of), 0
    while not pages.is_over:
        query = pages.cursor.query(attempt, tail) | filters
        yield pages.take((yield Ops.read_logs(job_id, limit=LIST_ITEMS, **query)))
        requests += 1
        if requests == _REQUESTS_BEFORE_STREAM and not pages.is_over:
            # A node of 0.9.0 lacks the stream. If anything else is missing, the next page says so.
            with suppress(NotFound):
                yield pages


def has_expired(
    job_id: str, task: int, attempt: int | None
) -> Generator[Operation[Any], Any, bool]:
    """Ask whether an attempt's log has expired, which its live stream doesn't say."""
    with suppress(NotFound, Unavailable):  # the stream reports such an attempt, and skips it
        page: LogPageJson = yield Ops.read_logs(job_id, task=task, attempt=attempt, limit=1)
        return bool(page["expired"])
    return False


class _Pages(ItemStream, Generic[T]):
    """Takes the pages from requests or from the stream, and knows which page is next."""

    def __init__(
        self,
        operation: Operation[Any],
        tasks: range,
        tail: int | None,
        items_of: Callable[[LogPageJson], Iterable[T]],
    ) -> None:
        self.operation, self.after, self.is_over = operation, "", False
        self.cursor = LogCursor(tasks.start)
        self._tasks, self._tail, self._items_of = tasks, tail, items_of
        self._held: list[LogPageJson] = []

    def read(self, item: ApiItem) -> list[T]:
        return self.take(json.loads(item.data)) if item.event == "page" else []

    def take(self, page: LogPageJson) -> list[T]:
        """Return the items that a page completes. The pages of a tail arrive newest first."""
        task, self.cursor = self.cursor.task, self.cursor.after(page, self._tail)
        self.after, self.is_over = str(self.cursor), self.cursor.task not in self._tasks
        self._held.append(page | {"task": task})  # a node of 0.9.0 doesn't name it
        if self._tail and self.cursor.task == task:
            return []
        pages, self._held = self._held[::-1], []
        return [item for page in pages for item in self._items_of(page)]
