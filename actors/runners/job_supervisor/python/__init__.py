"""The runner for Python jobs."""
