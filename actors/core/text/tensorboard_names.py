"""The names of TensorBoard's event files. JobD only points to them, and never reads them."""

from __future__ import annotations

from typing import Final

EVENT_FILES: Final = "**/*tfevents*"


def is_event_file(path: str) -> bool:
    """Return whether TensorBoard would read a file."""
    return "tfevents" in path.rpartition("/")[2]
