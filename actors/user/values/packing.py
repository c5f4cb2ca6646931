"""Pack a value in any thread, and unpack a new copy of it. Nothing is pickled.

A value that msgpack lacks becomes a list of a mark, the name of its kind and its parts. This module
has the kinds that refer to something outside the value, and `kinds.py` has all others.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from functools import partial
from typing import Any, Final

import msgpack
import msgspec

from actors import limits
from actors.errors import InvalidInput, JobdError, TooLarge
from actors.runtime.codec.envelope import decode_error
from actors.runtime.codec.values import Blob
from actors.user.values import kinds
from actors.user.values.packed import Packed, data_of, read_only

_MARK: Final = msgpack.ExtType(1, b"")
_MARK_BYTES: Final = msgpack.packb(_MARK)
_LARGE: Final = limits.BLOB_FROM_BYTES
_SCALARS: Final = frozenset((type(None), bool, float))
_ENCODE: Final = msgspec.msgpack.encode
OnLoop = Callable[[Callable[[], object]], None]


class _Packer(threading.local):
    """One thread's packer, with the blobs and refs of its current value."""

    def __init__(self) -> None:
        self.blobs: list[Blob] = []
        self.refs: list[Any] = []
        self.body_of = msgpack.Packer(default=self._marked, strict_types=True).pack

    def pack(self, value: Any) -> Packed:
        blobs, refs = self.blobs, self.refs
        try:
            body = self.body_of(value)
            if len(body) > _LARGE:
                self.body_of = msgpack.Packer(default=self._marked, strict_types=True).pack
                body = self.body_of([_MARK, "whole", self._blob(body)])  # the old buffer has grown
            return Packed(body, tuple(blobs), tuple(refs)) if blobs or refs else Packed(body)
        finally:
            if blobs or refs:
                del blobs[:], refs[:]

    def _marked(self, value: Any) -> Any:
        kind = value.__class__
        if kind is kinds.Data:
            is_small = len(value.data) <= _LARGE
            return value.data if is_small else [_MARK, "data", self._blob(value.data)]
        if kind is _LargeBytes:
            return [_MARK, "bytes", self._blob(value.data)]
        if kind is Packed:
            at = len(self.blobs), len(value.blobs), len(self.refs), len(value.refs)
            self.blobs += value.blobs
            self.refs += value.refs
            return [_MARK, "packed", value.body, *at]
        if kind is _Resolved:
            return [_MARK, "resolved", value.packed, value.outcomes]
        if hasattr(kind, "_as_ref"):
            self.refs.append(value._as_ref())
            return [_MARK, "ref", len(self.refs) - 1]
        name, *parts = kinds.parts_of(value)
        return [_MARK, name, *parts] if name else parts[0]

    def _blob(self, data: Blob) -> int:
        self.blobs.append(data)
        kinds.check_size(sum(map(len, self.blobs)))
        return len(self.blobs) - 1


class _LargeBytes(msgspec.Struct):
    data: bytes


class _Resolved(msgspec.Struct):
    """A value, and for each of its refs the packed result or the encoded error."""

    packed: Packed
    outcomes: list[Packed | bytes]


_PACKER: Final = _Packer()


def pack(value: Any, name: str) -> Packed:
    """Fix a value. Raises TypeError or TooLarge, whose message calls the value `name`."""
    try:
        if value.__class__ in _SCALARS:
            return Packed(_ENCODE(value))
        return _PACKER.pack(_lifted(value) if value.__class__ is bytes else value)
    except (TypeError, ValueError, RecursionError, TooLarge) as error:
        raise _refusal(error, name) from None


def pack_arguments(args: tuple[Any, ...], kwargs: dict[str, Any], called: str) -> Packed:
    """Fix the arguments of a call. Raises TypeError or TooLarge, which names the argument."""
    if not args and not kwargs:
        return _NO_ARGUMENTS
    try:
        named = {key: _lifted(each) for key, each in kwargs.items()} if kwargs else kwargs
        return _PACKER.pack([[_lifted(each) for each in args], named])
    except (TypeError, ValueError, RecursionError, TooLarge) as error:
        failure = error
    for key, each in (*enumerate(args, 1), *kwargs.items()):
        pack(each, f"argument {key} of {called}")
    raise _refusal(failure, f"the arguments of {called}")


