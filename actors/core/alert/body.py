"""Fit a message into a service's size limit, and keep a job's text from acting as markup."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from actors import limits

_CONTROL: Final = re.compile(r"[\x00-\x08\x0a-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]+")
# An invisible space after these breaks mentions, tags, links and code fences.
_ACTIVE: Final = re.compile(r"@|<(?=\S)|\](?=\()|`(?=`)")
_FRAME_BYTES: Final = 64  # of the fences, the blank lines and the count of further lines

QuotedLog = tuple[str, list[str]]  # a heading, and the log's last lines


def write_alert(
    lines: Sequence[str], logs: Sequence[QuotedLog], link: str, *, most_bytes: int, is_fenced: bool
) -> str:
    """Return the body. If it is too long, the last `lines` and the oldest log lines give way."""
    room = min(most_bytes, limits.ALERT_BODY_BYTES) - len(link) - _FRAME_BYTES
    shown = _fitting(lines, room * 2 // 3 if logs else room)
    if len(shown) < len(lines):
        shown.append(f"… and {len(lines) - len(shown)} more.")
    for done, (heading, log) in enumerate(logs):
        share = (room - len("\n".join(shown).encode())) // (len(logs) - done)
        if (left := share - len(heading.encode())) > 0:
            shown += ["", *_fitting([heading], room), *_fitting(reversed(log), left)[::-1]]
    return "\n".join(["```", *shown, "```", link] if is_fenced else [*shown, "", link])


def _fitting(lines: Iterable[str], room: int) -> list[str]:
    """Return the first lines that fit. The first line is cut if need be."""
    taken: list[str] = []
    for line in lines:
        data = _ACTIVE.sub("\\g<0>\u200b", _CONTROL.sub(" ", line)).encode()
        if len(data) >= room:
            return taken or [data[: max(room, 0)].decode(errors="ignore") + "…"]
        taken.append(data.decode())
        room -= len(data) + 1
    return taken
