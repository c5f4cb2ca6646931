"""Keep a job from submitting itself again while its module is imported.

A script may define a function and submit it in the next line. The job imports the same script, so
there the submission ends the import instead.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NoReturn


class LoadingStopped(BaseException):
    """Ends the import of a job's module. It passes through the module's `except Exception`."""


class StopsLoading(Mapping[str, object]):
    """Stands in for a spec during that import, which continues unless the spec is used."""

    def _stop(self, *_: object) -> NoReturn:
        if loading.is_active:
            raise LoadingStopped
        raise TypeError("a job builds no specs during its import; call spec() in the function")

    __getitem__ = __setitem__ = __iter__ = __len__ = __or__ = __ror__ = copy = update = _stop


class _Loading:
    """A context manager for the import of a job's module."""

    def __init__(self) -> None:
        self.is_active = False

    def __enter__(self) -> None:
        self.is_active = True

    def __exit__(self, *_: object) -> None:
        self.is_active = False

    def stop(self) -> None:
        """Raise LoadingStopped if a job's module is being imported."""
        if self.is_active:
            raise LoadingStopped


loading: Final = _Loading()
