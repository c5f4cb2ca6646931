"""Mask secrets in a byte stream that arrives in chunks.

Every byte within an occurrence of a pattern is masked, wherever the chunks are cut. Each run of
masked bytes becomes one `MASK`, so two overlapping secrets leave nothing of either.

Invariants
1. The concatenated output equals the result of searching the whole stream at once, except for 3.
2. At most `WINDOW` - 1 bytes are held back: the longest suffix of the stream that is a prefix of a
   pattern. If there is no such suffix, nothing is held back.
3. So that prompts are visible, `flush` releases a held suffix of fewer than `SHORTEST` bytes,
   unless it follows masked bytes. The suffix stays part of the search, so no more of an occurrence
   is shown.

A pattern longer than `WINDOW` is split into windows, the last of them aligned with its end, and
each window is masked independently. This gives the bound in 2, and also finds a long secret that
was wrapped into lines.

The beginning of a window counts as an occurrence from `PART` bytes on, because runtimes cut the
values in their errors: QuickJS after 63 characters, and Python after 200.

Output with escape sequences is searched both with and without them: a hyperlink may contain a
secret, and colours may split a secret. They don't count in 2 and 3, up to `COLOURED_WINDOW` bytes.
The colour codes within a secret follow its mask, so that the rest of the output keeps its colours.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from functools import cached_property
from itertools import chain, groupby
from typing import Final

from actors.core.text.terminal import ESCAPE, VisibleText, colour_codes

MASK: Final = b"***"
SHORTEST: Final = 4  # a shorter pattern would mask half the log
PART: Final = 32  # a shorter beginning of a secret may be ordinary text, such as a URL
WINDOW: Final = 76  # the width at which `base64` breaks its lines (RFC 2045 6.8)
COLOURED_WINDOW: Final = 64 * WINDOW  # leaves room for colour codes around every byte
_FEW: Final = 800  # patterns; for more, an index is faster than a search for each

_Span = tuple[int, int]


class Redactor:
    """One stream. Patterns below SHORTEST bytes are left out."""

    def __init__(self, patterns: Iterable[bytes]) -> None:
        windows = {
            window for pattern in patterns if len(pattern) >= SHORTEST for window in _cut(pattern)
        }
        self._patterns = sorted(windows)
        self._longest = max(map(len, windows), default=1)
        # An end of the stream outside of these can't be the beginning of a pattern.
        self._inner = frozenset(b"".join([window[:-1] for window in windows]))
        self._held = b""
        self._done = 0  # bytes of `_held` that were shown or masked already
        self._masking = False  # the last byte that came out was masked

    @property
    def has_held(self) -> bool:
        """Whether there is something for `flush`."""
        return self._done < len(self._held)

    @property
    def is_searching(self) -> bool:
        """Whether the stream so far ends with the beginning of a pattern."""
        return bool(self._held)

    def finds(self, data: bytes) -> bool:
        """Return whether a pattern occurs in these bytes."""
        texts = (data, VisibleText(data).text) if ESCAPE in data else (data,)
        return any(pattern in text for text in texts for pattern in self._patterns)

    def feed(self, data: bytes) -> bytes:
        """Take a piece and return what can be told by now."""
        data = self._held + data
        settled = len(data) - max(self._open_end(data), self._visible_open_end(data))
        out = self._mask(data, self._spans(data), settled)
        self._held = data[settled:]
        return out

    def flush(self) -> bytes:
        """Return what is held, if it is too little to tell of a secret."""
        begun = max(self._open_end(self._held), len(VisibleText(self._held).text))
        if self._masking or begun >= SHORTEST:
            return b""
        shown, self._done = self._held[self._done :], len(self._held)
        return shown

    def close(self) -> bytes:
        """Return the held bytes at the end of the stream. They may contain a shorter pattern."""
        held, self._held = self._held, b""
        return self._mask(held, self._spans(held), len(held))

    def mask_whole(self, data: bytes, cuts: Iterable[_Span]) -> bytes:
        """Mask a whole text instead of a stream. `cuts` are the places where it may lack a part.

        The beginning of a pattern before a cut is masked too, and so is the end of one after a cut.
        """
        parts = []
        for start, end in cuts:
            before, after = data[max(start - WINDOW, 0) : start], data[end : end + WINDOW]
            parts.append((start - self._open_end(before), start))
            if after:
                parts.append((end, end + self._backwards._open_end(after[::-1])))
        spans = self._spans(data) + [part for part in parts if part[1] - part[0] >= SHORTEST]
        self._masking = False
        return self._mask(data, sorted(spans), len(data))

    @cached_property
    def _backwards(self) -> Redactor:
        return Redactor(pattern[::-1] for pattern in self._patterns)

    def _open_end(self, data: bytes) -> int:
        """Return the length of the longest end of `data` with which a longer pattern begins."""
        if not data or data[-1] not in self._inner:
            return 0
        for length in range(min(self._longest - 1, len(data)), 0, -1):
            end = data[-length:]
            i = bisect_right(self._patterns, end)
            if i < len(self._patterns) and self._patterns[i].startswith(end):
                return length
        return 0

    def _visible_open_end(self, data: bytes) -> int:
        """Return the length of the end of `data` that begins a pattern between escape sequences."""
        if ESCAPE not in (end := data[-COLOURED_WINDOW:]):
            return 0
        visible = VisibleText(end)
        length = self._open_end(visible.text)
        return len(end) - visible.output_offset(len(visible.text) - length) if length else 0

    def _candidates(self, data: bytes) -> Iterable[bytes]:
        """Return the patterns to search for. Large secrets have thousands of windows."""
        if len(self._patterns) <= min(_FEW, len(data)):
            return self._patterns
        words = chain.from_iterable(_words(data[start:]) for start in range(SHORTEST))
        return [pattern for head in self._by_head.keys() & words for pattern in self._by_head[head]]

    @cached_property
    def _by_head(self) -> dict[int, list[bytes]]:
        groups = groupby(self._patterns, lambda pattern: _words(pattern)[0])
        return {head: list(patterns) for head, patterns in groups}

    def _spans(self, data: bytes) -> list[_Span]:
        """Return where patterns occur, in order."""
        spans = self._literal_spans(data)
        if ESCAPE in data:
            visible = VisibleText(data)
            for start, end in self._literal_spans(visible.text):
                spans.append((visible.output_offset(start), visible.output_offset(end - 1) + 1))
        return sorted(spans)

    def _literal_spans(self, data: bytes) -> list[_Span]:
        spans: list[_Span] = []
        for pattern in self._candidates(data):
            if (start := data.find(pattern[:PART])) >= 0:
                spans += _occurrences(pattern, data, start)
                spans += _beginnings(pattern, data, start) if len(pattern) > PART else ()
        return spans

    def _mask(self, data: bytes, spans: list[_Span], settled: int) -> bytes:
        """Return `data` from where the last piece ended up to `settled`, its spans masked."""
        out = []
        at = self._done
        for start, end in spans:
            if start >= settled:
                break
            if at < start:
                out.append(data[at:start])
                self._masking = False
            if at < end:
                if not self._masking:
                    out.append(MASK)
                out.append(colour_codes(data[max(at, start) : end]))
                self._masking, at = True, end
        if at < settled:
            out.append(data[at:settled])
            self._masking, at = False, settled
        self._done = at - settled
        return b"".join(out)


def _words(data: bytes) -> memoryview:
    """Return each `SHORTEST` bytes as a number, which is quicker to look up than a slice."""
    return memoryview(data)[: len(data) - len(data) % SHORTEST].cast("I")


def _occurrences(pattern: bytes, data: bytes, start: int) -> Iterator[_Span]:
    """Yield where a pattern occurs. A run of overlapping occurrences is one span."""
    size = len(pattern)
    while (start := data.find(pattern, start)) >= 0:
        last, seen = start, -1
        while last != seen:
            seen, last = last, data.rfind(pattern, last, last + 2 * size - 1)
        yield start, last + size
        start = last + size


def _beginnings(pattern: bytes, data: bytes, start: int) -> Iterator[_Span]:
    """Yield where at least the first `PART` bytes of a pattern occur."""
    while (start := data.find(pattern[:PART], start)) >= 0:
        size = len(pattern)
        while not data.startswith(pattern[:size], start):
            size -= 1
        yield start, start + size
        start += size


def _cut(pattern: bytes) -> Iterable[bytes]:
    """Yield the windows of a pattern: side by side, and one at its end."""
    for start in range(0, max(len(pattern) - WINDOW, 0), WINDOW):
        yield pattern[start : start + WINDOW]
    yield pattern[-WINDOW:]
