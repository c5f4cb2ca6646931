"""Read a Python project: its packages, their indexes, and its version of Python."""
