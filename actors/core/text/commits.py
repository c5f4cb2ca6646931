"""Show a Git commit to people."""

from __future__ import annotations


def commit_text(commit: str, has_edits: bool) -> str:
    """Return a short commit, as in `1a2b3c4` or `1a2b3c4 with edits`."""
    short = commit[:7]
    return f"{short} with edits" if has_edits else short
