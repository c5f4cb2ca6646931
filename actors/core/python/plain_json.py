"""Encode a value as JSON only if decoding gives it back. A tuple counts as a list."""

from __future__ import annotations

import json
import math
from typing import Any, Final

from actors.errors import InvalidInput


def number_of(value: Any) -> bool | int | float:
    """Return one of NumPy's scalars as a plain number. Raises TypeError for any other value."""
    if not is_scalar(value):
        advice = f"; {own}" if (own := _own_advice(value)) else ""
        raise TypeError(f"the type {type(value).__name__} is not JSON{advice}")
    number: bool | int | float = float(value) if value.dtype.kind == "f" else value.item()
    return number


def is_scalar(value: Any) -> bool:
    """Return whether a value is a single number of NumPy."""
    is_single = type(value).__module__ == "numpy" and getattr(value, "shape", None) == ()
    return is_single and hasattr(value, "dtype") and value.dtype.kind in "biuf"


_ENCODER: Final = json.JSONEncoder(
    ensure_ascii=False,
    allow_nan=False,
    check_circular=False,
    separators=(",", ":"),
    default=number_of,
)
_ADVICE: Final = {
    "PosixPath": "send its name with str(), or its contents with jobd.File",
    "set": "convert it to a list",
    "generator": "convert it to a list",
    "datetime": "convert it with isoformat()",
    "date": "convert it with isoformat()",
}
_OWN_ADVICE: Final = {
    "Call": "pass `call.result()`",
    "Ref": "pass `actors.get(ref)`, or use `@actors.remote` on the function, which takes refs",
    "ActorHandle": "use `@actors.remote` on the function, which takes handles",
}


class NotJson(InvalidInput, TypeError):
    """A value can't be an argument or a result of a job."""

    __module__ = "jobd"


def to_json(value: Any, name: str) -> str:
    """Return a value as JSON. Raises NotJson, whose message calls the value `name`."""
    try:
        text = _ENCODER.encode(value)
        if not text.isascii():
            text.encode()
        if "{" not in text or not _problem(value):  # the encoder turns keys into strings
            return text
    except UnicodeEncodeError:
        raise NotJson(f"{name} has a string that is not valid Unicode") from None
    except RecursionError:
        raise NotJson(f"{name} contains itself, or is nested too deeply") from None
    except (TypeError, ValueError) as error:
        raise NotJson(name + (_problem(value) or f" is not JSON: {error}")) from None
    raise NotJson(name + _problem(value))


def _problem(value: Any) -> str:
    """Describe the first part that isn't JSON, as in `[1] is nan, ...`. Return "" if none is."""
    if isinstance(value, float) and not math.isfinite(value):
        return f" is {value}, which JSON can't represent; use None or a string"
    if value is None or isinstance(value, str | int | float):
        return ""
    if isinstance(value, dict):
        for key, item in value.items():
            if not isinstance(key, str):
                return f" has the key {key!r}, but the keys of a JSON object are strings"
            if found := _problem(item):
                return f"[{key!r}]{found}"
        return ""
    if isinstance(value, list | tuple):
        found_at = (f"[{i}]{found}" for i, item in enumerate(value) if (found := _problem(item)))
        return next(found_at, "")
    if is_scalar(value):
        return _problem(number_of(value))
    kind = type(value).__name__
    advice = _ADVICE.get(kind, "use dicts and lists, or name its type in the function's annotation")
    if hasattr(type(value), "tolist"):
        advice = "convert it with tolist()"
    return f" has the type {kind}, which is not JSON; {_own_advice(value) or advice}"


def _own_advice(value: Any) -> str:
    """Return the advice for one of JobD's own objects, for which no annotation helps, or ""."""
    own = (cls for cls in type(value).__mro__ if cls.__module__.startswith(("actors", "jobd")))
    return next((_OWN_ADVICE[cls.__name__] for cls in own if cls.__name__ in _OWN_ADVICE), "")
