"""Split each kind of value that msgpack lacks into parts, and put it together again.

A sender only names the class of a record or an enum. The receiver uses that class if it has loaded
it, and else a stand-in with the same fields. It imports nothing on the sender's behalf.
"""

from __future__ import annotations

import collections
import dataclasses
import datetime
import enum
import importlib.util
import io
import sys
from collections.abc import Callable
from importlib import import_module
from pathlib import Path, PurePath
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.python.plain_json import is_scalar, number_of
from actors.core.python.tags import kind_of
from actors.errors import TooLarge
from actors.user.values.classes import enum_class, loaded_class, name_of, record_class

_COLLECTIONS: Final[dict[str, Callable[[Any], Any]]] = {
    "tuple": tuple,
    "set": set,
    "frozenset": frozenset,
}
_MAPPINGS: Final[dict[str, Callable[[Any], Any]]] = {
    "Counter": collections.Counter,
    "OrderedDict": collections.OrderedDict,
}
_BASES: Final[tuple[type, ...]] = (float, bytes, list, dict)  # a subclass arrives as one of these
_FACTORIES: Final = {
    each.__name__: each for each in (bool, int, float, str, list, dict, set, collections.Counter)
}
# The classes whose `str` they can read again, with their modules.
_TEXTS: Final = {
    "Decimal": "decimal",
    "Fraction": "fractions",
    "Timedelta": "pandas",
    "UUID": "uuid",
    "complex": "builtins",
}


class Data(msgspec.Struct):
    """Bytes that nobody will change. Their receiver may keep its buffer if that is writable."""

    data: bytes


def check_size(size_bytes: int) -> None:
    """Raise TooLarge for a value that is too large."""
    if size_bytes > limits.ACTOR_VALUE_BYTES:
        raise TooLarge(
            f"it has {size_bytes:,} bytes, and the limit is 1 GiB (ACTOR_VALUE_BYTES)",
            remedy="Send it in several calls, or as a dataset.",
        )


def parts_of(value: Any) -> tuple[Any, ...]:
    """Return a value's kind and its parts, or "" and a plain value. Raises TypeError."""
    cls = type(value)
    name = cls.__name__
    if _COLLECTIONS.get(name) is cls:
        return name, list(value)
    if hasattr(cls, "_handle_parts"):
        return "handle", *value._handle_parts()
    if kind := kind_of(cls):
        return _parts_for_jobs(kind, value)
    if is_scalar(value):
        return "scalar", value.dtype.str, number_of(value)
    if (package := cls.__module__.partition(".")[0]) == "numpy" and _is_numpy_scalar(value):
        return "element", import_module("numpy").asarray(value)
    if isinstance(value, enum.Enum):
        return "enum", name_of(cls), value.name, value.value
    if (fields := _fields_of(value)) is not None:
        return "record", name_of(cls), isinstance(value, tuple), fields, *_model_state(value)
    if _TEXTS.get(name) == package:
        return "text", name, str(value)
    return _standard_parts(value)


def _is_numpy_scalar(value: Any) -> bool:
    return isinstance(value, sys.modules["numpy"].generic) and not isinstance(value, str | bytes)


def _model_state(value: Any) -> tuple[Any, ...]:
    """Return what a model of pydantic has besides its fields."""
    if not hasattr(type(value), "model_construct"):
        return ()
    return value.model_fields_set, value.__pydantic_private__


def _standard_parts(value: Any) -> tuple[Any, ...]:
    if _MAPPINGS.get(name := type(value).__name__) is type(value):
        return name, dict(value)
    match value:
        case collections.defaultdict(default_factory=made) if made in _FACTORIES.values():
            return "defaultdict", getattr(made, "__name__", ""), dict(value)
        case collections.deque():
            return "deque", list(value), value.maxlen
        case range():
            return "range", value.start, value.stop, value.step
        case datetime.datetime():
            return "datetime", value.isoformat(), getattr(value.tzinfo, "key", None)
        case datetime.date():
            return "date", value.isoformat()
        case datetime.time():
            return "time", value.isoformat(), getattr(value.tzinfo, "key", None)
        case datetime.timedelta():
            return "timedelta", value.days, value.seconds, value.microseconds
        case PurePath():
            return "path", value.as_posix()
        case int():
            return "int", hex(value)
        case str():
            return "", str.__str__(value)
    if base := next((each for each in _BASES if isinstance(value, each)), None):
        return "", base(value)
    raise TypeError(f"it has the type {name}; {_conversion(value)}")


