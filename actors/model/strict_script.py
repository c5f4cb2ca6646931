"""The command line as which a spec stores a script that stops at its first failure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

_START: Final = ("/bin/sh", "-ec")
_NAME: Final = "jobd-script"


def strict_argv(script: str) -> tuple[str, ...]:
    """Return the form in which a spec stores a script that has no `#!` line."""
    return (*_START, script, _NAME)


def is_strict(argv: Sequence[str]) -> bool:
    """Return whether a command line is a `strict_argv`."""
    return len(argv) == 4 and tuple(argv) == strict_argv(argv[2])
