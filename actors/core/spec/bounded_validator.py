"""A JSON Schema validator with a bounded running time, whatever the schema and the value.

A slow check would block its node, and then the node that takes over. So this validator uses the
keywords of `jsonschema` with these changes:

- A check has a budget of steps (`effort.py`), so nested references can't run for hours. Evaluating
  a keyword or applying a subschema to a value costs a step, and long lists and messages cost
  several. The result of a subschema for a value is cached, so repeated references cost only as much
  as their target.
- Patterns use RE2, which takes linear time. With Python's engine, `^(a+)+$` would run for years on
  sixty letters from anyone's webhook, and could not be interrupted.
- `enum` and `uniqueItems` look values up by hash. `jsonschema` compares them one by one, which
  takes a minute for nine thousand values.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from copy import deepcopy
from functools import cache, lru_cache
from itertools import islice
from types import FunctionType, ModuleType, SimpleNamespace
from typing import Any, Final
from urllib.parse import urljoin

from actors.core.spec.effort import take

_SEARCHES: Final = 8  # by patterns in the time of a step
_ITEMS: Final = 64  # looked at, or characters written, in the time of a step
_PREPARED: Final = 20  # to find the parts of a schema,
_PREPARED_A_STEP: Final = 8  # with one for so much of it
_COMPILED: Final = 50  # to read a pattern,
_COMPILED_A_STEP: Final = 10  # with one for so many instructions
_PATTERN_BYTES: Final = 2 * 1024 * 1024  # what its instructions may take: 80 ms, all at once
_STORED_PATTERN_BYTES: Final = 4 * _PATTERN_BYTES  # likewise, of a schema that was taken before
# Where these stand, the parts below may be asked for the same value more than once.
_ASKS_AGAIN: Final = frozenset(
    ("$ref", "allOf", "anyOf", "oneOf", "not", "if", "dependentSchemas", "contains")
)
_DEEP: Final = frozenset(("const", "enum", "uniqueItems"))  # compare all that is in a value
_PARTS: Final = ("find_evaluated_item_indexes_by_schema", "find_evaluated_property_keys_by_schema")

# Validators by the text of their schema. Every call of a Python function has the same schemas, and
# preparing one takes longer than checking a small value.
_kept: Final[dict[str, Any]] = {}
_KEPT: Final = 256
_KEPT_CHARACTERS: Final = 2048


class BadPatternError(Exception):
    """RE2 doesn't take it: it is none, or it looks ahead, or back at what it has matched."""


