"""Describe an exception of a Python job, without the frames of JobD's own code."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import Any, Final

from actors.core.python.failures import (
    HAS_PYTHON,
    RetryRequest,
    exit_code_in,
    library_remedy,
    package_remedy,
    reason_for,
)
from actors.core.python.variables import DEPLOYER_PYTHON, OWN_PACKAGE, PROJECT, RETRY_FOR
from actors.runners.fork_server.failure import report_failure

_TOLD: Final = "_jobd_told"  # marks an exception that the hook has got
_TRACEBACK_CHARS: Final = 16_384
_OURS: Final = os.path.dirname(__file__)  # noqa: PTH120 - pathlib is slow to import
_MISSING: Final = (
    "; set `project` to bring your project and its packages, or list a package in `dependencies` "
    "and your own modules in `files`"
)
_NOT_IN_PROJECT: Final = "; add it to your project's `dependencies`, or check that it isn't ignored"
_SQLITE: Final = "; a job can't share a SQLite file in your project, so use a database server"
_NO_DATA: Final = "; only your package's modules were sent, so list the package in `files`"


class ArgumentError(TypeError):
    """An argument doesn't fit its annotation."""

    __module__ = "builtins"  # so that tracebacks show the plain name


class ResultError(TypeError):
    """A function's result is not JSON, or doesn't fit its annotation."""

    __module__ = "builtins"


def describe(error: BaseException) -> tuple[str, str]:
    """Return a line such as `ValueError: too large`, and the traceback."""
    import traceback

    frames = error.__traceback__
    while frames is not None and frames.tb_frame.f_code.co_filename.startswith(_OURS):
        frames = frames.tb_next
    lines = traceback.format_exception(type(error), error, frames)
    summary = traceback.format_exception_only(type(error), error)
    first = next(line for line in summary if not line.startswith(" ")).strip()
    return first + _remedy(error) + _python_note(error), "".join(lines)


def _python_note(error: BaseException) -> str:
    """Name this Python after a syntax error, and both versions if the check of a deploy fails."""
    own = "{}.{}".format(*sys.version_info)
    if DEPLOYER_PYTHON in os.environ:
        from actors.core.python.app_check import both_pythons

        if advice := both_pythons(own, os.environ[DEPLOYER_PYTHON]):
            return f"; {advice}"
    return f"{HAS_PYTHON}{own}" if isinstance(error, SyntaxError) else ""


def _remedy(error: BaseException) -> str:
    if isinstance(error, (ImportError, OSError)) and (remedy := library_remedy(str(error))):
        return f"; {remedy}"
    # A library may wrap the error, as Transformers does for ffmpeg.
    if program := _missing_program(error) or _missing_program(error.__cause__):
        return f"; {package_remedy(program)}, or list a package that has it in `dependencies`"
    if isinstance(error, FileNotFoundError) and os.access(OWN_PACKAGE, os.F_OK):
        packages = os.listdir(OWN_PACKAGE)  # noqa: PTH208 - pathlib is slow to import
        return _NO_DATA if any(f"/{name}/" in str(error.filename) for name in packages) else ""
    if PROJECT in os.environ and type(error).__name__ == "OperationalError":
        return (
            _SQLITE if str(error).startswith(("no such table", "attempt to write a read")) else ""
        )
    if PROJECT in os.environ and isinstance(error, ModuleNotFoundError) and error.name:
        return _NOT_IN_PROJECT
    return _MISSING if isinstance(error, ModuleNotFoundError) and error.name else ""


def _missing_program(error: BaseException | None) -> str:
    """Return the name of the program that `subprocess` hasn't found on the PATH, or ""."""
    import traceback

    if not isinstance(error, FileNotFoundError) or error.__traceback__ is None:
        return ""
    frame, _ = list(traceback.walk_tb(error.__traceback__))[-1]
    if frame.f_globals.get("__name__") != "subprocess":
        return ""
    if error.filename in (None, frame.f_locals.get("cwd")):  # the program's directory is missing
        return ""
    name = os.fsdecode(error.filename)
    return "" if "/" in name else name


def install_hook() -> None:
    """Replace the `sys.excepthook` that prints, because a hook such as Sentry's also calls it."""
    if getattr(sys.excepthook, "__module__", "") in ("sys", "apport_python_hook"):
        sys.excepthook = _print_unless_logged


def _print_unless_logged(kind: type[BaseException], error: BaseException, frames: Any) -> None:
    if _TOLD not in vars(error):
        sys.__excepthook__(kind, error, frames)


def tell_hook(error: BaseException) -> None:
    """Pass an uncaught exception to `sys.excepthook` once, unless it only asks for a retry."""
    is_error = isinstance(error, Exception) and not isinstance(error, RetryRequest)
    if is_error and _TOLD not in vars(error):
        vars(error)[_TOLD] = True
        with suppress(Exception, SystemExit):  # the call's own failure matters more
            sys.excepthook(type(error), error, error.__traceback__)


def fail(error: BaseException, reason: str = "") -> int:
    """Log an exception, make it the attempt's failure, and return the exit code."""
    tell_hook(error)
    summary, text = describe(error)
    sys.stderr.write(text)
    report_failure(summary, reason)
    return exit_code_in(summary)


def reason_of(error: BaseException) -> str:
    """Return the `reason` with which an exception fails a call."""
    if isinstance(error, ArgumentError):
        return "input"
    if isinstance(error, ResultError):
        return "output"
    return reason_for(error, os.environ.get(RETRY_FOR, "").split())


def masked_failure(error: BaseException, secrets: list[str]) -> list[str]:
    """Return an error's reason, summary and traceback, with its secrets masked."""
    from actors.core.security.secret_forms import masked

    line, text = [masked(part, secrets) for part in describe(error)]
    told = (line[:_TRACEBACK_CHARS], text[-_TRACEBACK_CHARS:])
    return [reason_of(error), *(part.encode(errors="replace").decode() for part in told)]
