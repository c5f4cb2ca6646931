"""Deduplicates requests, so that a repeated request is not executed twice.

Each incarnation of a sender numbers its requests 1, 2, ... and may repeat a request whose response
was lost. The receiver remembers the last `DEDUP_IDS_PER_PEER` numbers. It ignores a repeat of a
request in progress, and resends the response to a finished one. A repeat is rejected as expired if
it is older than this window, or if its response no longer fits in `DEDUP_ANSWER_BYTES` per peer.
The result is then unknown, so the sender gets `ActorUnavailable(maybe_executed=True)`.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from typing import Final, Literal

from actors import limits

_NO_ANSWER_YET: Final = b""
_NOT_KEPT: Final = b"-"  # no envelope is one byte long


class DedupWindow:
    """The questions of one incarnation of one peer."""

    def __init__(
        self,
        size: int = limits.DEDUP_IDS_PER_PEER,
        answer_bytes: int = limits.DEDUP_ANSWER_BYTES,
    ) -> None:
        self._size = size
        self._room = answer_bytes
        self._known: OrderedDict[int, bytes] = OrderedDict()
        self._kept: deque[int] = deque()  # whose answers take room, but for those forgotten
        self._forgotten = 0  # the highest number that has left the window

    def admit(self, number: int) -> Literal["new", "under way", "expired"] | bytes:
        """Return what a number is; bytes are the answer that it was given."""
        answer = self._known.get(number)
        if answer is not None:
            return "expired" if answer == _NOT_KEPT else answer or "under way"
        if number <= self._forgotten:
            return "expired"
        self._known[number] = _NO_ANSWER_YET
        if len(self._known) > self._size:
            self._forget(next(iter(self._known)))
        return "new"

    def answered(self, number: int, answer: bytes | None) -> None:
        """Keep the answer for repeats, or with None that there was one; the oldest go for it."""
        assert answer != b"", "an empty answer would look like none"
        if self._known.get(number) != _NO_ANSWER_YET:
            return
        self._known[number] = answer or _NOT_KEPT
        if answer:
            self._kept.append(number)
            self._room -= len(answer)
            while self._room < 0:
                oldest = self._kept.popleft()
                dropped = self._known.get(oldest, _NOT_KEPT)
                if dropped != _NOT_KEPT:
                    self._known[oldest] = _NOT_KEPT
                    self._room += len(dropped)
        if len(self._kept) > 2 * self._size:
            self._kept = deque(each for each in self._kept if each in self._known)

    def keep_newest(self, count: int) -> None:
        """Forget the answered questions, except for those with the last answers."""
        self._kept = deque(list(self._kept)[-count:])
        newest = set(self._kept)
        for number, answer in list(self._known.items()):
            if answer != _NO_ANSWER_YET and number not in newest:
                self._forget(number)
        self._known = self._known.copy()  # a dictionary's table never shrinks

    def _forget(self, number: int) -> None:
        left = self._known.pop(number)
        self._forgotten = max(self._forgotten, number)
        self._room += len(left) if left != _NOT_KEPT else 0


class NoRepeats(DedupWindow):
    """The window of a link on which no request is repeated."""

    def admit(self, number: int) -> Literal["new"]:
        """Take every number for a new one."""
        return "new"

    def answered(self, number: int, answer: bytes | None) -> None:
        """Keep nothing."""
