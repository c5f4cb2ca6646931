"""The QuickJS implementation of `Context`: one runtime with one context for each job.

Invariants
1. Every value that the engine returns is freed exactly once. `close` frees the retained values.
2. A callback from the engine never raises a Python exception. It throws in JavaScript instead.
3. Every call that may run the job's code can be interrupted, including reading an error.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterator, Mapping
from functools import cache
from itertools import chain
from typing import Final

from actors.runners.javascript.engine import (
    Calculation,
    Function,
    Given,
    Load,
    Module,
    ScriptError,
)
from actors.runners.javascript.quickjs_api import (
    ASYNC,
    BOOLEAN,
    BYTECODE,
    COMPILE_ONLY,
    EXCEPTION,
    MODULE,
    NO_SOURCE,
    OBJECT,
    OF_TWO_NUMBERS,
    UNDEFINED,
    Calculate,
    EvalOptions,
    InitModule,
    Interrupt,
    LoadModule,
    NameModule,
    TrackRejection,
    Value,
    api,
)
from actors.runners.javascript.stack import engine_stack_bytes

_OPTIONS_VERSION: Final = 1
_ALL: Final = 7  # of a property: it can be changed, listed and deleted
_COMPILER_BYTES: Final = 16 * 1024 * 1024
_MESSAGE_CHARS: Final = 8 * 1024  # shown of an error
_STACK_CHARS: Final = 16 * 1024
_CAUSES: Final = 5  # shown of an error


class _Function:
    """A function of the host's code. It lives as long as its context."""

    def __init__(self, context: QuickJS, value: Value) -> None:
        self.value = value
        self._context = context

    def __call__(self, *texts: str) -> None:
        """Call it. Raises ScriptError when it throws."""
        self._context.call(self, *texts)


