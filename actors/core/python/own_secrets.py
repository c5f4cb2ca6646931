"""The secrets of the job that this process runs, which it masks in the errors that it sends."""

from __future__ import annotations

from typing import Final

own_secrets: Final[list[str]] = []
