"""Parse another scheduler's file without reinterpreting its values, and convert them to types."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

import yaml

from actors.core.text.decoding import decoded
from jobd.cli.base.failure import INVALID_SPEC, Failure

_HOLE: Final = re.compile(r"(?<=\$)\$\{|\$\{(?=\s*(?:\w+\s*[.\[]|item\s*\}))")
_CHART: Final = re.compile(rb"\{\{-?\s*(/\*|\.(Values|Release|Chart)\b|(include|template) \")")
_VALUES: Final = 200_000  # in a document: an alias may stand for very many


def mapping(value: Any) -> dict[str, Any]:
    """Return a mapping, an empty one for anything else."""
    return value if isinstance(value, dict) else {}


def listing(value: Any) -> list[Any]:
    """Return a list, an empty one for anything else."""
    return value if isinstance(value, list) else []


def whole(value: Any, default: int = 0) -> int:
    """Return a whole number, also one that is written as text; the default for anything else."""
    if isinstance(value, float) and value.is_integer():
        return int(value)
    if isinstance(value, str) and value.isdecimal() and len(value) < 16:
        return int(value)
    return value if isinstance(value, int) else default


def text_of(value: Any) -> str:
    """Return a value as text: as it is written, nothing for null."""
    return str(value).lower() if isinstance(value, bool) else "" if value is None else str(value)


def literal(value: Any) -> Any:
    """Return a value of a pipeline's step, the texts of which a run fills nothing into."""
    if isinstance(value, dict):
        return {key: literal(item) for key, item in value.items()}
    if isinstance(value, list):
        return [literal(item) for item in value]
    return _HOLE.sub(r"$\g<0>", value) if isinstance(value, str) else value


def is_true(value: Any) -> bool:
    """Return whether a value is true, in the words of YAML 1.1, too."""
    return value is True or str(value).lower() in ("true", "yes", "on", "y")


def seconds(value: Any) -> str | None:
    """Return a duration of so many seconds, None for none."""
    return f"{whole(value)}s" if whole(value) > 0 else None


def zone_of_go(zone: str) -> dict[str, Any]:
    """Return a trigger's time zone with the rules of the schedulers that are written in Go.

    A time that the clock skips doesn't come there, one that it shows twice comes twice.
    """
    rules = {} if zone == "UTC" else {"dst": {"gap": "skip", "overlap": "both"}}
    return {"timezone": zone, **rules}


def read_text(text: bytes) -> str:
    """Return a file's text without a byte order mark, its lines ended by LF. Raises Failure."""
    try:
        return decoded(text).replace("\r\n", "\n").replace("\r", "\n")
    except UnicodeDecodeError as e:
        cause = f"the file is not {e.encoding.upper()} text: see byte {e.start}"
        raise Failure(cause, remedy="Save it as UTF-8.", exit_code=INVALID_SPEC) from None


class _Loader(yaml.SafeLoader):
    """Reads plain scalars as they are written: `12:30`, `yes`, `1.10` and `010` are text."""

    yaml_implicit_resolvers = {}


for _tag, _form, _first in (
    ("null", r"~|null|Null|NULL|", "~nN\0"),
    ("bool", r"true|True|TRUE|false|False|FALSE", "tTfF"),
    ("int", r"0|-?[1-9][0-9]{0,17}", "-0123456789"),
    ("merge", r"<<", "<"),
):
    _Loader.add_implicit_resolver(
        f"tag:yaml.org,2002:{_tag}", re.compile(rf"(?:{_form})$"), ["", *_first]
    )


def read_yaml(text: bytes) -> Iterator[dict[str, Any]]:
    """Yield the mappings of a file of YAML documents or of JSON. Raises Failure."""
    if _CHART.search(text):
        raise Failure(
            "this is a Helm chart template",
            remedy="Render the chart with `helm template`, and import the result.",
            exit_code=INVALID_SPEC,
        )
    try:
        documents = list(yaml.load_all(read_text(text), Loader=_Loader))
    except (yaml.YAMLError, RecursionError) as e:
        raise Failure(
            f"it is not YAML: {' '.join(str(e).split())}", exit_code=INVALID_SPEC
        ) from None
    for document in documents:
        _check_size(document)
        if isinstance(document, dict):
            items = document.get("items") if document.get("kind") == "List" else None
            yield from (each for each in items or [document] if isinstance(each, dict))


def _check_size(document: Any) -> None:
    """Raise Failure for a document that is endless, or very large, by its aliases."""
    ahead, seen = [document], 0
    while ahead:
        value = ahead.pop()
        seen += 1
        if isinstance(value, dict | list):
            ahead += value.values() if isinstance(value, dict) else value
        if seen + len(ahead) > _VALUES:
            raise Failure(f"it has more than {_VALUES} values", exit_code=INVALID_SPEC)
