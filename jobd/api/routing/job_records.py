"""Look up the records of a job that a request names."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from actors.model.ids import is_id
from actors.model.keys import Key
from jobd.api.routing.call import Call

_R = TypeVar("_R")


async def find_record(
    call: Call[Any, Any], key_of: Callable[[str], Key[_R]], job_id: str
) -> _R | None:
    """Return one of a job's records from the store or from the history."""
    entry = call.gateway.view.get(key_of(job_id))
    if entry is None and is_id(job_id) and (past := await call.gateway.past.find(job_id)):
        entry = past.get(key_of(job_id))
    return entry.record if entry is not None else None
