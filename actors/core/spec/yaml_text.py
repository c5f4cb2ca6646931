"""Parse YAML into JSON's data model.

Rules of this file:
1. A plain scalar is null (`null`, `~`, empty), a boolean (`true`, `false`), a number in JSON's
   syntax, or a string. So `no`, `on`, `2:30`, `077`, `0o17` and `2026-01-01` are strings. This is
   at least as strict as YAML 1.2, and avoids the traps of YAML 1.1.
2. Tags, duplicate keys and a second document are rejected. Top-level keys that begin with `x-` only
   hold anchors, as in Compose, and are left out.
3. In `map.over`, a number with a trailing zero stays a string, because version 3.10 is not 3.1.
4. The text is read as a stream of events, and only down to `SPEC_DEPTH`, which spares the stack.
"""

from __future__ import annotations

from typing import Any, Final

import yaml

from actors.core.spec.json_text import NUMBER, number
from actors.core.spec.problems import Path, shown
from actors.core.spec.reading import TOO_DEEP, Reading, UnreadableError, loses_zero
from actors.core.spec.yaml_nodes import YamlNode, compose_yaml

_NULLS: Final = frozenset(("", "~", "null", "Null", "NULL"))
_BOOLEANS: Final = {
    **dict.fromkeys(("true", "True", "TRUE"), True),
    **dict.fromkeys(("false", "False", "FALSE"), False),
}
_ITEMS: Final = ("map", "over")
# libyaml is eight times faster; a PyYAML built without it still works.
_LOADER: Final = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def read_yaml(reading: Reading) -> Any:
    """Return the value of a YAML text. Raises UnreadableError, TooLarge."""
    try:
        root = compose_yaml(yaml.parse(reading.text, Loader=_LOADER), reading)
    except yaml.MarkedYAMLError as error:
        mark, began = error.problem_mark, error.context_mark
        context = error.context or ""
        if began and "an alias" in context:  # `cron: */5 * * * *`, the slip of everyone's first one
            raise UnreadableError(began.index, "text that begins with * needs quotes") from None
        offset = mark.index if mark else 0
        if "increasing flow level" in context:  # the scanner reads ahead, up to a limit of its own
            raise UnreadableError(offset, TOO_DEEP) from None
        if slip := _slip(reading.text, offset):
            raise UnreadableError(*slip) from None
        if context and began:
            context += f" that begins in line {began.line + 1}"
        message = ": ".join(part for part in (context, error.problem) if part)
        raise UnreadableError(offset, message) from None
    except yaml.reader.ReaderError as error:
        raise UnreadableError(
            error.position, f"invalid character in YAML: {error.reason}"
        ) from None
    return None if root is None else _value(reading, root, ())


def _slip(text: str, offset: int) -> tuple[int, str] | None:
    """Return where and what the slip is behind an error, None for an unusual one."""
    if (first := text[offset : offset + 1]) in ("@", "`", "%"):
        return offset, f"text that begins with {first} needs quotes"
    if first == "\t":
        return offset, "YAML doesn't allow tabs for indentation: use spaces"
    line = text.rfind("\n", 0, offset)
    key = text.find(":\u00a0", text.rfind("\n", 0, max(line, 0)) + 1, offset + 1)
    return (
        (key + 1, "this is a no-break space: replace it with a regular space") if key >= 0 else None
    )


def _value(reading: Reading, node: YamlNode, path: Path) -> Any:
    reading.mark(path, node.offset)
    content = node.content
    if isinstance(content, yaml.ScalarEvent):
        return _scalar(reading, content, path)
    reading.enter(path, node.offset)
    if isinstance(content, list):
        return [_value(reading, each, (*path, i)) for i, each in enumerate(content)]
    return {
        key: _value(reading, each, (*path, key))
        for key, each in content.items()
        if path or not key.startswith("x-")
    }


def _scalar(reading: Reading, event: yaml.ScalarEvent, path: Path) -> Any:
    text = str(event.value)
    if not event.implicit[0]:  # quoted or a block: text
        return text
    if text in _NULLS:
        return None
    if reading.stays_text(path):
        return text
    digits = NUMBER.fullmatch(text)
    if digits is None and text not in _BOOLEANS:
        return text
    if path[:1] in (("inputs",), ("schedule",)):
        reading.written[path] = text
    if digits is None:
        return _BOOLEANS[text]
    if loses_zero(text) and reading.own(path)[:2] == _ITEMS:
        return text
    value = number(digits)
    if value is None:
        reading.problems.add(path, f"the number {shown(text)} is out of range")
    return value
