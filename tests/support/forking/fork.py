"""Turn a server's fork into the process that its stand-in would have been."""

from __future__ import annotations

import atexit
import ctypes
import os
import re
import resource
import runpy
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import NoReturn

from tests.support.forking.commands import HISTORY, NODE, forked

_LIBC = ctypes.CDLL(None)
_LIMITS = {getattr(resource, name) for name in dir(resource) if name.startswith("RLIMIT_")}
_STAND_IN_WORDS = 5
_PR_CAPBSET_DROP, _CAPABILITY_VERSION_3 = 24, 0x20080522


def run_for(stand_in: int, files: list[int], program: str) -> NoReturn:
    """Run the command of the stand-in with this pid, and exit like an interpreter."""
    code = 0
    try:
        _take_files(files)
        command = _words(Path(f"/proc/{stand_in}/cmdline"))[_STAND_IN_WORDS:]
        _inherit(stand_in)
        if program == NODE:
            fork_helpers(setattr)
        elif program == HISTORY:  # it checks who its parent is
            command[command.index("--node") + 1] = str(os.getppid())
        _run(command)
    except SystemExit as ended:
        code = ended.code or 0
    except BaseException:
        code = traceback.format_exc().rstrip()
    try:
        if not isinstance(code, int):
            print(code, file=sys.stderr)  # noqa: T201
        threading._shutdown()
        atexit._run_exitfuncs()
        sys.stdout.flush()
    finally:
        os._exit(code if isinstance(code, int) else 1)  # finalizing would copy the server's memory


def _words(file: Path) -> list[str]:
    return os.fsdecode(file.read_bytes()).split("\0")[:-1]


def _take_files(files: list[int]) -> None:
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        os.dup2(files[number], number)
        os.close(files[number])
        old = getattr(sys, name)
        new = os.fdopen(number, old.mode, 1, old.encoding, old.errors, "\n", closefd=False)
        setattr(sys, name, new)
        setattr(sys, f"__{name}__", new)


def _inherit(pid: int) -> None:
    """Take over the namespaces, folder, variables, umask, limits and lack of capabilities."""
    theirs = Path(f"/proc/{pid}")
    status = (theirs / "status").read_text()
    for kind in ("ns/net", "ns/mnt"):
        if (theirs / kind).readlink() != Path("/proc/self", kind).readlink():
            with (theirs / kind).open("rb") as namespace:
                assert _LIBC.setns(namespace.fileno(), 0) == 0, kind
    os.chdir(theirs / "cwd")
    os.environ.clear()
    os.environ.update(each.split("=", 1) for each in _words(theirs / "environ"))
    time.tzset()
    tempfile.tempdir = None
    os.umask(int(re.search(r"Umask:\s(\d+)", status)[1], 8))
    for limit in _LIMITS:
        resource.setrlimit(limit, resource.prlimit(pid, limit))
    if os.geteuid() == 0 and re.search(r"CapBnd:\s0+$", status, re.MULTILINE):
        drop_capabilities()


def drop_capabilities() -> None:
    """Leave root no privileges, in this thread and in all that it starts."""
    for number in range(int(Path("/proc/sys/kernel/cap_last_cap").read_text()) + 1):
        assert _LIBC.prctl(_PR_CAPBSET_DROP, number, 0, 0, 0) == 0, number
    header, none = (ctypes.c_uint32 * 2)(_CAPABILITY_VERSION_3, 0), (ctypes.c_uint32 * 6)()
    assert _LIBC.capset(header, none) == 0


def fork_helpers(replace: Callable[[object, str, object], None]) -> None:
    """Turn the programs that a node's code starts in this process into forks."""
    import asyncio

    spawn, create = os.posix_spawn, asyncio.create_subprocess_exec

    def spawn_fork(path, command, env, **options):
        return spawn(path, forked(command, env), env, **options)

    def create_fork(*command, **options):
        return create(*forked(command, options.get("env", os.environ)), **options)

    replace(os, "posix_spawn", spawn_fork)
    replace(asyncio, "create_subprocess_exec", create_fork)


def _run(command: list[str]) -> None:
    sys.orig_argv = command
    if command[1] == "-c":
        sys.argv, sys.path[0] = ["-c", *command[3:]], ""
        main = sys.modules["__main__"] = ModuleType("__main__")
        exec(compile(command[2], "<string>", "exec", dont_inherit=True), vars(main))
        return
    sys.argv = command[command.index("-m") + 1 :]
    sys.path[:1] = [] if command[1] == "-I" else [str(Path.cwd())]
    module = sys.argv[0]
    if not sys.modules.pop(f"{module}.__main__", None):  # or runpy warns that it runs twice
        sys.modules.pop(module, None)
    runpy.run_module(module, run_name="__main__", alter_sys=True)
