"""Entry points of 0.9.0. `actors/backends/old_entry_points.py` says when they go."""
