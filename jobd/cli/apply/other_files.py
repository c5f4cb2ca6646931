"""Tell specs from the data and the settings of other tools, which a repository also contains."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from actors import limits
from actors.errors import InvalidSpec, TooLarge
from actors.model.spec_kind import KIND_BY_KEY
from jobd.cli.specs.documents import Document, divide, values_of

_USUAL_KEYS: Final = {*KIND_BY_KEY, "name", "trigger", "schedule", "cmd", "shell", "steps"}
_USUAL_KEY: Final = re.compile(rf"""\b({"|".join(_USUAL_KEYS)})["']?:""".encode())


def is_other_file(file: str) -> bool:
    """Return whether a file clearly has something other than specs. Raises OSError."""
    path = Path(file)
    if not path.is_file() or path.stat().st_size > limits.SPEC_FILE_BYTES:
        return True
    documents = list(divide(file, path.read_bytes()))
    # A file whose specs are all commented out still counts, so that they can be pruned.
    return bool(documents) and not any(map(_resembles_spec, documents))


def _resembles_spec(document: Document) -> bool:
    """Many formats have one of the usual keys, but even a faulty spec has two."""
    try:
        values = values_of(document)
    except (InvalidSpec, TooLarge):
        return len(set(_USUAL_KEY.findall(document.text))) >= 2
    return isinstance(values, dict) and len(values.keys() & _USUAL_KEYS) >= 2
