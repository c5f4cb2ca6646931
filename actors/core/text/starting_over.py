"""The advice for a node that can't continue with its data directory."""

from __future__ import annotations

from typing import Final

# A workspace has no other copy. The new node finds it in `work/`, and records it again.
CLEAR_DATA: Final = "delete everything in its data directory except keys/ and work/"
