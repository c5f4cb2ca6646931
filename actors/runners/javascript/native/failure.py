"""The error with which a native operation fails."""

from __future__ import annotations


class Failure(Exception):
    """An error for the script. `name` is the name that the web standard gives to it."""

    def __init__(self, name: str, message: str) -> None:
        super().__init__(message)
        self.name = name
