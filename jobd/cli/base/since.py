"""The value of `--since`. Only jobctl knows your time zone, so it converts local times."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any, Final

import click
from click.types import StringParamType

_DAYS_AGO: Final = {"today": 0, "yesterday": 1}


class _Since(StringParamType):
    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Return a local date or time as a timestamp. The node checks all other values."""
        text = str(value)
        if text in _DAYS_AGO:
            today = datetime.now().astimezone().date()
            text = str(today - timedelta(days=_DAYS_AGO[text]))
        try:
            moment = datetime.fromisoformat(text)
            return text if moment.tzinfo else moment.astimezone(UTC).isoformat()
        except (ValueError, OverflowError, OSError):
            return text


SINCE: Final = _Since()
