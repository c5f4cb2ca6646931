"""The codes of the notices that a node derives from the records of a job or a run."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {}