def _lifted(value: Any) -> Any:
    return _LargeBytes(value) if value.__class__ is bytes and len(value) > _LARGE else value


def _refusal(error: Exception, name: str) -> Exception:
    if isinstance(error, TooLarge):
        return TooLarge(f"{name} can't be sent: {error.message}", remedy=error.remedy)
    is_deep = isinstance(error, RecursionError) or "recursion" in str(error)
    why = "it contains itself, or is nested too deeply" if is_deep else error
    return TypeError(f"{name} can't be sent: {why}")


_NO_ARGUMENTS: Final = pack([[], {}], "")


def unpack(packed: Packed, *, is_last_use: bool = False) -> Any:
    """Return a new copy of a value, which anyone may have packed. Raises InvalidInput.

    In the last use of a value, its arrays keep the memory in which they have arrived.
    """
    try:
        if _MARK_BYTES not in packed.body:
            return msgpack.unpackb(packed.body, strict_map_key=False)
        if not is_last_use:
            packed = Packed(packed.body, tuple(map(read_only, packed.blobs)), packed.refs)
        return _unpacked(packed, packed.body)
    except JobdError:
        raise
    except ImportError as error:
        raise InvalidInput(
            f"a value needs the package {error.name}",
            remedy="Install it for the caller, and add it to the actor's `dependencies`.",
        ) from None
    except Exception as error:
        raise InvalidInput(f"a value can't be read: {error}") from None


def unpack_arguments(packed: Packed) -> tuple[list[Any], dict[str, Any]]:
    """Return the arguments of a call, with values in place of those that are refs."""
    if packed.body == _NO_ARGUMENTS.body:
        return [], {}
    args, kwargs = unpack(packed, is_last_use=True)
    if _MARK_BYTES not in packed.body:
        return args, kwargs
    return [*map(_value, args)], {key: _value(each) for key, each in kwargs.items()}


def _value(argument: Any) -> Any:
    return argument.get() if hasattr(argument.__class__, "_as_ref") else argument


def _unpacked(packed: Packed, body: Blob) -> Any:
    unmarked = partial(_unmarked, packed)
    return msgpack.unpackb(body, strict_map_key=False, ext_hook=_mark, list_hook=unmarked)


def _mark(_code: int, _data: bytes) -> msgpack.ExtType:
    return _MARK


def _unmarked(packed: Packed, items: list[Any]) -> Any:
    if not items or items[0] is not _MARK:
        return items
    match items[1:]:
        case ["data", at]:
            return memoryview(data_of(packed.blobs[at]))
        case ["bytes", at]:
            return bytes(data_of(packed.blobs[at]))
        case ["whole", at]:
            return _unpacked(packed, memoryview(data_of(packed.blobs[at])))
        case ["packed", bytes(body), blob, blobs, ref, refs]:
            return Packed(body, packed.blobs[blob : blob + blobs], packed.refs[ref : ref + refs])
        case ["ref", at]:
            return packed.refs[at]
        case ["resolved", Packed() as inner, outcomes]:
            return unpack(Packed(inner.body, inner.blobs, tuple(map(_finished_ref, outcomes))))
    return kinds.from_parts(*items[1:])


def _finished_ref(outcome: Packed | bytes) -> Any:
    from actors.user.ref import Ref  # which unpacks its own value

    ref: Ref[Any] = Ref("", 0)
    if isinstance(outcome, Packed):
        ref.set(outcome)
    else:
        ref.settle(None, decode_error(msgspec.Raw(outcome)))
    return ref


def when_resolved(packed: Packed, on_loop: OnLoop, then: Callable[[Packed], object]) -> None:
    """Call `then` on the loop, once all refs in a value are done and have been put inside it."""
    pending = iter(packed.refs)

    def go_on(once: list[None]) -> None:
        if not once:  # a callback may be called twice
            return
        once.clear()
        if (ref := next((each for each in pending if not each.done), None)) is None:
            then(resolved(packed))
        else:  # another thread completes a ref that is mapped, or a proxy's
            ref.add_done_callback(partial(on_loop, partial(go_on, [None])))

    go_on([None])


def resolved(packed: Packed) -> Packed:
    """Return a value with the outcomes of its refs, which are done, inside it."""
    if not packed.refs:
        return packed
    outcomes = [ref._packed() for ref in packed.refs]
    return _PACKER.pack(_Resolved(Packed(packed.body, packed.blobs), outcomes))
