"""Decide which files stay after an attempt has ended, and for how long."""
