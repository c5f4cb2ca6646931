"""The name of a `jobd.App`, and the label with which its jobs carry it."""

from __future__ import annotations

from typing import Final

APP: Final = "jobd.app"
APP_NAME: Final = "[a-z0-9][a-z0-9_-]{0,30}"
