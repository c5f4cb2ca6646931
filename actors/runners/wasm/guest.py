"""Run a WASI command, either a preview 1 module or a 0.2 component, and explain its failures."""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import Final

from wasmtime import (
    Config,
    Engine,
    ExitTrap,
    Func,
    FuncType,
    Linker,
    Module,
    Store,
    Trap,
    ValType,
    WasmtimeError,
    component,
)

from actors.limits import WASM_RUNTIME_BYTES, WASM_TABLE_ELEMENTS
from actors.runners.wasm.call import GuestCall, GuestFailed, cause_of, note_beginning
from actors.runners.wasm.compiled import load
from actors.runners.wasm.memory import GuestMemory, limit_growth
from actors.runners.wasm.system import system_of, take_output

_RUN: Final = "wasi:cli/run@0.2.0"  # matches every later 0.2 release too
_ABOUT_IMPORTS: Final = re.compile(r"unknown import|incompatible import|component imports")


class _Exit(Exception):
    """The guest has called `proc_exit`."""

    def __init__(self, status: int) -> None:
        self.code = status % 256 or int(status != 0)  # 256 must not become a success


def run_guest(call: GuestCall) -> int:
    """Run a guest to its end, and return its exit code. Raises GuestFailed, OSError."""
    config = Config()
    memory = GuestMemory(config, call.memory_bytes)
    engine = Engine(config)
    compiled = load(engine, call.module, Path(call.cache))
    note_beginning(call.spool)
    store = Store(engine)
    store.set_wasi(system_of(call))
    store.set_limits(table_elements=WASM_TABLE_ELEMENTS)
    limit_growth(call.memory_bytes + WASM_RUNTIME_BYTES)
    try:
        if isinstance(compiled, Module):
            code = _run_module(store, compiled, call.module)
        else:
            code = _run_component(store, compiled, call.module)
    except (_Exit, ExitTrap) as end:
        code = end.code
    except (Trap, WasmtimeError) as error:
        sys.stderr.write(f"{str(error).rstrip()}\n")  # with the guest's backtrace
        raise _out_of_memory(call, memory) or _failure(call.module, error) from None
    if code == 0:
        take_output(call)
    elif failure := _out_of_memory(call, memory):
        failure.exit_code = code
        raise failure
    return code


def _run_module(store: Store, module: Module, name: str) -> int:
    linker = Linker(store.engine)
    linker.define_wasi()
    # Wasmtime's own `proc_exit` turns a status above 125, such as C's `return -1`, into a trap.
    linker.allow_shadowing = True
    linker.define_func("wasi_snapshot_preview1", "proc_exit", FuncType([ValType.i32()], []), _exit)
    start = linker.instantiate(store, module).exports(store).get("_start")
    if not isinstance(start, Func) or start.type(store).params:
        raise _not_a_command(name, "a function `_start` without parameters")
    start(store)
    return 0


def _exit(status: int) -> None:
    raise _Exit(status)


def _run_component(store: Store, compiled: component.Component, name: str) -> int:
    linker = component.Linker(store.engine)
    linker.add_wasip2()  # its sockets refuse every address, and resolve no names
    instance = linker.instantiate(store, compiled)
    interface = instance.get_export_index(store, _RUN)
    index = interface and instance.get_export_index(store, "run", interface)
    run = index and instance.get_func(store, index)
    if not run or run.type(store).params:
        raise _not_a_command(name, "`wasi:cli/run` of WASI 0.2")
    return int(getattr(run(store), "tag", "err") != "ok")


def _not_a_command(name: str, entry: str) -> GuestFailed:
    remedy = "build it as a program with a main function, not as a library"
    return GuestFailed("module", f"{name} doesn't export {entry}; {remedy}")


def _failure(name: str, error: Exception) -> GuestFailed:
    first_line = str(error).partition("\n")[0]
    if _ABOUT_IMPORTS.match(first_line):
        provided = "JobD provides WASI preview 1 and the command world of WASI 0.2"
        return GuestFailed("import", f"{name} can't be linked: {first_line}; {provided}")
    cause = cause_of(error).removeprefix("wasm trap: ")
    if cause.startswith("out of memory"):  # for Wasmtime's own allocations, such as tables
        return GuestFailed("oom", f"{name} ran {cause}; raise `resources.memory`")
    return GuestFailed("trap", f"{name} trapped: {cause}")


def _out_of_memory(call: GuestCall, memory: GuestMemory) -> GuestFailed | None:
    if not memory.refused_bytes:
        return None
    return GuestFailed(
        "oom",
        f"{call.module} asked for {memory.refused_bytes / 2**20:.1f} MiB of memory, but its limit "
        f"is {call.memory_bytes / 2**20:g} MiB; raise `resources.memory`",
    )
