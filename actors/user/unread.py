"""Log the failure of a call that nobody has read, once its ref is gone or the program ends."""

from __future__ import annotations

import logging
from typing import Final
from weakref import WeakSet

from actors.errors import ActorDied, Cancelled, TaskError

_log: Final = logging.getLogger("actors")
_pending: Final[WeakSet[Unread]] = WeakSet()
_WANTED: Final = ("killed", "stopped")  # reasons for an actor's end


class Unread:
    """A failure that is logged with the end of this object, unless it is `read` first."""

    def __init__(self, error: BaseException) -> None:
        is_wanted = isinstance(error, ActorDied) and error.reason in _WANTED
        self._error = None if is_wanted or isinstance(error, Cancelled) else error
        _pending.add(self)

    def read(self) -> None:
        """Log nothing for this error, which may be that of other calls too."""
        if (error := self._error) is not None:
            self._error = None
            vars(error)["is_reported"] = True

    def __del__(self) -> None:
        self.log()

    def log(self) -> None:
        """Log the error, unless it has been read or logged."""
        if (error := self._error) is not None and "is_reported" not in vars(error):
            self.read()
            more = f"\n{error.remote_traceback}" if isinstance(error, TaskError) else ""
            _log.error("nobody read the result of a failed call: %s%s", error, more.rstrip())


def log_unread() -> None:
    """Log the failures of the refs that still exist."""
    for each in list(_pending):
        each.log()
