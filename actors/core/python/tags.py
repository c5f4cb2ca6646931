"""The *tags* that stand in JSON for the values of Python functions that JSON lacks.

    {"jobd.value": "float", "text": "nan"}
    {"jobd.value": "bytes", "base64": "/w=="}
    {"jobd.value": "array", "jobd.file": "<sha256>/value.npy"}

The files of arguments are an entry of the job's `files`, and those of a result are among its
artifacts. They thus follow the rules of other files in retries, schedules and the cache.
"""

from __future__ import annotations

import json
import math
import re
from typing import Any, Final

TAG: Final = "jobd.value"
FILE: Final = "jobd.file"
# Marks the only kind of output schema that a result may skip because of its size.
FROM_ANNOTATION: Final = {"$comment": "from the return annotation"}

_KINDS: Final = {
    "builtins.bytes": "bytes",
    "builtins.bytearray": "bytearray",
    "jobd.File": "file",
    "numpy.ndarray": "array",
    "numpy.memmap": "array",
    "pandas.DataFrame": "frame",
    "pandas.Series": "series",
    "pandas.Timestamp": "timestamp",
    "pandas.NaTType": "NaT",
    "pandas.NAType": "NA",
}
_WHOLE: Final = re.compile(rb'\{"jobd\.value":"json","jobd\.file":"([0-9a-f]{64}/value\.json)"\}')


def kind_of(cls: type) -> str:
    """Return the tag for exactly this class, or "". A subclass would lose its additions."""
    return _KINDS.get(f"{cls.__module__.partition('.')[0]}.{cls.__name__}", "")


def file_of_output(output: bytes) -> str:
    """Return the name of the file to which a whole output has moved, or ""."""
    return found[1].decode() if (found := _WHOLE.fullmatch(output)) else ""


def as_schemas_see(text: bytes) -> Any:
    """Parse JSON, with a number or a string for each tag that a schema would describe so."""

    def plain(part: dict[str, Any]) -> Any:
        kind = part.get(TAG)
        if kind == "float":
            return {"inf": math.inf, "-inf": -math.inf}.get(str(part.get("text")), math.nan)
        if kind in ("bytes", "bytearray", "timestamp"):
            return part.get(FILE) or part.get("text") or part.get("base64")
        return part

    return json.loads(text, object_hook=plain)
