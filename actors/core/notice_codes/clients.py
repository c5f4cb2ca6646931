"""The codes of the notices about a client's connection, a function's calls or a command."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "history_unavailable": (
        "The history didn't respond, so a list may lack finished jobs or runs."
    ),
}
