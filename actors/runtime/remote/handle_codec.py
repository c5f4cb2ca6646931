"""Encodes a handle that is an argument or a result of a call between processes.

A handle is only an address and a list of methods. It grants nothing: a call through it carries the
token of the process that makes the call.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

import msgspec

from actors.runtime.messages.address import SCHEME, node_of
from actors.runtime.remote.handle import ActorHandle, Caller
from actors.runtime.remote.method import Method

_ADDRESS: Final = re.compile(rf"{SCHEME}[a-z0-9._-]{{1,63}}/actor/\d{{1,20}}")


class _Sent(msgspec.Struct, array_like=True, frozen=True):
    address: str
    class_name: str
    methods: list[Method]


_DECODER: Final = msgspec.msgpack.Decoder(_Sent)


class HandleCodec:
    """Implements `Handles`. `on_handle(process)` is told whose actor has arrived."""

    def __init__(self, caller: Caller, on_handle: Callable[[str], object]) -> None:
        self._caller = caller
        self._on_handle = on_handle

    def pack(self, value: Any) -> bytes | None:
        """Return the bytes of a handle, or None for any other value."""
        if not isinstance(value, ActorHandle):
            return None
        methods = list(value._methods.values())
        return msgspec.msgpack.encode(_Sent(value._address, value._class_name, methods))

    def unpack(self, data: bytes) -> ActorHandle:
        """Return a handle. Raises ValueError or a msgspec error."""
        sent = _DECODER.decode(data)
        if not _ADDRESS.fullmatch(sent.address):
            raise ValueError(f"{sent.address[:64]!r} is not the address of a user actor")
        self._on_handle(node_of(sent.address))
        methods = {method.name: method for method in sent.methods}
        return ActorHandle(self._caller, sent.address, sent.class_name, methods)
