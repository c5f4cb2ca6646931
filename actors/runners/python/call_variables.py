"""Give each call in a reused worker its environment variables, without leaking memory.

`os.environ` uses `setenv`, and glibc never frees the values of that function. They are small, but
they land between the aligned blocks of PyTorch, which can then never be used again. A worker would
grow by a tensor with each call. So each variable has a buffer of its own, which `putenv` refers to.
"""

from __future__ import annotations

import ctypes
import os


class CallVariables:
    """Changes the environment of Python, of native code and of new processes alike."""

    def __init__(self) -> None:
        self._putenv = ctypes.PyDLL(None).putenv  # keeps the GIL, as `os.environ` does
        self._mapping = os.environ
        self._pythons_copy: dict[bytes, bytes] = vars(os.environ)["_data"]
        self._as_left: dict[bytes, bytes] = {}  # to notice whether a call has changed that copy
        self._current: dict[str, str] = {}
        # A buffer that has become too small stays, because native code may still point to it.
        self._buffers: dict[str, list[ctypes.Array[ctypes.c_char]]] = {}

    def replace(self, variables: dict[str, str]) -> None:
        """Set these variables, and remove the other variables of the previous call."""
        for name in self._current.keys() - variables.keys():
            os.environ.pop(name, None)
        unchanged = self._current.items() if self._pythons_copy == self._as_left else ()
        self._current = variables
        for name, value in variables.items() - unchanged:
            entry = os.fsencode(f"{name}={value}")
            buffers = self._buffers.setdefault(name, [])
            if not buffers or len(entry) >= len(buffers[-1]):
                buffers.append(ctypes.create_string_buffer(2 * len(entry)))
            buffers[-1].value = entry
            key, _, encoded = entry.partition(b"=")
            self._pythons_copy[key] = encoded
        for name in variables:  # native code may have removed any of them
            self._putenv(self._buffers[name][-1])
        self._as_left = self._pythons_copy.copy()
        if os.environ is not self._mapping:  # a function has assigned a copy
            os.environ.update(variables)
