"""A function of 0.9.0 with `convert` imports this once its module has loaded."""

from __future__ import annotations

from actors.backends.old_entry_points import successor_of

converting = successor_of(__name__).converting
