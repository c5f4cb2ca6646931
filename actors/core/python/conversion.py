"""Convert the arguments and results of a function to JSON and back, by their annotations.

A value whose annotation has only JSON's own types is left as it is. pydantic converts the
annotations that mention one of its types, and msgspec converts the rest. The sender decodes each
value too, so a value that would arrive changed is never sent.

A value that plain JSON can't hold is dumped again, and keeps the parts that travel as tags.
"""

from __future__ import annotations

import importlib
import inspect
import sys
from collections.abc import Callable, Container, Iterator, Sequence
from contextlib import suppress
from typing import Any, Final, get_args, get_origin

import msgspec
from msgspec import inspect as types

from actors.core.python.difference import differences
from actors.core.python.notice_warning import warn
from actors.core.python.other_types import (
    binary_bytes,
    describes_itself,
    dump_for_tags,
    dump_other,
    is_known,
    load_other,
)
from actors.core.python.plain_json import NotJson, to_json
from actors.core.python.set_order import with_sorted_sets
from actors.core.python.signatures import signature_of
from actors.core.python.tags import kind_of
from actors.core.python.unset_fields import UNSET, Form, mark_unset, restore_unset, without_marks
from actors.core.python.variables import MARK_UNSET
from actors.limits import CONTENT_BYTES
from actors.model.notice import Notice

_KEYS: Final = (types.AnyType, types.StrType, types.LiteralType)
_SCALARS: Final = (*_KEYS, types.NoneType, types.BoolType, types.IntType, types.FloatType)
_CONTAINERS: Final = (types.Metadata, types.UnionType, types.ListType, types.TypedDictType)
_MISFITS: Final = (TypeError, ValueError, RecursionError)
_OF_PYDANTIC: Final = ("__get_pydantic_core_schema__", "__pydantic_validator__")
_OUTLINE: Final = msgspec.json.Encoder(enc_hook=lambda _: None)


class Conversion:
    """The conversion for an annotation of plain JSON, which changes nothing.

    Both methods raise NotJson, whose message calls the value `name`.
    """

    base64_bytes = CONTENT_BYTES  # annotated bytes that would need more room travel as tags
    is_plain = True
    has_models = False

    def __init__(self, annotation: Any = Any) -> None:
        self._annotation = annotation
        self.schema_type = annotation  # from which msgspec can derive a JSON Schema

    def encode(self, value: Any, name: str, form: Form = "compatible") -> Any:
        """Return a value in the form that `to_tagged_json` takes."""
        return value

    def decode(self, value: Any, name: str) -> Any:
        """Return a value that has arrived as JSON in its annotated type."""
        is_marked = type(value) in (dict, list) and UNSET.encode() in _OUTLINE.encode(value)
        return without_marks(value) if is_marked else value


class _ByMsgspec(Conversion):
    is_plain = False

    def __init__(self, annotation: Any, parts: Sequence[types.Type] = ()) -> None:
        super().__init__(annotation)
        self._has_bytes = any(isinstance(p, types.BytesType | types.ByteArrayType) for p in parts)
        others = [part.cls for part in parts if isinstance(part, types.CustomType)]
        self._needs_tags = any(kind_of(get_origin(each) or each) for each in others)
        if others:
            self.schema_type = Any

    def encode(self, value: Any, name: str, form: Form = "compatible") -> Any:
        with suppress(*_MISFITS):
            size = binary_bytes(dump_for_tags(value)) if self._has_bytes else 0
            if not self._needs_tags and size <= self.base64_bytes * 3 // 4:
                plain = msgspec.to_builtins(value, str_keys=True, enc_hook=dump_other)
                return self._checked(with_sorted_sets(plain, value), value, name, form)
        try:
            plain = dump_for_tags(value)
        except _MISFITS as error:
            raise self._misfit(name, error) from None
        return self._checked(with_sorted_sets(plain, value), value, name, form)

    def decode(self, value: Any, name: str) -> Any:
        try:
            text = to_json(value, name)
        except NotJson:
            text = ""
        try:
            if text and UNSET not in text:
                return self._load(text)
            plain = without_marks(value)
            loaded = self._load(to_json(plain, name)) if text else self._convert(plain)
            restore_unset(value, loaded)
        except _MISFITS as error:
            raise self._misfit(name, error) from None
        return loaded

    def _checked(self, plain: Any, value: Any, name: str, form: Form) -> Any:
        got, generated = self.decode(plain, name), None
        for found in differences(value, got, only_fields=form == "digest"):
            if generated is None:  # such attributes differ even between two receivers
                generated = {each.state for each in differences(got, self.decode(plain, name))}
            if not (found.state and (found.may_vary or found.state in generated)):
                raise NotJson(
                    f"{name}{found.path} {found.change}; make it a field or a parameter with its "
                    "exact type, or send plain JSON"
                )
            notice = Notice(
                "regenerated_attribute",
                f"the attribute {found.state.rpartition('.')[2]} is generated again when its "
                "object travels to or from a job",
                "to keep its value, make it a field",
            )
            warn(notice)
        return plain

    def _load(self, text: str) -> Any:
        return msgspec.json.decode(text, type=self._annotation, dec_hook=load_other)

    def _convert(self, value: Any) -> Any:
        return msgspec.convert(value, self._annotation, str_keys=True, dec_hook=load_other)

    def _cause(self, error: Any) -> str:
        return str(error)

    def _misfit(self, name: str, error: Exception) -> NotJson:
        return NotJson(
            f"{name} doesn't fit {inspect.formatannotation(self._annotation)}: "
            f"{self._cause(error)}; correct the value or the annotation"
        )


