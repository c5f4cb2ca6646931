"""The codes of the notices about the deploy of an app."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {}
