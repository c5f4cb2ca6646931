"""The base of runners whose attempts are commands that a fork server starts."""