def _conversion(value: Any) -> str:
    if hasattr(value, "detach") and hasattr(value, "numpy"):
        return "convert it with .detach().cpu().numpy()"
    if hasattr(value, "tolist"):
        return "convert it with .tolist()"
    if hasattr(value, "__next__") or hasattr(value, "mapping"):
        return "convert it to a list"
    return "send plain data, arrays or dataclasses, or create it inside the actor"


def _parts_for_jobs(kind: str, value: Any) -> tuple[Any, ...]:
    if kind == "array":
        if value.dtype.hasobject or value.dtype.isbuiltin == 2:  # another library's type
            raise TypeError(f"it has an array of the dtype {value.dtype}; use astype() or tolist()")
        check_size(value.nbytes)
        described = import_module("numpy.lib.format").dtype_to_descr(value.dtype)
        return kind, described, list(value.shape), Data(value.tobytes())
    from actors.values.formats import write_data

    stream = io.BytesIO()
    return "tagged", write_data(kind, value, stream), Data(stream.getvalue())


def _fields_of(value: Any) -> dict[str, Any] | None:
    cls = type(value)
    if dataclasses.is_dataclass(cls):
        names = [field.name for field in dataclasses.fields(cls)]
        return getattr(value, "__dict__", {}) | {name: getattr(value, name) for name in names}
    if isinstance(value, msgspec.Struct):
        return msgspec.structs.asdict(value)
    if isinstance(value, tuple) and hasattr(cls, "_fields"):
        return dict(zip(cls._fields, value, strict=True))
    return dict(value) if hasattr(cls, "model_construct") else None


def from_parts(kind: str, *parts: Any) -> Any:
    """Return the value of which `parts_of` has given the kind and the parts."""
    if made := _COLLECTIONS.get(kind) or _MAPPINGS.get(kind):
        return made(*parts)
    return _READERS[kind](*parts)


def _array(described: Any, shape: list[int], data: Any) -> Any:
    numpy = import_module("numpy")
    array = numpy.frombuffer(data, numpy.lib.format.descr_to_dtype(described)).reshape(shape)
    return array if array.flags.behaved else array.copy()  # it is aligned and writable


def _tagged(tag: dict[str, Any], data: Any) -> Any:
    from actors.values.formats import read_data

    return read_data(tag, io.BytesIO(data))


def _datetime(text: str, zone: str | None) -> datetime.datetime:
    moment = datetime.datetime.fromisoformat(text)
    return moment.astimezone(import_module("zoneinfo").ZoneInfo(zone)) if zone else moment


def _time(text: str, zone: str | None) -> datetime.time:
    time = datetime.time.fromisoformat(text)
    return time.replace(tzinfo=import_module("zoneinfo").ZoneInfo(zone)) if zone else time


def _handle(*parts: Any) -> Any:
    from actors.user.process import process  # which packs the arguments of calls

    return process().received_handle(*parts)


def _scalar(dtype: str, number: float) -> Any:
    has_numpy = importlib.util.find_spec("numpy") is not None
    return import_module("numpy").dtype(dtype).type(number) if has_numpy else number


def _record(name: str, is_tuple: bool, fields: dict[str, Any], *model_state: Any) -> Any:
    cls: Any = loaded_class(name) or record_class(name, tuple(fields), is_tuple=is_tuple)
    if hasattr(cls, "__dataclass_fields__"):  # its `__post_init__` has run in the sender
        record = object.__new__(cls)
        for key, value in fields.items():
            object.__setattr__(record, key, value)
        return record
    if issubclass(cls, msgspec.Struct) or (issubclass(cls, tuple) and hasattr(cls, "_fields")):
        return cls(**fields)
    given, private = model_state or (None, None)
    model = cls.model_construct(given, **fields)
    if private:
        model.__pydantic_private__.update(private)
    return model


def _member(name: str, member: str | None, value: Any) -> enum.Enum:
    cls = loaded_class(name) or enum_class(name, member or "flags", value)
    if not issubclass(cls, enum.Enum):
        raise TypeError(f"{name} is not an enum")
    return cls(value)


_READERS: Final[dict[str, Callable[..., Any]]] = {
    "array": _array,
    "date": datetime.date.fromisoformat,
    "datetime": _datetime,
    "defaultdict": lambda made, items: collections.defaultdict(_FACTORIES[made], items),
    "deque": collections.deque,
    "element": lambda array: array[()],
    "enum": _member,
    "handle": _handle,
    "int": lambda digits: int(digits, 16),
    "path": Path,
    "range": range,
    "record": _record,
    "scalar": _scalar,
    "tagged": _tagged,
    "text": lambda name, text: getattr(import_module(_TEXTS[name]), name)(text),
    "time": _time,
    "timedelta": datetime.timedelta,
}
