"""Carry which fields of a pydantic model are unset, because partial updates depend on that.

The model's JSON keeps all fields, and lists the unset fields under the key `jobd.unset`. Leaving
them out instead would lose generated ids, mutated defaults and the tags of unions.

The text of a result has no such key (`marked_json.py`).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, Literal, get_origin

from actors.core.python.notice_warning import warn
from actors.core.python.set_order import paired_parts
from actors.model.notice import Notice

UNSET: Final = "jobd.unset"
# How unset fields are encoded: so that any release reads them, as a list, by leaving them out, or
# not at all. `digest` is unmarked too, and accepts every value that 0.3.0 accepted.
Form = Literal["compatible", "marked", "shortened", "unmarked", "digest"]


def mark_unset(plain: Any, value: Any, form: Form, *, keeps_tags: bool) -> bool:
    """Mark the unset fields in the dump of a value, and return whether any were left out.

    JobD 0.3.0 hands the list to the model. In the `compatible` form, a model that doesn't
    ignore unknown keys therefore leaves out the fields that its defaults restore. With
    `keeps_tags`, it keeps its `Literal` fields, by which a union may have to choose the model.
    """
    is_shortened = False
    for dumped, model in list(_models(plain, value)):
        fields = type(model).model_fields
        unset = [name for name in fields if name not in model.model_fields_set]
        ignores_marks = model.model_config.get("extra") in (None, "ignore")
        if unset and (form == "marked" or (form == "compatible" and ignores_marks)):
            dumped[UNSET] = [_key_of(name, model, dumped) for name in unset]
            continue
        if generated := [name for name in unset if not _is_restored(model, name)]:
            notice = Notice(
                "unset_fields_become_set",
                f"in a job, these unset fields of {type(model).__name__} will count as set: "
                f"{', '.join(generated)}",
                "if you rely on exclude_unset, send that dump instead",
            )
            warn(notice)
        for name in unset:
            is_kept = keeps_tags and get_origin(fields[name].annotation) is Literal
            if not is_kept and name not in generated:
                is_shortened = True
                dumped.pop(_key_of(name, model, dumped), None)
    return is_shortened


def without_marks(plain: Any) -> Any:
    """Return a copy of a dump without its lists of unset fields."""
    if isinstance(plain, dict):
        return {key: without_marks(each) for key, each in plain.items() if key != UNSET}
    return list(map(without_marks, plain)) if isinstance(plain, list) else plain


def restore_unset(plain: Any, value: Any) -> None:
    """Unset the marked fields in the value that was loaded from a dump."""
    for dumped, model in _models(plain, value):
        for name in type(model).model_fields:
            if _key_of(name, model, dumped) in dumped.get(UNSET, ()):
                model.model_fields_set.discard(name)


def _key_of(name: str, model: Any, dumped: dict[str, Any]) -> str:
    alias = type(model).model_fields[name].serialization_alias
    return str(alias) if alias in dumped else name


def _models(plain: Any, value: Any) -> Iterator[tuple[dict[str, Any], Any]]:
    if getattr(value, "__pydantic_root_model__", False):
        yield from _models(plain, value.root)
    elif not isinstance(value, set | frozenset):  # a set's dump has another order
        if isinstance(plain, dict) and hasattr(type(value), "model_fields_set"):
            yield plain, value
        for dumped, part in paired_parts(plain, value):
            if isinstance(dumped, list | dict):
                yield from _models(dumped, part)


def _is_restored(model: Any, name: str) -> bool:
    field = type(model).model_fields[name]
    if model.__pydantic_custom_init__:  # settings would read the job's environment
        return False
    factory = field.default_factory
    default = factory() if factory in (list, dict, set) else field.default
    return (getattr(model, name, None) == default) is True
