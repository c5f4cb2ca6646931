"""Turns a class or function into the `Code` and the values that another process needs for it."""

from __future__ import annotations

import linecache
import sys
from typing import Any, Final

from actors.sent_code.code import Code
from actors.sent_code.survey import Survey

_REMEMBERED: Final = 256
_SURVEYS: Final[dict[int, Survey]] = {}  # a survey keeps its definition, and so its id


def gather(definition: Any) -> tuple[Code, dict[str, Any]]:
    """Return the code of an undecorated definition, and the current values that it uses, by name.

    Raises TypeError for anything that can't be sent. Whether a value can be sent is for the caller
    to decide.
    """
    survey = _SURVEYS.get(id(definition))
    if survey is None or not survey.watch.is_unchanged():
        survey = Survey(definition)
        if len(_SURVEYS) >= _REMEMBERED:
            _SURVEYS.clear()
        _SURVEYS[id(definition)] = survey
    return survey.code, survey.watch.values()


def keep_source(definition: Any) -> None:
    """Read a definition's file now, so that its author may edit it while the program runs."""
    module = sys.modules.get(definition.__module__)
    linecache.getlines(getattr(module, "__file__", None) or "")
