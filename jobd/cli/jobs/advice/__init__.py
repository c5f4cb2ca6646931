"""Explain why a job has failed, and recommend a better command line. Start at `remedies.py`."""
