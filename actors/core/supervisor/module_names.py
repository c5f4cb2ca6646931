"""Resolve a JavaScript or TypeScript import to candidate module names, best match first.

Names are paths such as `lib/dates.js`, without a base directory. The first name that exists wins.
"""

from __future__ import annotations

import posixpath
from typing import Final

_ENDINGS: Final = ("", ".js", ".ts", ".json", "/index.js", "/index.ts")


def names_of(base: str, specifier: str) -> list[str]:
    """Return the names that a specifier may stand for in the module `base`."""
    path = specifier
    if specifier.startswith("."):
        path = posixpath.normpath(posixpath.join(posixpath.dirname(base), specifier))
    names = [path + ending for ending in _ENDINGS]
    if path.endswith(".js"):  # so TypeScript names what is a `.ts`
        names.append(path.removesuffix(".js") + ".ts")
    # In `stripe.js`, the specifier `stripe` means the package.
    return [name for name in names if name != base or specifier.startswith((".", base))]