class QuickJS:
    """A context. `is_interrupted` is asked every few hundred microseconds while a script runs."""

    def __init__(
        self, *, memory_bytes: int, load: Load, is_interrupted: Callable[[], bool] = lambda: False
    ) -> None:
        self.is_interrupted = is_interrupted
        self._load = load
        self._named: dict[str, str] = {}  # sources of modules that were named, and are loaded next
        self._kept: list[Value] = []
        self._own_name = ""  # of the host's code, in stack traces
        self._shelf: tuple[Value, Mapping[str, str]] = _UNDEFINED, {}
        self._rejected: dict[int, tuple[Value, Value]] = {}  # promise and reason, by its address
        self._handled_late: list[tuple[Value, Value]] = []
        self._runtime = api.JS_NewRuntime()
        api.JS_SetMaxStackSize(self._runtime, engine_stack_bytes())
        api.JS_SetModuleLoaderFunc(self._runtime, _NAME_MODULE, _LOAD_MODULE, None)
        api.JS_SetInterruptHandler(self._runtime, _INTERRUPT, None)
        api.JS_SetHostPromiseRejectionTracker(self._runtime, _TRACK_REJECTION, None)
        self._context = api.JS_NewContext(self._runtime)
        _living[self._context] = self
        api.JS_SetMemoryLimit(self._runtime, memory_bytes)
        self._outbox = self._keep(api.JS_NewArray(self._context))

    def close(self) -> None:
        """Free everything."""
        for value in chain(self._kept, *self._rejected.values(), *self._handled_late):
            self._free(value)
        api.JS_FreeContext(self._context)
        api.JS_FreeRuntime(self._runtime)
        del _living[self._context]

    # -- running code

    def evaluate(self, source: str, name: str) -> None:
        """Run a classic script. Raises ScriptError."""
        self._free(self._checked(self._compile(source, name, 0)))

    def check(self, code: Module) -> None:
        """Compile what `begin` would run, with all that it imports. Raises ScriptError."""
        compiled = self._compile(code.source, code.name, ASYNC | COMPILE_ONLY)
        if compiled.tag == EXCEPTION:
            self._free(api.JS_GetException(self._context))
            compiled = self._checked(self._compile(code.source, code.name, MODULE | COMPILE_ONLY))
        self._free(compiled)

    def begin(self, code: Module, then: Function) -> None:
        """Run a module, or a classic script if it neither imports nor exports; both may await."""
        assert isinstance(then, _Function), "it is one of this context"
        compiled = self._compile(code.source, code.name, ASYNC | COMPILE_ONLY)
        if compiled.tag != EXCEPTION:
            promise = self._checked(api.JS_EvalFunction(self._context, compiled))
            self._free(self._call(then.value, promise))
            return
        self._free(
            api.JS_GetException(self._context)
        )  # if it is wrong as a module too, that says why
        module = self._checked(self._compile_module(code))
        promise = self._keep(self._checked(api.JS_EvalFunction(self._context, module)))
        exports = self._checked(api.JS_GetModuleNamespace(self._context, module.bits))
        self._free(self._call(then.value, api.JS_DupValue(self._context, promise), exports))

    def install(self, source: str, name: str, *values: Given) -> list[Function]:
        """Run the host's own code, a function of the outbox and values that returns functions."""
        self._own_name = name
        function = self._keep(self._checked(self._own_function(source)))
        outbox = api.JS_DupValue(self._context, self._outbox)
        functions = self._call(function, outbox, *map(self._value, values))
        given: list[Function] = [_Function(self, self._keep(e)) for e in self._items(functions)]
        self._free(functions)
        return given

    def bytecode(self, source: str, name: str) -> bytes:
        """Return a classic script as any context of this process can read it."""
        compiled = self._checked(self._compile(source, name, COMPILE_ONLY))
        size = ctypes.c_size_t()
        memory = api.JS_WriteObject(
            self._context, ctypes.byref(size), compiled, BYTECODE | NO_SOURCE
        )
        self._free(compiled)
        written = ctypes.string_at(memory, size.value)
        api.js_free(self._context, memory)
        return written

    def call(self, function: _Function, *texts: str) -> None:
        """Call a function of the host's code. Raises ScriptError."""
        self._free(self._call(function.value, *(self._string(text) for text in texts)))

    def run_jobs(self, most: int) -> bool:
        """Run up to `most` callbacks of promises, and return whether more may be pending."""
        context = ctypes.c_void_p()
        for _ in range(most):
            result = api.JS_ExecutePendingJob(self._runtime, ctypes.byref(context))
            if result < 0:
                raise self._thrown()
            if result == 0:
                return False
        return True

    def take_outbox(self) -> list[str]:
        """Return the texts of the outbox, and empty it."""
        texts = []
        for value in self._items(self._outbox):
            texts.append(self._text(value))
            self._free(value)
        if texts:
            api.JS_SetLength(self._context, self._outbox, 0)
        return texts

    def report_rejections(self, report: Function) -> bool:
        """Report each promise that was rejected without a handler, or has got one only since."""
        assert isinstance(report, _Function), "it is one of this context"
        has_any = bool(self._rejected or self._handled_late)
        for address in list(self._rejected):
            if rejection := self._rejected.pop(address, None):  # a report may have handled it
                self._free(self._call(report.value, *rejection, Value(False, BOOLEAN)))
        while self._handled_late:
            self._free(self._call(report.value, *self._handled_late.pop(), Value(True, BOOLEAN)))
        return has_any

    # -- what the engine calls

    def name_module(self, base: bytes, specifier: bytes) -> int | None:
        """Resolve an import, and return a pointer to the module's name in the engine's memory."""
        try:
            module = self._load(base.decode(), specifier.decode(errors="replace"))
        except ScriptError as error:
            is_syntax = error.name == "SyntaxError"
            throw = api.JS_ThrowSyntaxError if is_syntax else api.JS_ThrowReferenceError
            throw(self._context, b"%s", _encoded(error.message))
            return None
        self._named[module.name] = module.source
        name: int | None = api.js_strdup(self._context, module.name.encode())
        return name

    def load_module(self, name: bytes) -> int | None:
        """Compile a module that was named just now."""
        module = Module(name.decode(), self._named.pop(name.decode()))
        if module.name.endswith(".json"):
            return _load_json(self._context, module)
        compiled = self._compile_module(module)
        if compiled.tag == EXCEPTION:
            return None
        self._free(compiled)  # the context holds it
        return compiled.bits

    def look_up(self) -> bool:
        """Put the function that the host's code asks for on its shelf, or else the error."""
        shelf, sources = self._shelf
        source = sources.get(self._property(shelf, b"name"))
        try:
            found = _UNDEFINED if source is None else self._own_function(source)
        except (MemoryError, ScriptError):  # the process has no memory left to compile it
            return False
        if has_failed := found.tag == EXCEPTION:
            found = api.JS_GetException(self._context)
        return self._define(shelf, b"found", found) and not has_failed

    def track_rejection(self, promise: Value, reason: Value, is_handled: bool) -> None:
        """Keep a promise that was rejected until something handles it or it is reported."""
        if is_handled and promise.bits in self._rejected:
            for value in self._rejected.pop(promise.bits):
                self._free(value)
            return
        kept = api.JS_DupValue(self._context, promise), api.JS_DupValue(self._context, reason)
        if is_handled:
            self._handled_late.append(kept)
        else:  # the promise is kept, so that its address stays its own
            self._rejected[promise.bits] = kept

    # -- values

    def _compile(self, source: str, name: str, flags: int) -> Value:
        text = _encoded(source)
        options = EvalOptions(_OPTIONS_VERSION, flags, name.encode(), 1)
        value: Value = api.JS_Eval2(self._context, text, len(text), ctypes.byref(options))
        return value

    def _compile_module(self, module: Module) -> Value:
        compiled = self._compile(module.source, module.name, MODULE | COMPILE_ONLY)
        if compiled.tag != EXCEPTION:
            meta = api.JS_GetImportMeta(self._context, compiled.bits)
            self._define(meta, b"url", self._string(module.name))
            self._free(meta)
        return compiled

    def _own_function(self, source: str) -> Value:
        """Return a function of the host's code, which this process compiles only once."""
        bytecode = _bytecode(source, self._own_name)
        value: Value = api.JS_ReadObject(self._context, bytecode, len(bytecode), BYTECODE)
        if value.tag != EXCEPTION:
            value = api.JS_EvalFunction(self._context, value)
        return value

    def _call(self, function: Value, *arguments: Value) -> Value:
        """Call a function and free its arguments."""
        given = (Value * len(arguments))(*arguments)
        result = api.JS_Call(self._context, function, _UNDEFINED, len(arguments), given)
        for argument in arguments:
            self._free(argument)
        return self._checked(result)

    def _free(self, value: Value) -> None:
        api.JS_FreeValue(self._context, value)

    def _keep(self, value: Value) -> Value:
        self._kept.append(value)
        return value

    def _items(self, array: Value) -> Iterator[Value]:
        length = ctypes.c_int64()
        api.JS_GetLength(self._context, array, ctypes.byref(length))
        for index in range(length.value):
            yield api.JS_GetPropertyUint32(self._context, array, index)

    def _value(self, given: Given) -> Value:
        if isinstance(given, str):
            return self._string(given)
        if isinstance(given, Mapping):
            shelf = self._keep(api.JS_NewObject(self._context))
            self._shelf = shelf, given
            self._define(shelf, b"key", self._string(str(self._context)))
            self._define(shelf, b"look_up", self._value(_look_up))
            copy: Value = api.JS_DupValue(self._context, shelf)
            return copy
        function: Value = api.JS_NewCFunction2(
            self._context, _callback(given), b"", 2, OF_TWO_NUMBERS, 0
        )
        return function

    def _define(self, holder: Value, name: bytes, value: Value) -> bool:
        """Set a property, which takes over the value. Return False if there is no memory for it."""
        if (
            value.tag != EXCEPTION
            and api.JS_DefinePropertyValueStr(self._context, holder, name, value, _ALL) > 0
        ):
            return True
        self._free(api.JS_GetException(self._context))
        return False

    def _string(self, text: str) -> Value:
        encoded = _encoded(text)
        value: Value = api.JS_NewStringLen(self._context, encoded, len(encoded))
        return value

    def _text(self, value: Value) -> str:
        """Return a value as a text; an empty one where that throws, also for want of memory."""
        size = ctypes.c_size_t()
        memory = api.JS_ToCStringLen2(self._context, ctypes.byref(size), value, False)
        if memory is None:
            self._free(api.JS_GetException(self._context))
            return ""
        text = ctypes.string_at(memory, size.value)
        api.JS_FreeCString(self._context, memory)
        return text.decode(errors="replace")  # half a surrogate pair can't be

    # -- errors

    def _checked(self, value: Value) -> Value:
        if value.tag == EXCEPTION:
            raise self._thrown()
        return value

    def _thrown(self) -> ScriptError:
        reason = api.JS_GetException(self._context)
        error = self._error(reason)
        self._free(reason)
        return error

    def _error(self, reason: Value, causes: int = _CAUSES) -> ScriptError:
        if not self._is_error(reason):
            return ScriptError("", _shortened(self._shown(reason)))
        name, message, stack = (
            self._property(reason, key) for key in (b"name", b"message", b"stack")
        )
        cause = api.JS_GetPropertyStr(self._context, reason, b"cause")
        if causes and cause.tag not in (UNDEFINED, EXCEPTION):
            inner = self._error(cause, causes - 1)
            if not message.endswith(inner.message):  # or it has quoted its cause itself
                message = f"{message}; caused by {inner}"
        self._free(cause)
        return ScriptError(_shortened(name), _shortened(message), stack[:_STACK_CHARS])

    def _is_error(self, value: Value) -> bool:
        """Return whether a value is an Error, or has a stack like one, as a DOMException does."""
        if api.JS_IsError(value):
            return True
        return value.tag == OBJECT and self._property(value, b"stack").startswith("    at ")

    def _property(self, value: Value, name: bytes) -> str:
        found = api.JS_GetPropertyStr(self._context, value, name)
        text = self._text(found)
        self._free(found)
        return text

    def _shown(self, value: Value) -> str:
        """Return what was thrown and is not an error: an object as JSON, all else as a text."""
        if value.tag != OBJECT:
            return self._text(value)
        as_json = api.JS_JSONStringify(self._context, value, _UNDEFINED, _UNDEFINED)
        text = self._text(as_json)
        self._free(as_json)
        return text


