"""The programs that run in the virtual environment of the peers, which has no JobD."""
