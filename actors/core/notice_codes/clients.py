"""The codes of the notices about a client's connection, a function's calls or a command."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {}
