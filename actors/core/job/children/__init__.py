"""Tie the calls that a job submits to that job."""
