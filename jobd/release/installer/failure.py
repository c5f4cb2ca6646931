"""The installer's only error."""

from __future__ import annotations


class InstallError(Exception):
    """A step can't be completed. `remedy` is a sentence for the user."""

    def __init__(self, cause: str, remedy: str) -> None:
        super().__init__(cause)
        self.cause = cause
        self.remedy = remedy
