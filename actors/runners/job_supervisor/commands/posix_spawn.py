"""Call the C library's `posix_spawn` directly to start a program in a new session.

`os.posix_spawn` can start a session only if Python was built against a recent C library, and the
builds of uv and conda-forge were not. The C library that is loaded at run time can do it anyway.
The same goes for `os.memfd_create`.
"""

from __future__ import annotations

import ctypes
import os
import signal
from array import array
from collections.abc import Mapping, Sequence
from itertools import accumulate
from typing import Final

_SETSIGDEF, _SETSIGMASK, _SETSID = 0x04, 0x08, 0x80  # POSIX_SPAWN_… of spawn.h, glibc and musl
_MFD_CLOEXEC: Final = 1
_SIGSET_BYTES: Final = 128
_Room = ctypes.c_char * 1024  # more than posix_spawnattr_t and posix_spawn_file_actions_t need
# An ignored signal would stay so in the job. Python and the supervisor ignore some, and who started
# the node others: a script ignores SIGQUIT in what it leaves in the background, nohup SIGHUP.
DEFAULTED: Final = signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}

_libc: Final = ctypes.CDLL(None, use_errno=True)


def _attributes() -> ctypes.Array[ctypes.c_char]:
    """Return the attributes of every job: a new session, no signal blocked, none ignored."""
    blocked, reset = (ctypes.create_string_buffer(_SIGSET_BYTES) for _ in range(2))
    _libc.sigemptyset(blocked)
    _libc.sigemptyset(reset)
    for number in DEFAULTED:
        _libc.sigaddset(reset, int(number))
    attributes = _Room()
    _libc.posix_spawnattr_init(attributes)
    _libc.posix_spawnattr_setsigmask(attributes, blocked)
    _libc.posix_spawnattr_setsigdefault(attributes, reset)
    flags = ctypes.c_short(_SETSIGDEF | _SETSIGMASK | _SETSID)
    _check(_libc.posix_spawnattr_setflags(attributes, flags))
    return attributes


def _check(number: int) -> None:
    """Raise what a function of the library returned, which sets no errno."""
    if number:
        raise OSError(number, os.strerror(number))


def _strings(texts: Sequence[str]) -> tuple[array[int], bytes]:
    """Return a null-terminated array of pointers, and the bytes that they lead to.

    Raises ValueError for what C would cut short. A `c_char_p` array takes three times as long.
    """
    data = os.fsencode("\0".join([*texts, ""]))
    *parts, _ = data.split(b"\0")
    if len(parts) != len(texts):
        raise ValueError("embedded null byte")
    begin = ctypes.c_void_p.from_buffer(ctypes.c_char_p(data)).value or 0
    places = array("L", accumulate([len(part) + 1 for part in parts], initial=begin))
    places[-1] = 0
    return places, data


def memory_file(name: str) -> int:
    """Open a new file that is on no disk. Raises OSError."""
    fd: int = _libc.memfd_create(name.encode(), _MFD_CLOEXEC)
    if fd < 0:
        _check(ctypes.get_errno())
    return fd


def spawn_session(
    program: str, arguments: Sequence[str], environment: Mapping[str, str], files: Sequence[int]
) -> int:
    """Spawn a program whose standard files are `files`, and return its pid.

    Raises OSError, and ValueError for a text that no program can be given.
    """
    argv, _arguments = _strings(arguments)  # the bytes live until it is spawned
    envp, _environment = _strings([f"{name}={value}" for name, value in environment.items()])
    actions = _Room()
    _check(_libc.posix_spawn_file_actions_init(actions))
    try:
        for number, descriptor in enumerate(files):
            _check(_libc.posix_spawn_file_actions_adddup2(actions, descriptor, number))
        pid = ctypes.c_int()
        lists = (ctypes.c_void_p(pointers.buffer_info()[0]) for pointers in (argv, envp))
        path = os.fsencode(program)
        _check(_libc.posix_spawn(ctypes.byref(pid), path, actions, _ATTRIBUTES, *lists))
        return pid.value
    finally:
        _libc.posix_spawn_file_actions_destroy(actions)


_ATTRIBUTES: Final = _attributes()
