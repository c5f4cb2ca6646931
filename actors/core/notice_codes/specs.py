"""The codes of the notices about a spec that is checked, submitted or saved."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {}
