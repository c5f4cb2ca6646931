"""Decisions about the file sets, checkpoints, workspaces and artifact records of jobs.

The lifecycle (`accept`, `claim` and `finish`) builds on these modules. Those that build on the
lifecycle are in `kept_files`.
"""
