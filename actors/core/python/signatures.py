"""Read the signature of a user's function or class."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable
from typing import Any


def signature_of(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return a signature. If an annotation has an undefined name, all annotations are strings.

    Python 3.14 evaluates annotations only now, and a name may exist only for type checkers.
    """
    try:
        return inspect.signature(function, follow_wrapped=follow_wrapped)
    except NameError:
        if sys.version_info >= (3, 14):
            from annotationlib import Format

            return inspect.signature(
                function, follow_wrapped=follow_wrapped, annotation_format=Format.STRING
            )
        raise
