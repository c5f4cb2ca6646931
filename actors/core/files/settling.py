"""Choose the files of a running job that a copy takes, from the times at which they were written.

A file is *at rest* after some seconds without a write, and otherwise *busy*. A copy is *quiet* if
no file is busy. Otherwise it is *partial*, and has the previous version of each busy file. A
partial copy replaces or deletes files only if no busy file may belong to the same save.

In a partial copy, each log ends where it did before the missing files were written. A batch that
skips the items in its log therefore repeats those whose results are missing. A database that never
rests is copied between two writes, which in a Pod needs pauses of several seconds.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass
from itertools import filterfalse
from math import inf
from posixpath import dirname, splitext
from typing import Final, NamedTuple

Stamps = Mapping[str, tuple[int, float]]  # the size and the time of each file, by its path

LONGEST_SAVE_S: Final = 300.0
_OFTEN: Final = 4  # periods of rest; a file that grows may be a slow save, and needs thrice that
_NAMED: Final = 3
_SEVERAL: Final = 3
_UNKNOWN: Final = (-1, 0.0)  # the stamp of a file that an earlier attempt may have copied

_TABLE: Final = r"\.(out|txt|csv|tsv|jsonl|ndjson)"
_SURE_LOG: Final = re.compile(
    r"\.(log(\.\d+)?|err|wandb)$|\.tfevents\.|/(nohup\.out|joblog|wandb-summary\.json)$"
    r"|/mlruns/[^/]+/[^/]+/metrics/"  # MLflow's own store, which names each file after its metric
    rf"|[/_.-](logs?|stdout|stderr|progress|metrics|status|heartbeat)(\.json|{_TABLE})?$"
)
_LOG: Final = re.compile(rf"{_SURE_LOG.pattern}|{_TABLE}$")
_JOURNAL: Final = re.compile(r"(-journal|-wal|-shm|\.wal)$")
_DATABASE: Final = re.compile(rf"\.(db3?|sqlite3?|duckdb)$|{_JOURNAL.pattern}")
_SERIAL: Final = re.compile(r"\d+")


def is_log(path: str) -> bool:
    """Return whether a file is named like one that only reports on a job."""
    return _LOG.search(f"/{path.lower()}") is not None


def latest_log_bytes(stamps: Stamps) -> int:
    """Return the size of the files that are named like logs, counting the latest of each series."""
    logs = sorted(filter(is_log, stamps), key=lambda path: (stamps[path][1], path))
    return sum({_series_of(path): _size(stamps, path) for path in logs}.values())


class Cut(NamedTuple):
    """A copy has the current version of the `taken` files, and the previous one of the `held`.

    If it `only_adds`, it has all files of the previous copy unchanged. `busy` names the cause.
    `lengths` has the logs of which it takes only the first bytes.
    """

    taken: Stamps
    held: frozenset[str] = frozenset()
    only_adds: bool = False
    busy: str = ""
    lengths: tuple[tuple[str, int], ...] = ()

    def kept(self, previous: Collection[str]) -> set[str]:
        """Return the files of the previous copy that stay as they are."""
        return {path for path in previous if self.only_adds or path in self.held}

    def emptied(self, files: Collection[str]) -> set[str]:
        """Return the folders that a copy of some files lacks, because all of theirs are held."""
        return folders_of(self.held) - folders_of(files)


def folders_of(paths: Iterable[str]) -> set[str]:
    """Return the folders above some paths, other than those at the top."""
    parts = (folder.split("/") for folder in {path.rpartition("/")[0] for path in paths})
    return {"/".join(each[:end]) for each in parts for end in range(2, len(each) + 1)}


@dataclass(slots=True)
class _Writes:
    """A series of writes to a file, without a full period of rest between them."""

    first_s: float
    last_s: float
    busy_since_s: float
    pause_s: float = 0.0  # the longest
    has_grown: bool = True  # in the last write
    has_shrunk: bool = False


class Settling:
    """The history of a running job's files, which begins with the look `start`."""

    def __init__(self, start: Stamps, rest_s: float) -> None:
        self._stamps, self._rest_s = start, rest_s
        self._copied = dict.fromkeys(start, _UNKNOWN)
        self._writes: dict[str, _Writes] = {}  # of the files that are busy or not yet copied
        self._busy: set[str] = set()
        self._independent: set[str] = set()  # until they rest
        self._logs: set[str] = set()  # the series that have outlasted a save
        # The recent looks, with the earlier size of each log that has changed, or 0 for a rewrite.
        self._appends: deque[tuple[float, dict[str, int]]] = deque()
        self._now_s = 0.0

    def observe(self, stamps: Stamps, now_s: float, *, after_gap: bool = False) -> set[str]:
        """Take note of a look, and return the files other than logs that have changed."""
        before, self._stamps = self._stamps, stamps
        last_look_s, self._now_s = self._now_s, now_s
        changed = {e for e in before.keys() | stamps.keys() if before.get(e) != stamps.get(e)}
        for path in changed:
            its = self._writes.get(path)
            if its is None or after_gap or last_look_s - its.last_s >= self._rest_s:
                self._writes[path] = its = _Writes(now_s, now_s, now_s)
            elif path not in self._busy:
                its.busy_since_s = now_s
            its.pause_s, its.last_s = max(its.pause_s, last_look_s - its.last_s), now_s
            its.has_grown = _size(stamps, path) > _size(before, path)
            its.has_shrunk |= any(
                _size(stamps, path) < _size(e, path) for e in (before, self._copied)
            )
            if now_s - its.busy_since_s > LONGEST_SAVE_S:
                # It has been busy for longer than a save takes, so it belongs to no save.
                self._independent.add(path)
                if is_log(path):
                    self._logs.add(_series_of(path))
        self._busy = {path for path in self._busy | changed if not self._rests(self._writes[path])}
        self._independent &= self._busy
        logs = set(filter(self._is_log, changed))
        sizes = {path: _size_before_append(path, before, stamps) for path in logs & stamps.keys()}
        self._appends.append((now_s, sizes))
        while now_s - self._appends[0][0] > 2 * LONGEST_SAVE_S:
            self._appends.popleft()
        return changed - logs

    def _rests(self, its: _Writes) -> bool:
        rested_s, often_s = self._now_s - its.last_s, _OFTEN * self._rest_s
        if its.has_grown:  # it may be a single slow save
            often_s *= 3
        is_often = its.pause_s > 0 and its.last_s - its.first_s >= often_s
        # A file that is rewritten too often for a full rest needs half of its longest pause.
        return rested_s >= (its.pause_s / 2 if is_often else self._rest_s)

    def _is_log(self, path: str) -> bool:
        """Return whether a file is a log, which a copy takes while it grows.

        A slow save grows just like a log, so a log needs a log's name. A table, and a log that
        starts again from the top, must also have outlasted a save.
        """
        if self._logs and _series_of(path) in self._logs:
            return True
        has_shrunk = path in self._busy and self._writes[path].has_shrunk
        return not has_shrunk and _SURE_LOG.search(f"/{path.lower()}") is not None

    def _busy_beside_logs(self) -> set[str]:
        return set(filterfalse(self._is_log, self._busy))

    @property
    def is_quiet(self) -> bool:
        """Whether nothing but logs is being written."""
        return all(map(self._is_log, self._busy))

    @property
    def is_saving(self) -> bool:
        """Whether a file is being written for longer than a moment, and may yet come to rest."""
        busy = filterfalse(self._is_log, self._busy - self._independent)
        return any(self._writes[path].last_s > self._writes[path].first_s for path in busy)

    @property
    def is_between_saves(self) -> bool:
        """Whether a file that is rewritten often is at rest, which won't last."""
        recent = (e for e, its in self._writes.items() if self._now_s - its.last_s < self._rest_s)
        return any(path not in self._busy and not self._is_log(path) for path in recent)

    def inputs(self, drafted: Stamps) -> set[str]:
        """Return the present and past inputs of a batch, given the first draft's files.

        A batch may delete each input after its use, which spoils every draft. So if several files
        of one folder and type have gone since the first draft, and several remain unchanged, those
        count as busy. They belong to no save.
        """
        unchanged = {path for path, its in drafted.items() if self._stamps.get(path) == its}
        gone = Counter(map(_kind_of, drafted.keys() - self._stamps.keys()))
        common = gone & Counter(map(_kind_of, unchanged))
        past = (self._copied.keys() | self._writes.keys()) - self._stamps.keys()
        return {path for path in unchanged | past if common[_kind_of(path)] >= _SEVERAL}

    def between_writes(self) -> Cut | None:
        """Return a copy of all files, if only databases that don't rest are busy.

        A database survives a crash, so this partial copy takes all files as they are at one moment.
        """
        busy = self._busy_beside_logs()
        if not all(_DATABASE.search(path.lower()) for path in busy):
            return None
        # Times in whole seconds can't prove that no write fell into the draft.
        is_precise = all(self._stamps[path][1] % 1 for path in busy & self._stamps.keys())
        spans_s = (self._writes[path].last_s - self._writes[path].busy_since_s for path in busy)
        is_restless = max(spans_s, default=0) >= self._rest_s / 2
        return self._without(set(), busy) if is_precise and is_restless else None

    def cut(self, unsteady: Collection[str] = (), inputs: Set[str] = frozenset()) -> Cut:
        """Return the copy to make now. The `unsteady` files don't rest for as long as it takes."""
        busy = self._busy_beside_logs().union(unsteady)
        busy |= inputs & self._stamps.keys()
        if not busy:
            return self._without(set())
        saving = busy - self._independent - inputs
        replaced = self._outdated_in_copy() - busy - inputs
        writes = [self._writes[path] for path in replaced if path in self._writes]
        # Replacing only some files of a save would leave the copy with a mixture of two saves.
        only_adds = bool(replaced) and any(self._may_belong(path, writes) for path in saving)
        if only_adds:  # there may be no previous copy, or it may lack a part of the last save
            saving |= self._written_slowly()
            saving |= replaced & self._writes.keys()
        held = busy | saving | self._of_unfinished_saves(saving)
        # A database and its journal keep their previous versions together, or both are taken.
        staying = held | replaced if only_adds else held
        held |= self._of_same_databases(staying)
        return self._without(held, busy)._replace(only_adds=only_adds)

    def _outdated_in_copy(self) -> set[str]:
        """Return the files, apart from logs, that have changed or gone since the previous copy."""
        changed = (path for path, stamp in self._copied.items() if self._stamps.get(path) != stamp)
        return set(filterfalse(self._is_log, changed))

    def _written_slowly(self) -> set[str]:
        """Return the files, apart from logs, that were seen to change more than once."""
        slow = (path for path, writes in self._writes.items() if writes.last_s > writes.first_s)
        return set(filterfalse(self._is_log, slow))

    def _without(self, held: Set[str], busy: Set[str] = frozenset()) -> Cut:
        """Return a copy that lacks these files, and has the logs as they were before those.

        A job may skip the items that its log lists. So each log is cut short, or else keeps its
        previous version.
        """
        since_s = min((self._writes[e].last_s for e in held & self._writes.keys()), default=inf)
        sizes: dict[str, int] = {}
        for at_s, before in self._appends:
            for log in before.keys() & self._stamps.keys():
                if at_s >= since_s:
                    sizes[log] = min(before[log], sizes.get(log, before[log]))
                elif _can_be_cut(log):  # it may grow during the draft
                    sizes[log] = self._stamps[log][0]
        held = held | {log for log, size in sizes.items() if not size and self._stamps[log][0]}
        lengths = tuple(sorted(each for each in sizes.items() if each[0] not in held))
        taken = {path: its for path, its in self._stamps.items() if path not in held}
        taken |= {log: (size, taken[log][1]) for log, size in lengths}
        lacked = [*sorted(busy), *sorted((held - busy) & self._stamps.keys())]
        return Cut(taken, frozenset(held), busy=names(lacked), lengths=lengths)

    def _may_belong(self, path: str, writes: Collection[_Writes]) -> bool:
        """Return whether a busy file may be part of the save that made these writes."""
        since_s = self._writes[path].busy_since_s if path in self._busy else self._now_s
        # A file that was busy well before these writes is independent of them.
        if writes and all(since_s + self._rest_s < its.busy_since_s for its in writes):
            return False
        return path in self._copied or any(since_s <= its.last_s + self._rest_s for its in writes)

    def _of_unfinished_saves(self, saving: Collection[str]) -> set[str]:
        """Return the recent files that share a serial number with one of these files.

        Such files belong to one save, as in `step-200/`, so the new files wait for the busy files.
        """
        numbers: dict[str, set[str]] = defaultdict(set)
        for path in self._stamps:
            if serial := _SERIAL.search(path):
                numbers[path[: serial.start()]].add(serial[0])

        def number_of(path: str) -> str | None:
            serial = _SERIAL.search(path)
            return serial[0] if serial and len(numbers[path[: serial.start()]]) > 1 else None

        open_numbers = set(map(number_of, saving)) - {None}
        recent = (e for e, its in self._writes.items() if self._now_s - its.last_s < LONGEST_SAVE_S)
        return {e for e in recent if e not in self._copied and number_of(e) in open_numbers}

    def _of_same_databases(self, paths: Set[str]) -> set[str]:
        """Return the present and copied parts of the databases that these files belong to."""
        journals = filter(_JOURNAL.search, self._stamps.keys() | self._copied.keys())
        parts: dict[str, set[str]] = {}
        for journal in journals:
            database = _JOURNAL.sub("", journal)
            parts.setdefault(database, {database}).add(journal)
        return {path for its in parts.values() if not its.isdisjoint(paths) for path in its}

    def is_outdated(self) -> bool:
        """Return whether any file differs from the last copy."""
        return self._stamps != self._copied

    def note_copy(self, cut: Cut) -> None:
        """Remember a copy that has been kept."""
        self._copied = {**cut.taken, **{e: self._copied[e] for e in cut.kept(self._copied)}}
        self._writes = {
            path: its
            for path, its in self._writes.items()
            if self._now_s - its.last_s < self._rest_s
            or self._stamps.get(path) != self._copied.get(path)
        }


def names(paths: Sequence[str]) -> str:
    """Name some files for the job's user, without the folder that all of its files are in."""
    inner = (path.partition("/")[2] or path for path in paths[:_NAMED])
    more = f" and {len(paths) - _NAMED} more" if len(paths) > _NAMED else ""
    return ", ".join(name[-100:] for name in inner).encode(errors="replace").decode() + more


def _kind_of(path: str) -> tuple[str, str]:
    return dirname(path), splitext(path)[1]


def _series_of(path: str) -> str:
    return _SERIAL.sub("0", path)


def _can_be_cut(log: str) -> bool:
    """Return whether the first bytes of a log are readable without the rest."""
    return not log.lower().endswith(".json")


def _size_before_append(path: str, before: Stamps, after: Stamps) -> int:
    is_appended = _size(after, path) > _size(before, path) and _can_be_cut(path)
    return _size(before, path) if is_appended else 0


def _size(stamps: Stamps, path: str) -> int:
    return stamps[path][0] if path in stamps else 0
