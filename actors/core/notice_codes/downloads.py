"""The codes of the notices about a download."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {}
