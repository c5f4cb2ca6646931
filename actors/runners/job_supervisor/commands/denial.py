"""Find out why the kernel denied the execution of a program.

`execve` reports five different causes as EACCES, and `chmod +x` cures only one of them. The checks
must run as the job's user and in the job's working directory.
"""

from __future__ import annotations

import os
from pathlib import Path

from actors.folders.first_line import interpreter_line


def explain_denial(program: str) -> str:
    """Return the cause of a denied execution, with its remedy."""
    path = Path(os.path.realpath(program))
    if folder := _closed_folder(Path(program).absolute()) or _closed_folder(path):
        return (
            f"the job's user can't enter the folder {folder}: install the program in "
            f"another folder, or let every user through with `chmod o+x {folder}`"
        )
    try:
        if path.is_dir():
            return "it is a folder: name a program"
        if os.statvfs(path).f_flag & os.ST_NOEXEC:
            return (
                "its file system is mounted with `noexec`: move it, or name its interpreter first"
            )
        if os.access(path, os.X_OK) and (interpreter := _interpreter_of(path)):
            if _closed_folder(Path(os.path.realpath(interpreter))) is None:
                return f"its interpreter {interpreter!r} is not executable: fix its first line"
            return f"its interpreter is {interpreter!r}, and {explain_denial(interpreter)}"
    except OSError:
        pass
    return "it is not executable: chmod +x it, or name its interpreter first"


def _closed_folder(path: Path) -> Path | None:
    """Return the first folder on the way to a file that this process may not enter."""
    return next((each for each in reversed(path.parents) if not os.access(each, os.X_OK)), None)


def _interpreter_of(script: Path) -> str | None:
    """Return the program after a script's `#!`."""
    words = interpreter_line(script).replace(b"\0", b" ").split()
    return os.fsdecode(words[0]) if words else None
