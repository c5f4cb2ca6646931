"""Decide how long finished jobs, runs and broadcasts stay in the store. Start at `finished.py`."""
