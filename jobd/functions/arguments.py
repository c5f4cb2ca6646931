"""The arguments of a call as JSON, with the files of their large values."""

from __future__ import annotations

import json
import re
from typing import Any, Final

from actors.core.python.conversion import Conversion, mismatch
from actors.core.python.notice_warning import showing_notices
from actors.core.python.plain_json import NotJson
from actors.core.python.unset_fields import Form
from actors.core.python.variables import ARGUMENT_FILES
from actors.core.spec.json_text import INTEGERS
from actors.limits import CONTENT_BYTES, INLINE_VALUE_BYTES, SPEC_VALUES
from actors.values.tagging import has_tags, moved_to_file, to_tagged_json
from actors.values.value_files import ValueFiles
from jobd.notices import report_once

_LONG_NUMBER: Final = re.compile(r"[0-9]{19}")


class Arguments(dict[str, Any]):
    """A job's input. `tagged` names the arguments that aren't plain JSON."""

    def __init__(self, room_bytes: int = CONTENT_BYTES) -> None:
        self.files = ValueFiles()
        self.tagged: set[str] = set()
        self._room_bytes = room_bytes
        self._sizes: dict[str, int] = {}

    def add(self, key: str, value: Any, name: str, conversion: Conversion, form: Form) -> str:
        """Set an argument, and return its JSON. Raises NotJson, which mentions `name`."""
        with showing_notices(report_once):
            value = conversion.encode(value, name, form)
        text = to_tagged_json(value, name, self.files)
        size = self._sizes[key] = len(key) + 4 + len(text if text.isascii() else text.encode())
        if size > INLINE_VALUE_BYTES and (has_tags(text) or self._is_too_large(value)):
            text = moved_to_file(text, name, self.files)
            self._sizes[key] = len(key) + 4 + len(text)
        if has_tags(text):
            if conversion.is_plain and (why := mismatch(value, conversion.schema_type)):
                raise NotJson(f"{name} doesn't fit its annotation: {why}")  # no node can check it
            self.tagged.add(key)
        is_same = type(value) in (str, float) or (type(value) is int and len(text) < 19)
        self[key] = value if is_same and key not in self.tagged else _parsed(text, name)
        return text

    def _is_too_large(self, value: Any) -> bool:
        size = sum(self._sizes.values())
        return size >= self._room_bytes or (size > SPEC_VALUES and _count(value) > SPEC_VALUES)

    def having(self, named: dict[str, Any]) -> Arguments:
        """Return another input with the same files."""
        other = Arguments()
        other.update(named)
        other.files, other.tagged = self.files, self.tagged
        return other


def with_argument_files(spec: dict[str, Any]) -> dict[str, Any]:
    """Return a spec that sends the files of its input too."""
    if not (isinstance(given := spec.get("input"), Arguments) and given.files.names):
        return spec
    entry = {"source": str(given.files.folder()), "target": ARGUMENT_FILES}
    return {"files": None} | spec | {"files": [*(spec.get("files") or ()), entry]}


def _count(value: Any) -> int:
    parts = value.values() if isinstance(value, dict) else value
    return 1 + (sum(map(_count, parts)) if isinstance(value, dict | list | tuple) else 0)


def _parsed(text: str, name: str) -> Any:
    def checked(digits: str) -> int:
        if (integer := int(digits)) not in INTEGERS:
            raise NotJson(
                f"{name} has the integer {digits[:40]}, but a job's input holds only those from "
                "-2**63 to 2**64 - 1; pass it as a string"
            )
        return integer

    return json.loads(text, parse_int=checked if _LONG_NUMBER.search(text) else None)
