"""Bindings to the C functions of QuickJS in the extension module of `quickjs-ng`.

That package's Python class has no module loader, file names or interrupts. The engine itself has
all three, and the extension exports its C interface.

The alternatives are worse. Rewriting imports and exports would make JobD responsible for live
bindings, import cycles and `export *`. Another binding has the missing features but no wheels for
most machines, and a custom C extension would need a compiler for every installation.
"""

from __future__ import annotations

import ctypes
import importlib.util
from ctypes import POINTER, c_bool, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from typing import Any, ClassVar, Final

OBJECT: Final = -1  # tags of values
BOOLEAN: Final = 1
UNDEFINED: Final = 3
EXCEPTION: Final = 6
MODULE: Final = 1  # flags of an evaluation
COMPILE_ONLY: Final = 1 << 5
ASYNC: Final = 1 << 7  # a classic script that may await: its value is a promise
BYTECODE: Final = 1  # flags of what is written and read
NO_SOURCE: Final = 1 << 4
OF_TWO_NUMBERS: Final = 7  # the kind of a C function: JS_CFUNC_f_f_f


class Value(ctypes.Structure):
    """JSValue of a 64-bit machine: a number or a pointer, and what it is."""

    _fields_: ClassVar = [("bits", c_uint64), ("tag", c_int64)]
    bits: int
    tag: int


class EvalOptions(ctypes.Structure):
    """JSEvalOptions: version, flags, and where the source is from."""

    _fields_: ClassVar = [
        ("version", c_int),
        ("flags", c_int),
        ("filename", c_char_p),
        ("line", c_int),
    ]


_P: Final = c_void_p  # a JSRuntime, a JSContext, a JSModuleDef, or memory of the engine
NameModule: Final = ctypes.CFUNCTYPE(_P, _P, c_char_p, c_char_p, _P)
LoadModule: Final = ctypes.CFUNCTYPE(_P, _P, c_char_p, _P)
InitModule: Final = ctypes.CFUNCTYPE(c_int, _P, _P)
Interrupt: Final = ctypes.CFUNCTYPE(c_int, _P, _P)
Calculate: Final = ctypes.CFUNCTYPE(ctypes.c_double, ctypes.c_double, ctypes.c_double)
TrackRejection: Final = ctypes.CFUNCTYPE(None, _P, Value, Value, c_bool, _P)

_FUNCTIONS: Final[dict[str, tuple[Any, ...]]] = {  # what each returns, then what it takes
    "JS_NewRuntime": (_P,),
    "JS_FreeRuntime": (None, _P),
    "JS_SetMemoryLimit": (None, _P, c_size_t),
    "JS_SetMaxStackSize": (None, _P, c_size_t),
    "JS_SetInterruptHandler": (None, _P, Interrupt, _P),
    "JS_SetModuleLoaderFunc": (None, _P, NameModule, LoadModule, _P),
    "JS_SetHostPromiseRejectionTracker": (None, _P, TrackRejection, _P),
    "JS_NewContext": (_P, _P),
    "JS_FreeContext": (None, _P),
    "JS_ExecutePendingJob": (c_int, _P, POINTER(_P)),
    "JS_Eval2": (Value, _P, c_char_p, c_size_t, POINTER(EvalOptions)),
    "JS_EvalFunction": (Value, _P, Value),
    "JS_WriteObject": (_P, _P, POINTER(c_size_t), Value, c_int),
    "JS_ReadObject": (Value, _P, c_char_p, c_size_t, c_int),
    "js_free": (None, _P, _P),
    "JS_Call": (Value, _P, Value, Value, c_int, POINTER(Value)),
    "JS_DupValue": (Value, _P, Value),
    "JS_FreeValue": (None, _P, Value),
    "JS_GetException": (Value, _P),
    "JS_IsError": (c_bool, Value),
    "JS_NewCFunction2": (Value, _P, Calculate, c_char_p, c_int, c_int, c_int),
    "JS_NewObject": (Value, _P),
    "JS_NewArray": (Value, _P),
    "JS_GetLength": (c_int, _P, Value, POINTER(c_int64)),
    "JS_SetLength": (c_int, _P, Value, c_int64),
    "JS_GetPropertyUint32": (Value, _P, Value, c_uint32),
    "JS_GetPropertyStr": (Value, _P, Value, c_char_p),
    "JS_DefinePropertyValueStr": (c_int, _P, Value, c_char_p, Value, c_int),
    "JS_NewStringLen": (Value, _P, c_char_p, c_size_t),
    "JS_ToCStringLen2": (_P, _P, POINTER(c_size_t), Value, c_bool),
    "JS_FreeCString": (None, _P, _P),
    "JS_JSONStringify": (Value, _P, Value, Value, Value),
    "JS_ParseJSON": (Value, _P, c_char_p, c_size_t, c_char_p),
    "JS_NewCModule": (_P, _P, c_char_p, InitModule),
    "JS_AddModuleExport": (c_int, _P, _P, c_char_p),
    "JS_SetModuleExport": (c_int, _P, _P, c_char_p, Value),
    "JS_SetModulePrivateValue": (c_int, _P, _P, Value),
    "JS_GetModulePrivateValue": (Value, _P, _P),
    "JS_GetModuleNamespace": (Value, _P, _P),
    "JS_GetImportMeta": (Value, _P, _P),
    "JS_ThrowReferenceError": (Value, _P, c_char_p, c_char_p),  # a format, and one text for it
    "JS_ThrowSyntaxError": (Value, _P, c_char_p, c_char_p),
    "js_strdup": (_P, _P, c_char_p),
}


def _load() -> Any:
    """Return the library. Its calls keep the interpreter's lock: a worker has one thread."""
    found = importlib.util.find_spec("_quickjs")
    assert found is not None and found.origin is not None, "quickjs-ng is a dependency"
    library = ctypes.PyDLL(found.origin)
    for name, (returns, *takes) in _FUNCTIONS.items():
        function = getattr(library, name)
        function.restype, function.argtypes = returns, takes
    return library


api: Final = _load()