class _ByPydantic(_ByMsgspec):
    has_models = True

    def __init__(self, annotation: Any) -> None:
        super().__init__(annotation)
        self.schema_type = Any  # a model's validators may accept more than its schema does
        pydantic = importlib.import_module("pydantic")
        try:
            self._adapter = pydantic.TypeAdapter(annotation)
        except pydantic.PydanticSchemaGenerationError:  # such as an array beside a model
            if not any(map(is_known, get_args(annotation))):
                raise
            config = {"arbitrary_types_allowed": True}
            self._adapter = pydantic.TypeAdapter(annotation, config=config)
        takes_names = "by_name" in inspect.signature(self._adapter.validate_json).parameters
        self._options = {"by_name": True} if takes_names else {}  # from pydantic 2.11 on

    def encode(self, value: Any, name: str, form: Form = "compatible") -> Any:
        errors = []
        for mode in ("json", "python"):
            for by_alias in (True, False):  # a model may not read the aliases that it writes
                try:
                    return self._dump(value, name, form, mode, by_alias=by_alias)
                except NotJson as error:
                    errors.append(error)
        raise errors[1]

    def _dump(self, value: Any, name: str, form: Form, mode: str, *, by_alias: bool) -> Any:
        try:
            valid = self._adapter.validate_python(value)
            plain = self._adapter.dump_python(
                valid, mode=mode, round_trip=True, warnings=False, by_alias=by_alias
            )
            if mode == "python":
                core = importlib.import_module("pydantic_core")
                plain = dump_for_tags(plain, core.to_jsonable_python)
        except _MISFITS as error:
            raise self._misfit(name, error) from None
        self._checked(with_sorted_sets(plain, valid), value, name, form)
        for keeps_tags in () if form in ("unmarked", "digest") else (False, True):
            marked = without_marks(plain)
            if not mark_unset(marked, valid, form, keeps_tags=keeps_tags):
                return marked
            with suppress(NotJson):
                return self._checked(marked, valid, name, form)
        return plain

    def _load(self, text: str) -> Any:
        return self._adapter.validate_json(text, **self._options)

    def _convert(self, value: Any) -> Any:
        return self._adapter.validate_python(value, strict=False, **self._options)

    def _cause(self, error: Any) -> str:
        if not hasattr(error, "errors"):
            return str(error)
        first = error.errors()[0]
        return f"{first['msg']} - at `{'.'.join(map(str, ('$', *first['loc'])))}`"


UNCHANGED: Final = Conversion()


def form_of_results(variables: Container[str]) -> Form:
    """Return the form for a job's results. Pipelines and other plain readers get no marks."""
    return "marked" if MARK_UNSET in variables else "unmarked"


def mismatch(value: Any, wanted: Any) -> str:
    """Return why a value doesn't have a type, or "" if it does."""
    try:
        msgspec.convert(value, wanted)
    except msgspec.ValidationError as error:
        return str(error)
    return ""


class Annotations:
    """The conversions of a function's values. Raises NotJson for a type that has none."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self.signature = signature_of(function)
        names = inspect.unwrap(function).__globals__
        self.parameters: dict[str, Conversion] = {}
        self._of_others = UNCHANGED
        for name, parameter in self.signature.parameters.items():
            subject = f"the parameter {name} of {function.__name__}"
            self.parameters[name] = _resolve(parameter.annotation, names, subject)
            if parameter.kind is parameter.VAR_KEYWORD:
                self._of_others = self.parameters[name]
        subject = f"the result of {function.__name__}"
        self.result = _resolve(self.signature.return_annotation, names, subject)
        self.is_plain = all(each.is_plain for each in (self.result, *self.parameters.values()))

    def keep_base64(self) -> None:
        """Send annotated bytes of any size as base64, which older releases read too."""
        for each in (self.result, *self.parameters.values()):
            each.base64_bytes = sys.maxsize

    def argument(self, name: str) -> Conversion:
        """Return the conversion of a named argument."""
        return self.parameters.get(name, self._of_others)

    def converted(
        self,
        convert: Callable[[Conversion, Any, str], Any],
        args: Sequence[Any],
        kwargs: dict[str, Any],
    ) -> tuple[list[Any], dict[str, Any]]:
        """Pass each argument to `convert`, with its conversion and its name. Raises TypeError."""
        self.signature.bind(*args, **kwargs)
        names = [p.name for p in self.signature.parameters.values() if p.kind <= p.VAR_POSITIONAL]

        def one(name: str, value: Any) -> Any:
            return convert(self.argument(name), value, f"the argument {name}")

        by_position = [one(names[min(i, len(names) - 1)], each) for i, each in enumerate(args)]
        return by_position, {name: one(name, each) for name, each in kwargs.items()}


def result_conversion(function: Callable[..., Any], subject: str) -> Conversion:
    """Return the conversion of a result, whatever the function's parameters. Raises NotJson."""
    try:
        annotation = getattr(function, "__annotations__", {}).get("return", Any)
    except NameError:
        annotation = signature_of(function).return_annotation
    return _resolve(annotation, getattr(inspect.unwrap(function), "__globals__", {}), subject)


