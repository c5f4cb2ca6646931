"""Tell somebody who has started a node in a terminal what to do next."""

from __future__ import annotations

import logging
import shlex
import sys
from contextlib import suppress
from functools import cache
from pathlib import Path


@cache  # a node that restarts in place has already said it
def welcome(data: Path) -> None:
    """Print the first commands to try. A service's log doesn't get them."""
    if sys.stderr is None or not sys.stderr.isatty():
        return
    if not logging.getLogger(__name__).isEnabledFor(logging.INFO):
        return  # you have asked for problems only
    # With the directory, the lines work from any folder, and whichever context is in use.
    jobctl = shlex.join(["jobctl", "--data", str(data.absolute())])
    with suppress(OSError):  # the terminal may have been closed
        sys.stderr.write(
            "\nJobD is ready. Press Ctrl-C to stop it.\n"
            f"To open the UI, run this in another terminal:\n  {jobctl} ui\n"
            f"To run a first job:\n  {jobctl} run echo hello\n\n"
        )
