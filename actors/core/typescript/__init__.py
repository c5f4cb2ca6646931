"""Convert TypeScript to JavaScript by replacing types with spaces, preserving lines and columns.

    scanner ── types ── expressions ── classes ── enums ── statements     parse, and record edits
                            └── scope                             └── javascript     applies them

Syntax that has an effect at run time is either rewritten in place (enums, parameter properties) or
rejected with its line and a remedy (namespaces with values, decorators).
"""

from __future__ import annotations

from actors.core.typescript.javascript import to_javascript
from actors.core.typescript.scanner import TypeScriptError
from actors.core.typescript.uses import Watched, watched

__all__ = ["TypeScriptError", "Watched", "to_javascript", "watched"]
