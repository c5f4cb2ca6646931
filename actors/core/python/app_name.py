"""The name of a `jobd.App`, and the label with which its jobs carry it."""

from __future__ import annotations

from typing import Final

APP: Final = "jobd.app"
APP_NAME: Final = "[a-z0-9][a-z0-9_-]{0,30}"
FUNCTION_NAME: Final = r"\w[\w.]{0,199}"  # for a call by name
