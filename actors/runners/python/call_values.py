"""Read the tagged arguments of a job's call, and write its result."""

from __future__ import annotations

import os
from typing import Any

from actors.core.python.plain_json import NotJson
from actors.core.python.variables import (
    ARGUMENT_FILES,
    ARGUMENTS,
    MARK_UNSET,
    RESULTS,
    SMALL_OUTPUT,
)
from actors.limits import CONTENT_BYTES
from actors.runners.python.tracebacks import ArgumentError, ResultError
from actors.values.tagging import has_tags, moved_to_file, to_tagged_json, untagged
from actors.values.value_files import ValueFiles


class CallValues:
    """The values of one call. Create it before the job's code can change the working directory."""

    def __init__(self) -> None:
        folder = os.environ.get(RESULTS)
        self._results = ValueFiles(folder) if folder else None
        self._arguments: ValueFiles | None = None

    def expect_tags(self) -> None:
        """Note that the input has tags. A job in a pool finds their files among its other files."""
        folder = os.path.realpath(os.environ.get(ARGUMENTS, ARGUMENT_FILES))
        self._arguments = ValueFiles(folder if os.access(folder, os.F_OK) else "")

    def received(self, given: Any) -> Any:
        """Return the input, or an item of it, without its tags. Raises ArgumentError."""
        if self._arguments is None:
            return given
        try:
            return untagged(given, "the input", self._arguments)
        except NotJson as error:
            raise ArgumentError(error) from None

    @property
    def result_bytes(self) -> int:
        """The size of the files that the results have needed so far."""
        return self._results.size_bytes if self._results else 0

    def text_of(self, result: Any) -> str:
        """Return a result as JSON. Raises ResultError."""
        try:
            text = to_tagged_json(result, "the result", self._results)
            if MARK_UNSET in os.environ:
                from actors.core.python.marked_json import with_hidden_marks

                text = with_hidden_marks(text)
            if self._results and len(text.encode()) > CONTENT_BYTES and _must_move(text):
                return moved_to_file(text, "the result", self._results)
        except NotJson as error:
            raise ResultError(error) from None
        return text

    def sync(self) -> None:
        """Make the files durable, so that no crash leaves a success with half of its result."""
        if self._results is None or not self._results.names:
            return
        top = self._results.folder()
        for path in (*top.rglob("*"), top, *top.parents[:3]):
            if os.access(path, os.R_OK):  # the node has synced the folders that it owns
                os.fsync(fd := os.open(path, os.O_RDONLY))
                os.close(fd)


def _must_move(text: str) -> bool:
    return SMALL_OUTPUT in os.environ or has_tags(text)
