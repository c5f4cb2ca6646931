"""The HTTP statuses after which the transfer of a file is tried again."""

from __future__ import annotations

from typing import Final

TRANSIENT_STATUSES: Final = frozenset({408, 429, 500, 502, 503, 504})
