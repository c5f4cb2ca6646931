"""A deploy's check imports this if a node of 0.9.0 has written it."""

from __future__ import annotations

from actors.backends.old_entry_points import successor_of

check_imports = successor_of(__name__).check_imports
