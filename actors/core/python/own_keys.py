"""Keep an input from using the keys that a Python job's interpreter reads as instructions.

The interpreter of every release recognizes a group of a `map` by its input (`groups.py`), and
replaces tags by their values (`tags.py`). A node therefore checks an input when it accepts the job,
which also protects the workers and job supervisors of earlier releases.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

import msgspec

from actors.core.python.groups import ITEMS
from actors.core.python.map_progress import MAP
from actors.core.python.tags import TAG
from actors.model.ids import is_id

NO_GROUP: Final = f"the key {ITEMS} is reserved for the jobs of a `map`"
_OF_JSON: Final = ("dict", "json")  # the tags whose values a schema would have described
_AS_KEY: Final = f'"{TAG}":'.encode()
_LIMITS_ON_VALUES: Final = frozenset(
    ("const", "enum", "exclusiveMaximum", "exclusiveMinimum", "maximum", "minimum", "pattern")
)


def is_group_input(job_type: str, own_keys: Mapping[str, Any], given: Any) -> bool:
    """Return whether an input would make a job call its function for each of several items."""
    is_function = job_type == "python" and bool(own_keys.get("function"))
    return is_function and type(given) is dict and ITEMS in given


def has_map_label(labels: Mapping[str, str]) -> bool:
    """Return whether a spec says that its job belongs to a `map`, as every release writes it."""
    return is_id(labels.get(MAP, ""))


def hidden_from_schema(given: Any, saved: Any) -> str:
    """Return why a schema can't vouch for a supplied input, or "". The `saved` input is trusted."""
    parts = given
    if type(given) is dict:
        known = saved if type(saved) is dict else {}
        parts = {key: part for key, part in given.items() if key not in known or known[key] != part}
    if (type(parts) is dict and TAG in parts) or _has_encoded_json(parts):
        return f"the schema can't check a value that has the key {TAG}; send plain JSON"
    return ""


def tagged_arguments(given: Mapping[str, Any]) -> list[str]:
    """Return the names of the arguments that aren't plain JSON."""
    return [name for name, each in given.items() if _AS_KEY in msgspec.json.encode(each)]


def hidden_from_limits(schema: Mapping[str, Any], given: Any, *, converts: bool) -> str:
    """Return why a call's tags could get around a schema's limits on values, or "".

    A function that `converts` its arguments checks their classes, to which the schema only refers.
    """
    limits = _LIMITS_ON_VALUES if converts else _LIMITS_ON_VALUES | {"$ref"}
    for name in tagged_arguments(given):
        own = schema.get("properties", {}).get(name)
        if any(limits & part.keys() for part in _objects_in(own)):
            return f"the schema limits the argument {name}, so it must be plain JSON"
    return ""


def _has_encoded_json(value: Any) -> bool:
    return any(part.get(TAG) in _OF_JSON for part in _objects_in(value))


def _objects_in(value: Any) -> Iterator[dict[str, Any]]:
    unseen = [value]
    while unseen:
        part = unseen.pop()
        if type(part) is dict:
            yield part
            unseen += part.values()
        elif type(part) is list:
            unseen += part
