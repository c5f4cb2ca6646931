"""Versions of apps, their checks and rollbacks."""