def _resolve(annotation: Any, names: dict[str, Any], subject: str) -> Conversion:
    if annotation is inspect.Parameter.empty:
        return UNCHANGED
    try:
        while isinstance(annotation, str):
            annotation = eval(annotation, names)  # noqa: S307 - as typing.get_type_hints does
        return conversion_of(annotation)
    except NameError:  # a name that only type checkers import
        return UNCHANGED
    except (TypeError, RuntimeError) as error:
        raise NotJson(
            f"{subject} has the type {inspect.formatannotation(annotation)}, which can't travel "
            f"as JSON: {error}; use JSON's types, a dataclass or a pydantic model"
        ) from None


def conversion_of(annotation: Any) -> Conversion:
    """Return the conversion for a type. Raises TypeError, or pydantic's errors, if it has none."""
    if _mentions_pydantic(annotation):
        return _ByPydantic(annotation)
    try:
        parts = list(_parts(types.type_info(annotation), set()))
    except TypeError:  # msgspec has no unions such as `np.ndarray | list[float]`
        if describes_itself(annotation):
            return UNCHANGED
        raise
    if any(_mentions_pydantic(getattr(part, "cls", None)) for part in parts):
        return _ByPydantic(annotation)
    for part in parts:
        if isinstance(part, types.CustomType) and not is_known(part.cls):
            raise TypeError(f"there is no conversion for {inspect.formatannotation(part.cls)}")
    return Conversion(annotation) if all(map(_is_plain, parts)) else _ByMsgspec(annotation, parts)


def checking_conversion(annotation: Any) -> Conversion:
    """Like `conversion_of`, but even a plain value is refused unless it has the type."""
    found = conversion_of(annotation)
    return _ByMsgspec(annotation) if found.is_plain and found.schema_type is not Any else found


def by_own_types(value: Any, name: str) -> Any:
    """Encode a value whose annotation is unknown, by the types of its parts. Raises NotJson."""
    if value is None or type(value) in (str, int, float, bool) or kind_of(type(value)):
        return value
    if isinstance(value, list | tuple):
        return [by_own_types(each, f"{name}[{i}]") for i, each in enumerate(value)]
    try:
        if isinstance(value, dict):
            parts = (by_own_types(each, f"{name}[{key!r}]") for key, each in value.items())
            keys = msgspec.to_builtins(dict.fromkeys(value), str_keys=True)
            return dict(zip(keys, parts, strict=True))
        if isinstance(value, set | frozenset):
            return sorted(by_own_types(list(value), name), key=repr)
        conversion = conversion_of(type(value))
    except (*_MISFITS, NameError):
        return value  # `to_json` says why it can't travel
    return conversion.encode(value, name)


def _mentions_pydantic(annotation: Any) -> bool:
    if isinstance(annotation, type):
        return not kind_of(annotation) and any(hasattr(annotation, name) for name in _OF_PYDANTIC)
    if hasattr(annotation, "__metadata__"):  # a constraint doesn't change how its type travels
        return _mentions_pydantic(annotation.__origin__)
    return any(map(_mentions_pydantic, get_args(annotation)))


def _parts(info: object, seen: set[int]) -> Iterator[types.Type]:
    """Yield a type and all the types inside it."""
    if isinstance(info, tuple):
        for each in info:
            yield from _parts(each, seen)
    elif isinstance(info, types.Field):
        yield from _parts(info.type, seen)
    elif isinstance(info, types.Type) and id(info) not in seen:
        seen.add(id(info))
        yield info
        yield from _parts(msgspec.structs.astuple(info), seen)


def _is_plain(part: types.Type) -> bool:
    if isinstance(part, types.DictType):
        return isinstance(part.key_type, _KEYS)
    return isinstance(part, _SCALARS + _CONTAINERS)


def received(conversion: Conversion, value: Any, name: str) -> Any:
    """Decode a value. Plain JSON is checked too, because no node has checked it with a schema."""
    if conversion.is_plain and (why := mismatch(value, conversion.schema_type)):
        raise NotJson(f"{name} doesn't fit its annotation: {why}")
    return conversion.decode(value, name)
