"""The logs of jobs as the API returns them."""

from __future__ import annotations

import msgspec

from jobd.api.base.stamp import Stamp


class LogLine(msgspec.Struct, frozen=True, omit_defaults=True, kw_only=True):
    """One or more whole log lines with their newlines, or part of one line if `partial` is true.

    The content is in `text` if it is valid UTF-8, and in `base64` otherwise. Each line has a
    sequence number, and `seq` is the number of the first. `truncated` marks JobD's note about
    lost output. If you ask for it, `number` is the line number, which skips redraws.
    `progress` marks the output of an installation, an image build or a pull.
    """

    seq: int
    time: Stamp
    stream: str
    task: int
    attempt: int
    text: str | None = None
    base64: bytes | None = None
    partial: bool = False
    truncated: bool = False
    number: int | None = None
    progress: bool = False

    @property
    def data(self) -> bytes:
        """What the job wrote."""
        return (self.base64 or b"") if self.text is None else self.text.encode()


class LogPageView(msgspec.Struct, frozen=True):
    """A page of an attempt's log.

    Continue reading at `next_from`. `end` is true if no more lines will follow. `gaps` lists the
    sequence numbers that were lost, as ranges [from, to). If you used `tail` or `before`, pass
    `next_before` as `before` to get older lines. It is null at the start of the log.
    `expired` is true if no lines are stored and the attempt is older than the logs' retention.
    """

    items: list[LogLine]
    next_from: int
    end: bool
    gaps: list[tuple[int, int]]
    attempt: int = 0
    next_before: int | None = None
    expired: bool = False
    task: int = 0
