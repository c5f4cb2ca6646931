"""Allocate a guest's linear memories from one budget, and notice when that budget runs out.

Wasmtime's own limit applies to each memory separately, and it doesn't report a refusal. A guest
that is refused memory usually traps, so its user would only ever see `unreachable`.

Compiled code relies on page faults instead of bounds checks. Each memory therefore gets the whole
address range and the guards that Wasmtime asks for, and only its current size is accessible. The
ranges are never unmapped, because the process ends with its guest.
"""

from __future__ import annotations

import ctypes
import mmap
import os
import resource
import sys
from dataclasses import dataclass
from typing import Any, Final

from wasmtime import Config, _bindings

_ffi: Final[Any] = _bindings  # the Python package has no class for this part of the C interface
_libc: Final = ctypes.CDLL(None)
_libc.mmap.restype = ctypes.c_ssize_t
_libc.mmap.argtypes = (ctypes.c_void_p, ctypes.c_size_t, *[ctypes.c_int] * 3, ctypes.c_long)
_libc.mprotect.argtypes = (ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int)
_PROT_NONE: Final = 0
_SUCCESS: Final = 0  # a null pointer instead of an error


@dataclass
class _Memory:
    base: int
    capacity: int
    size: int = 0


class GuestMemory:
    """The memories of one guest. It must outlive the engine that is created from `config`."""

    def __init__(self, config: Config, limit_bytes: int) -> None:
        self.refused_bytes = 0  # the total that the last refused request would have reached
        self._left = self._limit = limit_bytes
        self._memories: list[_Memory] = []
        self._get = _ffi.wasmtime_memory_get_callback_t(self._describe)
        self._grow = _ffi.wasmtime_memory_grow_callback_t(self._resize)
        self._creator = _ffi.wasmtime_memory_creator_t(
            new_memory=_ffi.wasmtime_new_memory_callback_t(self._create)
        )
        # ctypes would swallow an exception in a callback, and hand Wasmtime an undefined result.
        sys.unraisablehook = lambda _: os.abort()
        config.memory_init_cow = False  # it works only with Wasmtime's own mappings
        _ffi.wasmtime_config_host_memory_creator_set(config.ptr(), ctypes.byref(self._creator))

    def _create(self, _: object, request: Any, created: Any) -> int:
        wanted = request.contents
        guard, capacity = wanted.guard_size_in_bytes, wanted.reserved_size_in_bytes
        capacity = max(capacity, self._limit + -self._limit % mmap.PAGESIZE)  # so it never moves
        flags = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS
        start = _libc.mmap(None, guard + capacity + guard, _PROT_NONE, flags, -1, 0)
        if start == -1:
            return _error(b"there is no address space for another memory")
        self._memories.append(_Memory(start + guard, capacity))
        number = len(self._memories)  # from 1, because ctypes turns 0 into None
        if error := self._resize(number, wanted.minimum):
            return error
        created[0] = _ffi.wasmtime_linear_memory_t(number, self._get, self._grow)
        return _SUCCESS

    def _describe(self, number: int, size: Any, capacity: Any) -> int:
        memory = self._memories[number - 1]
        size[0], capacity[0] = memory.size, memory.capacity
        return memory.base

    def _resize(self, number: int, size: int) -> int:
        memory = self._memories[number - 1]
        more = size - memory.size
        if more > self._left or _libc.mprotect(memory.base, size, mmap.PROT_READ | mmap.PROT_WRITE):
            self.refused_bytes = self._limit - self._left + more
            return _error(b"out of memory")
        self._left -= more
        memory.size = size
        return _SUCCESS


def _error(message: bytes) -> int:
    """Return the address of a new error, which Wasmtime then owns."""
    return ctypes.addressof(_ffi.wasmtime_error_new(message).contents)


def limit_growth(more_bytes: int) -> None:
    """Let this process allocate only so much more, including Wasmtime's own tables and buffers."""
    with open("/proc/self/statm", "rb") as statm:  # noqa: PTH123 - hot path
        data_bytes = int(statm.read().split()[5]) * mmap.PAGESIZE
    _, hard = resource.getrlimit(resource.RLIMIT_DATA)
    soft = data_bytes + more_bytes
    is_within = hard == resource.RLIM_INFINITY or soft < hard
    resource.setrlimit(resource.RLIMIT_DATA, (soft if is_within else hard, hard))
