"""The codes of the notices that a job supervisor reports about an attempt."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {}
