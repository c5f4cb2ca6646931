"""Decide when a job may use an earlier result or a warm worker."""
