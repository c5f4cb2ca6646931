"""Decide how long finished jobs, runs and broadcasts stay in the store. Start at `finished.py`.

The order of deletion is in `actors/core/worth.py`, because lower layers use it too.
"""
