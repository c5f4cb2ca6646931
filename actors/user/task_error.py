"""Gives a `TaskError` the original exception's type too, so that `except ValueError` catches it.

The peer only names the type, and nothing is imported or unpickled on its behalf. The type is used
if it is built in or its module is already loaded, and its constructor is not called. (Ray does the
same with pickled exceptions.)
"""

from __future__ import annotations

import traceback
from typing import Final

from actors.core.python.own_secrets import own_secrets
from actors.errors import JobdError, TaskError
from actors.user.values.classes import loaded_class, name_of

CLASS_NOTE: Final = "Its class is "  # in the log of a remote function, below its traceback
_TRACEBACK_CHARACTERS: Final = 16_384  # the end of it says most
_DUAL_TYPES: Final[dict[type, type[TaskError] | None]] = {}  # as many as exceptions are loaded
_PLAIN: Final = (str, int, float, bool, bytes, type(None))


class _Dual(TaskError):
    """TaskError's own ways, whatever the other base does."""

    def __str__(self) -> str:
        return self.message

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.message!r})"


def task_error(error: BaseException, where: str) -> TaskError:
    """Return what a caller gets for an exception that a method raised."""
    cls = type(error)
    if isinstance(error, TaskError):  # of another actor that the method called
        failed = TaskError(f"{error.message}, called by {where}")
        failed.exception, failed.attributes = error.exception, error.attributes
    else:
        failed = TaskError(_masked(f"{cls.__name__}: {error} (in {where})"))
        failed.exception = name_of(cls)
        if isinstance(error, JobdError):
            failed.attributes = {name: getattr(error, name) for name in error.details}
    plain = all(map(_is_plain, error.args))
    values = error.args if plain else (str(error),)
    failed.values = tuple(_masked(each) if isinstance(each, str) else each for each in values)
    frames = error.__traceback__
    while frames and frames.tb_frame.f_globals.get("__name__", "").startswith("actors.user."):
        frames = frames.tb_next
    text = "".join(traceback.format_exception(cls, error, frames))
    failed.remote_traceback = _masked(text)[-_TRACEBACK_CHARACTERS:]
    return failed


def _masked(text: str) -> str:
    """A caller would put the text in its own log, whose node doesn't know this job's secrets."""
    if not own_secrets:
        return text
    from actors.core.security.secret_forms import masked

    return masked(text, own_secrets)


def _is_plain(value: object) -> bool:
    return type(value) in _PLAIN and not (isinstance(value, int) and value.bit_length() > 63)


def as_raised_here(failed: TaskError) -> TaskError:
    """Return the same failure, of the exception's own type as well if that is known here."""
    known = _known_type(failed.exception) if isinstance(failed.exception, str) else None
    dual = _dual_type(known) if known is not None else None
    if dual is None:
        error = failed
    else:
        error = dual.__new__(dual)
        error.message, error.remedy = failed.message, failed.remedy  # no constructor is called
        error.exception = failed.exception
        error.values = failed.values
        error.remote_traceback = failed.remote_traceback
        # A peer may have sent anything.
        error.args = tuple(failed.values) if isinstance(failed.values, list | tuple) else ()
        error.attributes = failed.attributes
        if known and issubclass(known, JobdError) and isinstance(failed.attributes, dict):
            for name in failed.attributes.keys() & known.details:
                setattr(error, name, failed.attributes[name])
    note = f"\nThe actor's own traceback:\n{error.remote_traceback}"
    if error.remote_traceback and note not in error.__notes__:
        error.add_note(note)
    return error


def _known_type(name: str) -> type[Exception] | None:
    found = loaded_class(name)
    return found if found is not None and issubclass(found, Exception) else None


def _dual_type(known: type[Exception]) -> type[TaskError] | None:
    """Return a class that is both, None where Python can't make one."""
    if known not in _DUAL_TYPES:
        _DUAL_TYPES[known] = _make_dual_type(known)
    return _DUAL_TYPES[known]


def _make_dual_type(known: type[Exception]) -> type[TaskError] | None:
    if issubclass(TaskError, known):
        return None  # it is one already
    try:
        return type(f"TaskError[{known.__name__}]", (_Dual, known), {"__doc__": known.__doc__})
    except TypeError:
        return None
