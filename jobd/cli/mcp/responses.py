"""Write the text of a response, and keep it within MCP_RESPONSE_BYTES once it is encoded."""

from __future__ import annotations

import base64
import json
from bisect import bisect_right
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

import click

from actors import limits
from actors.errors import InvalidSpec, JobdError, Unauthenticated
from jobd.cli.base.failure import Failure

if TYPE_CHECKING:
    from jobd.client.json_views import LogPageJson


ROOM_BYTES: Final = limits.MCP_RESPONSE_BYTES - 512  # the rest is for the protocol's envelope
_HINT_BYTES: Final = 512
_EDGE_CHARS: Final = 1_000  # shown of each end of a long line; a character takes up to 6 bytes
_EXPIRED: Final = "[The log is older than the retention period, so any lines have been deleted.]"
_ASK_THE_USER: Final = "It may be expired or revoked. Ask the user to log in again or replace it."


def compact(value: Any) -> str:
    """Return JSON without spaces."""
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def size_of(value: Any) -> int:
    """Return the bytes that a value takes in a message."""
    return len(compact(value).encode(errors="replace"))


def brief(view: Mapping[str, Any], *fields: str) -> dict[str, Any]:
    """Return these fields of an API response, or all fields, unless they are empty."""
    shown = {field: view.get(field) for field in fields or view}
    return {k: v for k, v in shown.items() if v is not False and v not in (None, "", [], {})}


def bounded(text: str, hint: str, offset: int = 0) -> str:
    """Return as much as fits from an offset on. `{offset}` in the hint is where the rest starts."""
    rest = text[offset : offset + ROOM_BYTES].encode(errors="replace").decode()
    if size_of(rest) <= ROOM_BYTES:
        return rest
    room = ROOM_BYTES - _HINT_BYTES
    count = bisect_right(range(1, len(rest)), room, key=lambda end: size_of(rest[:end]))
    end = offset + count
    return f"{rest[:count]}\n[{len(text) - end} more characters. {hint.format(offset=end)}]"


def page_of(text: str, offset: int) -> str:
    """Return a part of the response of a tool that takes `offset`. Raises Failure."""
    if offset > len(text):
        raise Failure(f"the response has only {len(text)} characters")
    return bounded(text, "Repeat the call with offset={offset}.", offset)


def error_text(failure: JobdError) -> str:
    """Return the cause, the problems of a spec, and the remedy."""
    if isinstance(failure, Unauthenticated):
        return f"{failure.message}\n{_ASK_THE_USER}"  # jobctl's remedy points to the admin token
    problems = failure.problems if isinstance(failure, InvalidSpec) else []
    causes = [f"{each.path}: {each.message}" for each in problems] or [failure.message]
    text = "\n".join([*causes, failure.remedy]).strip()
    return bounded(text, "Fix these errors to see any others.")


def _lines_of(page: LogPageJson) -> Iterator[tuple[int, str]]:
    """Yield the numbered lines of a page of a log, without colors."""
    for record in page["items"]:
        text = record.get("text")
        if text is None:
            text = base64.b64decode(record["base64"] or "").decode(errors="replace")
        yield from enumerate(click.unstyle(text).removesuffix("\n").split("\n"), record["seq"])


def log_line(page: LogPageJson, number: int, offset: int) -> str:
    """Return one line of a page, from an offset on. Raises Failure."""
    if page.get("expired"):
        return _EXPIRED
    found = dict(_lines_of(page))
    if number not in found:
        raise Failure(f"the log has no line {number}", remedy="Leave out `line`.")
    return page_of(found[number], offset)


def log_text(title: str, page: LogPageJson) -> str:
    """Return the last lines of a page that fit, and say how to get the earlier lines."""
    gaps = [(start, f"[{end - start} lines are lost]") for start, end in page["gaps"]]
    room, before = ROOM_BYTES - _HINT_BYTES, page["next_before"]
    kept: list[str] = []
    for number, line in sorted([*_lines_of(page), *gaps], reverse=True):
        shown = _shortened(number, line)
        room -= size_of(shown)
        if room < 0:
            before = number + 1
            break
        kept.append(shown)
    earlier = f" For earlier lines, repeat the call with before={before}." if before else ""
    later = "" if page["end"] else " More lines may follow."
    empty = _EXPIRED if page.get("expired") else "[No lines found.]"
    return "\n".join([f"[{title}.{earlier}{later}]", *reversed(kept or [empty])])


def _shortened(number: int, line: str) -> str:
    if (hidden := len(line) - 2 * _EDGE_CHARS) <= 0:
        return line
    hint = f"[{hidden} more characters. Repeat the call with line={number}.]"
    return f"{line[:_EDGE_CHARS]}{hint}{line[-_EDGE_CHARS:]}"
