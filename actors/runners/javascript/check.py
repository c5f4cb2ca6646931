"""`python -m actors.runners.javascript.check`: compile a module without running it.

It reads `{"name", "code", "modules"}` from stdin and prints any error with its location.
"""

from __future__ import annotations

import sys
from typing import Any, Final

import msgspec

from actors.runners.javascript.engine import ScriptError
from actors.runners.javascript.module_set import ModuleSet
from actors.runners.javascript.quickjs import QuickJS
from actors.runners.javascript.sandbox import confine

_MEMORY_BYTES: Final = 64 * 1024 * 1024


def main() -> None:
    """Compile what stdin brings."""
    given: dict[str, Any] = msgspec.json.decode(sys.stdin.buffer.read())
    modules = ModuleSet({**given.get("modules", {}), given["name"]: given["code"]})
    context = QuickJS(memory_bytes=_MEMORY_BYTES, load=modules.load)
    confine(_MEMORY_BYTES)
    try:
        context.check(modules[given["name"]])
    except ScriptError as error:
        places = [line.strip() for line in error.stack.splitlines()[:1]]
        sys.stdout.write(" ".join([str(error), *places]))


if __name__ == "__main__":
    main()
