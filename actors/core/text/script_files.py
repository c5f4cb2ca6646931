"""How to skip the text in JavaScript code, and the advice for a job that tries to write a file."""

from __future__ import annotations

from typing import Final

# As the first alternative of a pattern, this keeps the others from matching inside such text.
COMMENT_OR_LITERAL: Final = (
    r"""(?s://[^\n]*|/\*.*?\*/|`(?:\\.|[^`\\])*`|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')"""
    r"|[(,=:] ?/(?![/*])(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\[\\\n])+/"
)
WAYS_TO_A_FILE: Final = (
    "to get a file, return its text and save that with `jobctl job output JOB --raw`, or run "
    "`node` in a job of type command with `artifacts`"
)
