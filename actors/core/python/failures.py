"""Decide from a function's exception whether its call may be retried, and when."""

from __future__ import annotations

import builtins
import re
from collections.abc import Collection, Iterator
from typing import Any, Final

FATAL: Final = "fatal"  # the reason of a failure that the function has declared final
DISCARDED_CHANGES: Final = "discarded_changes"  # a reason, and its code for `ignore`
# With these reasons a Python job may fail, besides `exit`.
REASONS: Final = ("input", "output", FATAL, DISCARDED_CHANGES)
HAS_PYTHON: Final = "; the job has Python "  # after a syntax error, and before a version
_RETRY_AFTER: Final = "retry_after_"  # with milliseconds; in a detail, digits may be masked
_DAMAGE: Final = (
    r"(?i)(?<![a-z])(cu(da|blas|dnn|fft|rand|solver|sparse|tlass|py)|nccl|nvrtc|tensorrt|triton|xla)"
    r"|MemoryError|out of memory|ResourceExhausted|failed to allocate"
)


class Fatal(Exception):
    """Raise this in a function to fail its job without further attempts."""

    __module__ = "jobd"


class RetryRequest(Exception):
    """The part of `jobd.Retry` that a job's runner reads."""

    after_ms: int | None = None


def reason_for(error: BaseException, retry_for: Collection[str]) -> str:
    """Return the reason that a process reports for an exception, for `split_reason` to read."""
    errors = list(_with_members(error))
    if any(isinstance(each, Fatal) for each in errors):
        return FATAL
    for each in errors:
        if isinstance(each, RetryRequest):
            return "exit" if each.after_ms is None else f"{_RETRY_AFTER}{each.after_ms}"
    kinds = (kind for each in errors for kind in type(each).__mro__)
    is_listed = any(class_name(k) in retry_for or k.__qualname__ in retry_for for k in kinds)
    return "exit" if is_listed or not retry_for else FATAL


def may_damage_process(error: BaseException) -> bool:
    """Return whether an exception, or one behind it, is about memory or comes from CUDA.

    Some errors of CUDA fail all later calls. Most libraries raise them as a plain RuntimeError.
    """
    import traceback

    return bool(re.search(_DAMAGE, "".join(traceback.format_exception(error, limit=0))))


def library_remedy(text: str) -> str:
    """Return the remedy if a text has the dynamic loader's error for a missing library, or ""."""
    found = re.search(r"(?<![\w/.+-])(lib[\w.+-]+): cannot open shared object file", text)
    return package_remedy(found[1]) if found else ""


def package_remedy(name: str) -> str:
    """Return the remedy for a missing program or library of the system."""
    return f"install the system package with {name} on the job's node"


def _with_members(error: BaseException) -> Iterator[BaseException]:
    yield error
    group: Any = getattr(builtins, "BaseExceptionGroup", ())  # Ray may run Python 3.10
    for member in error.exceptions if isinstance(error, group) else ():
        yield from _with_members(member)


def class_name(kind: type) -> str:
    """Return the name of a class for `retry_for`. In a job, a program is no longer `__main__`."""
    return f"{kind.__module__}.{kind.__qualname__}".removeprefix("__main__.")


def split_reason(reported: str) -> tuple[str, int | None]:
    """Return an attempt's reason, and the delay in milliseconds that it has asked for, if any."""
    found = re.fullmatch(_RETRY_AFTER + "([0-9]{1,12})", reported)
    return ("exit", int(found[1])) if found else (reported, None)


def failure_message(name: str, summary: str, reason: str = "") -> str:
    """Return the message of a failed call. `summary` is a line such as `ValueError: too large`."""
    failed = f"{name} failed ({reason})" if reason else f"{name} failed"
    return f"{failed}: {summary}" if summary else failed


def error_type_in(message: str) -> str | None:
    """Return the class that a `failure_message` of any release names."""
    found = re.search(r" failed(?: \(\w+\))?: (?:([\w.<>]+)(?=[:;\n]|$))?", message)
    return found[1] if found else None


def exit_code_in(summary: str) -> int:
    """Return the exit code for a summary: that of a failing `sys.exit`, or else 1."""
    found = re.fullmatch(r"SystemExit: ([0-9]{1,3})", summary)
    return int(found[1]) if found and 0 < int(found[1]) < 256 else 1
