"""The codes of the notices about the files and the project that a client sends."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {}
