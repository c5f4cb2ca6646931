"""Tell the user what a client notices by itself, unless the spec in question has it in `ignore`.

A `Notice` asks the user to act, whereas a fact only says what has happened. The library logs both.
`jobctl` prints the notices, and puts the facts into its first or last line.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from functools import lru_cache
from typing import Final, TypeVar

from actors.errors import InvalidInput
from actors.model.ids import short_id
from actors.model.notice import Notice, Refusal

T = TypeVar("T")
_LOGGER: Final = "jobd.client"
_REMEMBERED: Final = 1024  # notices that aren't repeated


def log_notice(notice: Notice, about: str = "") -> None:
    """Warn a user of the library. The log record has the attribute `notice`."""
    import logging  # jobctl and jobs start more quickly without it

    line = f"{about}: {notice.line}" if about else notice.line
    logging.getLogger(_LOGGER).warning("%s", line, extra={"notice": notice})


def _log_fact(fact: str) -> None:
    import logging

    logging.getLogger(_LOGGER).info("%s", fact)


class _Audience:
    def __init__(self, show: Callable[[Notice], None], *, is_terminal: bool = False) -> None:
        self.show, self.is_terminal = show, is_terminal
        self.show_once = lru_cache(maxsize=_REMEMBERED)(show)


_LIBRARY: Final = _Audience(log_notice)
_AUDIENCE: Final = ContextVar("audience", default=_LIBRARY)
_IGNORED: Final[ContextVar[frozenset[str]]] = ContextVar("ignored", default=frozenset())
_IS_REPEAT: Final = ContextVar("is_repeat", default=False)
_AS_IT_IS: Final = nullcontext()
_MENTION: Final[ContextVar[Callable[[str], None]]] = ContextVar("mention", default=_log_fact)


def report(notice: Notice, *, once: bool = False) -> None:
    """Show a notice, unless it is ignored. A `Refusal` of new work raises InvalidInput."""
    if notice.code in _IGNORED.get():
        return
    if isinstance(notice, Refusal) and not (_IS_REPEAT.get() or os.getenv("JOBD_JOB_ID")):
        raise InvalidInput(notice.message, remedy=f"To allow this, add `ignore: [{notice.code}]`.")
    audience = _AUDIENCE.get()
    show = audience.show_once if once else audience.show
    show(notice)


def report_once(notice: Notice) -> None:
    """Show a notice, but not again for each job of a pipeline, a sweep or a map."""
    report(notice, once=True)


def report_about(subject: str, notice: Notice, *, once: bool = False) -> None:
    """Show a notice after the name of its app, function or key."""
    report(notice._replace(text=f"{subject}: {notice.text}"), once=once)


def mention(fact: str) -> None:
    """State a fact on which the user needn't act."""
    _MENTION.get()(fact)


def mentioned_id(id_: str) -> str:
    """Return an id for a fact or a notice. A log gets the full id, which never gets ambiguous."""
    return short_id(id_) if _AUDIENCE.get().is_terminal else id_


def ignored_by(spec: object) -> frozenset[str]:
    """Return the codes in a spec's `ignore`. The node refuses a malformed value."""
    if not isinstance(spec, Mapping):
        return frozenset()
    given = spec.get("ignore")
    codes = given if isinstance(given, list | tuple) else [given]
    return ignored_by(spec.get("defaults")).union(code for code in codes if isinstance(code, str))


def ignoring(spec: object) -> AbstractContextManager[None]:
    """Silence the notices that a spec ignores, in addition to those of the spec around it."""
    if type(spec) is dict and "ignore" not in spec and "defaults" not in spec:
        return _AS_IT_IS  # each call of a function comes here several times
    return _setting(_IGNORED, _IGNORED.get() | ignored_by(spec))


def repeating(is_repeat: bool) -> AbstractContextManager[None]:
    """Only warn of certain mistakes if the spec is that of a retry or a copy."""
    return _setting(_IS_REPEAT, is_repeat)


def reporting_to(
    show: Callable[[Notice], None], *, is_terminal: bool = False
) -> AbstractContextManager[None]:
    """Pass the notices to a function instead of logging them."""
    return _setting(_AUDIENCE, _Audience(show, is_terminal=is_terminal))


@contextmanager
def collecting_facts() -> Iterator[list[str]]:
    """Collect the facts instead of logging them."""
    facts: list[str] = []
    with _setting(_MENTION, facts.append):
        yield facts


@contextmanager
def _setting(variable: ContextVar[T], value: T) -> Iterator[None]:
    token = variable.set(value)
    try:
        yield
    finally:
        variable.reset(token)
