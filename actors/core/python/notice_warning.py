"""Warn of a value's conversion, which happens in clients and in jobs alike."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from actors.model.notice import Notice

_SHOW: Final[ContextVar[Callable[[Notice], None] | None]] = ContextVar("show", default=None)


class ShownWarning(UserWarning):
    """A warning that the user has got as a notice. Only a filter of their own prints it too."""


def warn(notice: Notice) -> None:
    """Show a notice. It is a Python warning too, because programs may filter or test for that."""
    if show := _SHOW.get():
        show(notice)
        warnings.filterwarnings("ignore", category=ShownWarning, append=True)
    warnings.warn(notice.line, ShownWarning if show else UserWarning, stacklevel=2)


@contextmanager
def showing_notices(show: Callable[[Notice], None]) -> Iterator[None]:
    """Pass the notices of the block's conversions to a function."""
    token = _SHOW.set(show)
    try:
        yield
    finally:
        _SHOW.reset(token)