def value_validator(schema: dict[str, Any]) -> Any:
    """Return a validator of values. It knows no other resource than the schema."""
    bare = _bare(schema)
    take(_PREPARED + _size(bare) // _PREPARED_A_STEP)  # even if it is kept, so verdicts never vary
    own = _classes()[1]()
    if _mentions(bare, "$dynamicRef"):  # what a part says depends on the way to it
        own.known = None
    if len(text := repr(bare)) > _KEPT_CHARACTERS:
        return _prepared(bare).evolve(format_checker=own)
    if (kept := _kept.get(text)) is None:
        if len(_kept) >= _KEPT:
            _kept.clear()
        kept = _kept[text] = _prepared(deepcopy(bare))
    return kept.evolve(format_checker=own)


def _prepared(schema: dict[str, Any]) -> Any:
    from referencing import Registry
    from referencing.jsonschema import DRAFT202012

    itself: Any = Registry().with_resource("", DRAFT202012.create_resource(schema))
    return _classes()[0](schema, registry=itself.crawl())


def _mentions(part: Any, key: str) -> bool:
    if isinstance(part, dict):
        return key in part or any(_mentions(item, key) for item in part.values())
    return isinstance(part, list) and any(_mentions(item, key) for item in part)


def schema_validator() -> Any:
    """Return a validator of schemas: their form, and their patterns."""
    from jsonschema import Draft202012Validator as Draft

    validator, checks = _classes()
    formats = checks()
    formats.checkers = {**Draft.FORMAT_CHECKER.checkers}
    formats.checks("regex", raises=BadPatternError)(
        lambda text: not isinstance(text, str) or _pattern(text, _PATTERN_BYTES) is not None
    )
    meta, registry = _dialect()
    return validator(meta, registry=registry, format_checker=formats)


@cache
def _dialect() -> tuple[Any, Any]:
    """Return the schema of schemas, and what it refers to.

    Its vocabularies are made one: to hold a schema against each by itself takes seven times longer.
    """
    from jsonschema import Draft202012Validator as Draft
    from jsonschema_specifications import REGISTRY
    from referencing import Registry
    from referencing.jsonschema import DRAFT202012

    whole = dict(Draft.META_SCHEMA)
    for part in whole.pop("allOf"):
        vocabulary = REGISTRY.contents(urljoin(whole["$id"], part["$ref"]))
        for key in ("properties", "$defs"):
            whole[key] = whole.get(key, {}) | vocabulary.get(key, {})
    meta = _within_itself({key: whole[key] for key in ("type", "properties", "$defs")})
    return meta, Registry().with_resource("", DRAFT202012.create_resource(meta))


def _within_itself(part: Any) -> Any:
    """Have a vocabulary mean by `#meta` the whole that it becomes part of."""
    if isinstance(part, dict):
        if part.get("$dynamicRef") == "#meta":
            return {"$ref": "#"}
        return {key: _within_itself(item) for key, item in part.items()}
    return part


def _bare(schema: Mapping[str, Any]) -> dict[str, Any]:
    """Leave `$schema` out: it would make a validator swap its class, and with it the formats."""
    return {key: item for key, item in schema.items() if key != "$schema"}


@cache
def _classes() -> tuple[Any, Any]:
    """Return the class of the validators, and that of their format checkers: they take 3 ms.

    The format checker is what is handed on to the validators of all parts.
    """
    from jsonschema import Draft202012Validator as Draft
    from jsonschema import FormatChecker, _keywords, _utils
    from jsonschema.validators import extend

    class Checks(FormatChecker):
        def __init__(self) -> None:
            super().__init__(formats=())
            self.enums: dict[int, set[Any]] = {}
            # by part and value, which live as long as the check; None where that isn't all
            self.known: dict[tuple[int, int], tuple[list[Any], bool]] | None = {}
            self.parts: dict[tuple[str, int, int], Any] = {}

    linear = SimpleNamespace(search=lambda pattern, text: _pattern(pattern).search(text))
    parts = _with(_utils, {"re": linear})
    parts |= {name: _found_once(name, parts[name]) for name in _PARTS}
    ours = _with(_keywords, {**parts, "uniq": _is_unique})
    ours |= {"enum": _enum, "patternProperties": _searching(ours["patternProperties"])}
    keywords = {
        name: _counted(name, ours[held.__name__]) for name, held in Draft.VALIDATORS.items()
    }
    validator: Any = extend(Draft, keywords)  # type: ignore[no-untyped-call]
    validator.descend = _asked_once(validator.descend)
    return validator, Checks


def _counted(name: str, keyword: Callable[..., Any]) -> Callable[..., Any]:
    """Charge each evaluation of a keyword to the check's budget."""
    is_deep = name in _DEEP

    def check(validator: Any, value: Any, instance: Any, schema: Any) -> Iterator[Any]:
        take(1 + (_size(instance) if is_deep else _length(value) + _length(instance)) // _ITEMS)
        for error in keyword(validator, value, instance, schema) or ():
            take(1 + len(error.message) // _ITEMS)
            yield error

    return check


def _asked_once(descend: Callable[..., Any]) -> Callable[..., Any]:
    """Check a value against a part of a schema, or return the remembered result."""

    def look(
        validator: Any,
        instance: Any,
        schema: Any,
        path: Any = None,
        schema_path: Any = None,
        resolver: Any = None,
    ) -> Iterator[Any]:
        take(1)
        known = validator.format_checker.known
        found = descend(validator, instance, schema, resolver=resolver)
        if known is not None and isinstance(schema, dict) and _ASKS_AGAIN & schema.keys():
            found = _recalled(found, known, (id(schema), id(instance)))
        for error in found:
            take(1)
            if path is not None:
                error.path.appendleft(path)
            if schema_path is not None:
                error.schema_path.appendleft(schema_path)
            yield error

    return look


def _recalled(found: Iterator[Any], known: dict[Any, Any], asked: Any) -> Iterator[Any]:
    """Tell the errors that were found before; look for more only where nobody wanted them all."""
    kept, are_all = known.get(asked, ([], False))
    yield from map(_copied, kept)
    if are_all:
        return
    kept = list(kept)
    try:
        for error in islice(found, len(kept), None):
            kept.append(_copied(error))
            yield error
        are_all = True
    finally:
        known[asked] = kept, are_all


def _copied(error: Any) -> Any:
    """Return an error that others may put their paths before."""
    return type(error).create_from(error)


def _found_once(name: str, find: Callable[..., Any]) -> Callable[..., Any]:
    """Cache the properties or items that a subschema evaluates, for each value."""

    def look(validator: Any, instance: Any, schema: Any) -> Any:
        take(1)
        if validator.format_checker.known is None:
            return find(validator, instance, schema)
        parts, asked = validator.format_checker.parts, (name, id(schema), id(instance))
        if asked not in parts:
            parts[asked] = find(validator, instance, schema)
        return parts[asked]

    return look


def _length(value: Any) -> int:
    return len(value) if isinstance(value, str | list | dict) else 0


def _size(value: Any) -> int:
    """Return how much there is to compare in a value, in the time that `_length` counts by."""
    if isinstance(value, list | dict):
        return 8 + sum(map(_size, value if isinstance(value, list) else value.values()))
    return 4 + _length(value)


def _with(module: ModuleType, names: Mapping[str, Any]) -> dict[str, Any]:
    """Return what a module has, as if these names had been there: others go on to use it as it is.

    Four keywords search by patterns, and can't be told by what.
    """
    ours = {**vars(module), **names}
    for name, held in vars(module).items():
        if isinstance(held, FunctionType) and held.__module__ == module.__name__:
            ours[name] = FunctionType(held.__code__, ours, name, held.__defaults__)
    return ours


@lru_cache(256)
def _pattern(text: str, most_bytes: int = _STORED_PATTERN_BYTES) -> Any:
    """Return an expression. Raises BadPatternError."""
    import re2

    options = re2.Options()
    options.log_errors = False  # on stderr
    options.max_mem = most_bytes
    try:
        pattern = re2.compile(text, options=options)
    except re2.error as error:
        raise BadPatternError(error.args[0].decode()) from None
    take(_COMPILED + pattern.programsize // _COMPILED_A_STEP)
    return pattern


def _searching(keyword: Callable[..., Any]) -> Callable[..., Any]:
    """Charge the budget for matching each name against each pattern."""

    def check(validator: Any, patterns: Any, instance: Any, schema: Any) -> Any:
        if isinstance(instance, dict):
            take(len(patterns) * len(instance) // _SEARCHES)
        return keyword(validator, patterns, instance, schema)

    return check


def _enum(validator: Any, values: list[Any], instance: Any, schema: Any) -> Iterator[Any]:
    """Look a value up by its hash, because comparing thousands of values is too slow."""
    from jsonschema import ValidationError

    enums = validator.format_checker.enums
    if id(values) not in enums:
        enums[id(values)] = set(map(_hashed, values))
    if _hashed(instance) not in enums[id(values)]:
        yield ValidationError(f"{instance!r} is not one of {values!r}")


def _is_unique(items: list[Any]) -> bool:
    return len(set(map(_hashed, items))) == len(items)


def _hashed(value: Any) -> Any:
    """Return what has a hash, and is equal where JSON values are: 1 and 1.0 are, 1 and true not."""
    if isinstance(value, list):
        return tuple(map(_hashed, value))
    if isinstance(value, dict):
        return frozenset([(key, _hashed(item)) for key, item in value.items()])
    return (bool, value) if isinstance(value, bool) else value
