"""A job of 0.9.0 has the processes of `multiprocessing` import this."""

from __future__ import annotations

from actors.backends.old_entry_points import successor_of

JobModule = successor_of(__name__).JobModule
