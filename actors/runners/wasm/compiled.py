"""Compile a module or component once for each node, and keep the machine code in a cache.

    <data>/wasm/compiled/
        <digest>.code   named by the module's bytes and Wasmtime's version; touched at each use
        <digit>.lock    held while a module whose digest begins with this digit is compiled

The cache holds native code that runs unchecked, so only this module writes to it. A file is synced
before it gets its name, and it is never changed afterwards, because running guests have it mapped.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import sys
from contextlib import suppress
from importlib.metadata import version
from pathlib import Path
from typing import Final

from wasmtime import Engine, Module, WasmtimeError, wat2wasm
from wasmtime.component import Component

from actors.limits import WASM_CACHE_BYTES, WASM_COMPILER_BYTES, WASM_MODULE_BYTES
from actors.runners.wasm.call import GuestFailed, cause_of
from actors.runners.wasm.memory import limit_growth

Compiled = Module | Component

_MAGIC: Final = b"\0asm"
_COMPONENT_LAYER: Final = b"\1\0"  # follows the magic number and the version
_VERSION: Final = version("wasmtime").encode()
_REMEDY: Final = "build it for a WASI target, such as wasm32-wasip1"


def load(engine: Engine, name: str, cache: Path) -> Compiled:
    """Return the compiled form of a file. Raises GuestFailed, and OSError for the cache's lock."""
    binary = _read(name)
    kind = Component if binary[6:8] == _COMPONENT_LAYER else Module
    digest = hashlib.sha256(_VERSION)
    digest.update(binary)
    path = cache / f"{digest.hexdigest()}.code"
    if (found := _cached(engine, kind, path)) is not None:
        return found
    cache.mkdir(exist_ok=True)
    with (cache / f"{path.name[0]}.lock").open("wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # the tasks of a fan-out arrive together
        if (found := _cached(engine, kind, path)) is not None:
            return found
        limit_growth(WASM_COMPILER_BYTES)
        try:
            compiled = kind(engine, binary)
        except WasmtimeError as error:
            message = f"{name} is not valid WebAssembly: {cause_of(error)}"
            raise GuestFailed("module", message) from None
        try:
            _store(path, compiled.serialize())
        except OSError as error:
            sys.stderr.write(f"jobd: the compiled module can't be cached: {error.strerror}\n")
        return compiled


def _read(name: str) -> bytes:
    """Return a module in the binary format. Raises GuestFailed."""
    path = Path(name)
    try:
        if (size := path.stat().st_size) > WASM_MODULE_BYTES:
            limit = f"{WASM_MODULE_BYTES} (WASM_MODULE_BYTES)"
            raise GuestFailed("module", f"{name} has {size} bytes; the limit is {limit}")
        data = path.read_bytes()
    except FileNotFoundError:
        remedy = "put it beside the spec, or add it to `files`"
        raise GuestFailed("module", f"{name} is not among the job's files; {remedy}") from None
    except OSError as error:
        raise GuestFailed("module", f"{name} can't be read: {error.strerror}") from None
    if data.startswith(_MAGIC):
        return data
    if path.suffix != ".wat":
        start = f"it begins with {data[:16]!r}" if data else "it is empty"
        raise GuestFailed("module", f"{name} is not a WebAssembly module ({start}); {_REMEDY}")
    try:
        return bytes(wat2wasm(data))
    except WasmtimeError as error:
        sys.stderr.write(f"{error}\n")  # with the line that is wrong
        first_line = str(error).partition("\n")[0]
        raise GuestFailed("module", f"{name} is not valid WebAssembly text: {first_line}") from None


def _cached(engine: Engine, kind: type[Compiled], path: Path) -> Compiled | None:
    """Return a cached module, unless it is missing or was compiled for another processor."""
    with suppress(OSError, WasmtimeError):
        os.utime(path)
        return kind.deserialize_file(engine, str(path))
    return None


def _store(path: Path, code: bytearray) -> None:
    make_room(path.parent, WASM_CACHE_BYTES - len(code))
    partial = path.with_name(f"{path.name[0]}.part")  # the lock's holder may overwrite it
    with partial.open("wb") as file:
        file.write(code)
        file.flush()
        os.fsync(file.fileno())
    partial.replace(path)


def make_room(cache: Path, keep_bytes: int) -> None:
    """Delete the least recently used modules until the others fit into `keep_bytes`."""
    entries = []
    for path in cache.glob("*.code"):
        with suppress(FileNotFoundError):  # another attempt is making room too
            status = path.stat()
            entries.append((status.st_mtime_ns, status.st_size, path))
    for _, size, path in sorted(entries, reverse=True):
        keep_bytes -= size
        if keep_bytes < 0:
            path.unlink(missing_ok=True)
