"""Let a forked attempt say why it failed, in the file that is otherwise for its output."""

from __future__ import annotations

import json
import os
from collections.abc import Container
from typing import Final, NamedTuple

from actors.core.python.failures import FATAL, split_reason

_MARK: Final = b"jobd-failure "
_DETAIL_CHARS: Final = 32_768  # the job supervisor masks secrets before the node shortens it
_READ_BYTES: Final = 16 * _DETAIL_CHARS


class Failure(NamedTuple):
    """A sentence about a failure, and the attempt's `reason` if that isn't `exit`."""

    detail: str = ""
    reason: str = ""


def report_failure(detail: str, reason: str = "") -> None:
    """Record why this attempt fails. The process must then exit with a code other than 0."""
    text = detail[:_DETAIL_CHARS].encode(errors="replace").decode()
    with open(os.environ["JOBD_OUTPUT"], "wb") as file:  # noqa: PTH123 - pathlib is slow to import
        file.write(_MARK + json.dumps([text, reason]).encode())


def take_failure(path: str, reasons: Container[str]) -> Failure:
    """Return the failure that is recorded in an output file, if any, and remove the record.

    The job can write that file too, so only one of its runner's own `reasons` is accepted. A job
    that may rule out a retry may also delay it.
    """
    try:
        fd = os.open(path, os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    except OSError:
        return Failure()
    try:
        data = os.read(fd, _READ_BYTES)
        if data.startswith(_MARK):
            os.ftruncate(fd, 0)
            match json.loads(data.removeprefix(_MARK)):
                case [str(detail), str(reason)]:
                    text = detail.encode(errors="replace").decode()
                    has_delay = FATAL in reasons and split_reason(reason)[1] is not None
                    return Failure(text, reason if reason in reasons or has_delay else "")
    except (OSError, ValueError, RecursionError):
        pass  # the job wrote the file itself
    finally:
        os.close(fd)
    return Failure()
