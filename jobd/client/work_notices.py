"""Read the notices of a job, a run or a broadcast from the API, as every client shows them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from actors.model.notice import Notice, NoticeGroup
from jobd.notices import log_notice


def shown_notices(work: Mapping[str, Any]) -> list[Notice]:
    """Return the notices of a response that aren't ignored, each with its task, step or node."""
    return [_placed(listed) for listed in work.get("notices", ()) if not listed["ignored"]]


def notices_of(work: object) -> list[Notice]:
    """Do the same as `shown_notices` for a result of the client library."""
    import msgspec  # jobctl doesn't need it

    return shown_notices({"notices": msgspec.to_builtins(getattr(work, "notices", ()))})


def log_notices(work: object, about: str) -> None:
    """Log the notices of a result of the client library."""
    for notice in notices_of(work):
        log_notice(notice, about)


def _placed(listed: Mapping[str, Any]) -> Notice:
    first = Notice(listed["code"], listed["text"], listed["remedy"])
    return NoticeGroup(first, where=tuple(listed["where"]), total=listed["count"]).placed
