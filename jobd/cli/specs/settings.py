"""`--set KEY=VALUE`: set any key of a job's spec."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import Any, Final

from actors.core.spec.document import read_document
from actors.core.spec.form import AS_WRITTEN
from actors.errors import InvalidSpec, TooLarge
from actors.model.spec_kind import in_long_form
from jobd.cli.base.failure import USAGE, Failure
from jobd.client.spec_changes import Setting, with_setting

# Any other value is text, even with a colon or a `#`. So is the `{name}` of a sweep.
_YAML: Final = re.compile(r"""[-+]?[\w.][\w.+-]*\Z|["'\[]|\{(?![\w.-]+\})""")
_WITH_DOTS: Final = re.compile(r"((?:placement\.)?labels|modules)\.(.+)")
_DEPTH: Final = 16


def with_settings(spec: dict[str, Any], texts: Sequence[str]) -> dict[str, Any]:
    """Return a spec with the values of `--set`, in their order. Raises Failure."""
    for text in texts:
        try:
            spec = with_setting(spec, _read(text))
        except ValueError as error:
            remedy = "Set its whole value, as in `--set 'args=[a, b]'`."
            raise Failure(f"--set {text}: {error}", remedy=remedy, exit_code=USAGE) from None
    typed: dict[str, Any] = in_long_form(spec)  # a setting may have removed the type
    return typed


def _read(text: str) -> Setting:
    key, equals, value = text.partition("=")
    found = _WITH_DOTS.fullmatch(key)
    path = (*found[1].split("."), found[2]) if found else tuple(key.split("."))
    if not (equals and all(path) and len(path) <= _DEPTH):
        raise Failure(
            f"--set takes KEY=VALUE, not {text!r}",
            remedy="Write kill_grace=5m or retry.delay=1m. `jobctl explain job` lists the keys.",
            exit_code=USAGE,
        )
    if value == "null":
        return Setting(path, None)
    return Setting(path, _value_at(path, value) if _YAML.match(value) else value)


def _value_at(path: tuple[str, ...], text: str) -> Any:
    """Read a value as in a file, where its key decides whether 1.10 is a number."""
    keys = [" " * depth + json.dumps(key, ensure_ascii=False) for depth, key in enumerate(path)]
    source = ":\n".join(keys) + ": " + text.replace("\n", "\n" + " " * len(path))
    try:
        value, reading = read_document(source.encode(errors="surrogateescape"), "", AS_WRITTEN)
        reading.problems.raise_if_any(reading.place, "job")
    except (InvalidSpec, TooLarge) as error:
        cause = error.problems[0].message if isinstance(error, InvalidSpec) else error.message
        raise Failure(
            f"--set {'.'.join(path)}: {cause}",
            remedy="A value that begins with a bracket or a quote is YAML. For such a text, add "
            "quotes that your shell doesn't remove.",
            exit_code=USAGE,
        ) from None
    for key in path:
        value = value[key]
    return value
