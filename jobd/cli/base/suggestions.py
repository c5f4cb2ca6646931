"""Make the commands that jobctl suggests reach the cluster that `--context` has chosen."""

from __future__ import annotations

import re
import shlex
from typing import Final

# A suggestion is in backticks, or on an indented line of its own. The excepted commands need no
# cluster, or are for somebody else to run.
_COMMAND: Final = re.compile(r"(`|^ +)jobctl (?!-|context|dev|invite|login|store)")
_options: Final[list[str]] = []


def suggest_context(name: str | None) -> None:
    """Set the context for this run of jobctl, including its threads and signal handlers."""
    _options[:] = [f"--context {shlex.quote(name)} "] if name else []


def with_context(line: str) -> str:
    """Add the option to the commands in a line of a message."""
    return _COMMAND.sub(lambda found: "".join([found[0], *_options]), line)
