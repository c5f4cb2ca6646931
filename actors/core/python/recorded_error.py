"""Record an exception as JSON, and build it again, so that every replay catches the same error.

The copy has the original's class and message, and those arguments and attributes that are JSON.
The class's own constructor doesn't run, because its parameters often differ from `args`.
"""

from __future__ import annotations

import json
import pkgutil
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from actors import limits
from actors.core.python.plain_json import NotJson, to_json

_MESSAGE_CHARS: Final = 4_000


def record_error(error: Exception, masked: Callable[[str], str]) -> str:
    """Return the record of an exception. `masked` hides the job's secrets in a text."""
    room = limits.STEP_RESULT_BYTES // 3

    def kept(value: Any) -> Any:
        nonlocal room
        with suppress(NotJson):
            text = to_json(value, "")
            if (size := len(text.encode())) <= room and masked(text) == text:
                room -= size
                return value
        return None

    message = masked(str(error))[:_MESSAGE_CHARS].encode(errors="replace").decode()
    args = OSError.__reduce__(error)[1] if isinstance(error, OSError) else error.args
    kinds = (kind for kind in type(error).__mro__ if issubclass(kind, Exception))
    record = {
        "types": [f"{kind.__module__}:{kind.__qualname__}" for kind in kinds],
        "message": message,
        "attributes": {name: kept(each) for name, each in vars(error).items()},
        "args": list(map(kept, args)),
    }
    return to_json(record, "the exception")


def rebuild_error(text: str) -> Exception:
    """Return a recorded exception. A class that can't be built gives way to its nearest base."""
    record = json.loads(text)
    message = record["message"]
    for name in record["types"]:
        with suppress(Exception):
            kind = pkgutil.resolve_name(name)
            with suppress(Exception):
                if str(error := _instance(kind, record)) == message:
                    return error
            members = {"__str__": lambda _: message, "__module__": kind.__module__}
            return _instance(type(kind.__name__, (kind,), members), record)
    return Exception(message)


def _instance(kind: Any, record: dict[str, Any]) -> Exception:
    builtin = next(base for base in kind.__mro__ if base.__module__ == "builtins")
    error: Exception = builtin.__new__(kind, *record["args"])
    with suppress(TypeError):  # an argument may not have been recorded
        builtin.__init__(error, *record["args"])
    vars(error).update(record["attributes"])
    return error
