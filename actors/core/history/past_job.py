"""Present a job from the history as a `View`, so that the same code can display every job."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from actors.core.history.history import EndedJob, EndedTask
from actors.core.store.view import Change, Entry
from actors.model import keys
from actors.model.added_keys import with_added_keys
from actors.model.content import Content


class PastJob:
    """A View of one job with its spec, tasks and outputs; what it holds never changes."""

    def __init__(self, ended: EndedJob, tasks: Iterable[EndedTask] = ()) -> None:
        self._revision = revision = ended.revision
        spec = ended.spec if ended.has_added_keys else with_added_keys(ended.spec)
        self._entries: dict[str, Entry[object]] = {
            keys.job(ended.id): Entry(revision, ended.job),
            keys.spec(ended.id): Entry(revision, spec),
        }
        if ended.content:
            content = keys.content(ended.spec.input_digest)
            self._entries[keys.chunk(content, 0)] = Entry(revision, ended.content)
        if ended.code:
            code = keys.content(ended.spec.module_digest)
            self._entries[code] = Entry(revision, Content(len(ended.code)))
            self._entries[keys.chunk(code, 0)] = Entry(revision, ended.code)
        if ended.output is not None:
            self._entries[keys.output(ended.id, 0)] = Entry(revision, ended.output)
        for task in tasks:
            self._entries[keys.task(ended.id, task.index)] = Entry(revision, task.task)
            if task.output is not None:
                self._entries[keys.output(ended.id, task.index)] = Entry(revision, task.output)

    @property
    def revision(self) -> int:
        """The revision at which the job ended."""
        return self._revision

    def get(self, key: str) -> Entry[Any] | None:
        """Return a key's entry, or None."""
        return self._entries.get(key)

    def scan(self, prefix: str, after: str = "") -> Iterator[tuple[Any, Entry[Any]]]:
        """Yield (key, entry) of the keys with this prefix that are above `after`, in key order."""
        for key in sorted(self._entries):
            if key.startswith(prefix) and key > after:
                yield key, self._entries[key]

    def count(self, prefix: str) -> int:
        """Return how many keys have this kind, or this prefix when it goes on after the kind."""
        kind, slash, _ = prefix.partition("/")
        return sum(1 for _ in self.scan(prefix if slash else f"{kind}/"))

    def size_bytes(self, kind: str) -> int:
        """Return 0: this is of no store."""
        return 0

    def changes(self, after: int, limit: int, kinds: Iterable[str] = ()) -> list[Change] | None:
        """Return no changes: there will be none."""
        return []
