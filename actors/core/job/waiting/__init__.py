"""Decide when a job gets its turn: priority, permits, rates, retries and polls."""