@cache
def _bytecode(source: str, name: str) -> bytes:
    """Return the host's code compiled: a new context reads that in a third of the time."""
    context = QuickJS(memory_bytes=_COMPILER_BYTES, load=_no_module)
    try:
        return context.bytecode(source, name)
    finally:
        context.close()


@cache
def _callback(calculation: Calculation) -> object:
    return Calculate(calculation)


def _look_up(context: float, _: float) -> float:
    return _living[int(context)].look_up()


def _no_module(_base: str, specifier: str) -> Module:
    raise ScriptError("ReferenceError", f"the host's code imports {specifier}")


_UNDEFINED: Final = Value(0, UNDEFINED)

# The engine's callbacks are created once, because a sandboxed worker can't create new ones.
_living: Final[dict[int, QuickJS]] = {}  # by the address of their context
_NAME_MODULE: Final = NameModule(
    lambda context, base, specifier, _: _living[context].name_module(base, specifier)
)
_LOAD_MODULE: Final = LoadModule(lambda context, name, _: _living[context].load_module(name))
_INTERRUPT: Final = Interrupt(lambda context, _: _living[context].is_interrupted())
_TRACK_REJECTION: Final = TrackRejection(
    lambda context, promise, reason, is_handled, _: _living[context].track_rejection(
        promise, reason, is_handled
    )
)


def _shortened(text: str) -> str:
    """Truncate a long message. The ellipsis lets masking find a secret that was cut in two."""
    return text if len(text) <= _MESSAGE_CHARS else f"{text[:_MESSAGE_CHARS]}…"


def _encoded(text: str) -> bytes:
    return text.encode(errors="replace")


def _load_json(context: int, module: Module) -> int | None:
    """Return a module whose default export is what a JSON text says."""
    text = _encoded(module.source)
    value = api.JS_ParseJSON(context, text, len(text), module.name.encode())
    if value.tag == EXCEPTION:
        return None
    made: int | None = api.JS_NewCModule(context, module.name.encode(), _EXPORT_JSON)
    if made is not None:
        api.JS_AddModuleExport(context, made, b"default")
        api.JS_SetModulePrivateValue(context, made, value)
    return made


def _export_json(context: int, module: int) -> int:
    value = api.JS_GetModulePrivateValue(context, module)
    result: int = api.JS_SetModuleExport(context, module, b"default", value)
    return result


_EXPORT_JSON: Final = InitModule(_export_json)
