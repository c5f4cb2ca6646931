"""Run the programs of an installation, and keep two installations out of one folder."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from .failure import InstallError

LOCK: Final = ".installer-lock"  # uv itself locks `.lock` in an environment
_ERROR_LINES: Final = 8
_LOOK_S: Final = 0.2
_held: list[int] = []


def say(text: str) -> None:
    """Report progress."""
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()


def run(
    command: Sequence[str | Path],
    *,
    failure: str,
    remedy: str,
    environment: Mapping[str, str] | None = None,
    cwd: Path | None = None,
    timeout_s: float | None = None,
    stdin: str = "",
) -> str:
    """Return a program's output. Raises InstallError with `failure` and its errors.

    The program inherits this process's locks. If the installer is killed, the next one thus waits
    until the program has stopped writing.
    """
    try:
        done = subprocess.run(  # noqa: S603
            [str(word) for word in command],
            input=stdin,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            env=environment,
            cwd=cwd,
            timeout=timeout_s,
            pass_fds=() if sys.platform == "win32" else _held,
        )
    except subprocess.TimeoutExpired:
        raise InstallError(f"{failure}: no response within {timeout_s:g} s", remedy) from None
    except OSError as error:
        raise InstallError(f"{failure}: {error}", remedy) from None
    if done.returncode:
        lines = (done.stderr or done.stdout).strip().splitlines()
        if len(lines) > 2 * _ERROR_LINES:  # uv begins with the cause, and Python ends with it
            lines[_ERROR_LINES:-_ERROR_LINES] = ["..."]
        if "No space left on device" in done.stderr:
            remedy = "Free 1 GiB on that disk, and repeat the command."
        cause = "\n  ".join([f"{failure}:", *(lines or [f"exit code {done.returncode}"])])
        raise InstallError(cause, remedy)
    return done.stdout


@contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Create a folder, and wait until no other installer works in it."""
    folder.mkdir(parents=True, exist_ok=True)
    descriptor = os.open(folder / LOCK, os.O_RDWR | os.O_CREAT, 0o600)
    _held.append(descriptor)
    try:
        if not _try_lock(descriptor):
            say(f"Waiting for another installation in {folder}...")
            while not _try_lock(descriptor):
                time.sleep(_LOOK_S)
        yield
    finally:
        _held.remove(descriptor)
        os.close(descriptor)


def _try_lock(descriptor: int) -> bool:
    try:
        if sys.platform == "win32":
            import msvcrt

            msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        else:
            import fcntl

            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except (BlockingIOError, PermissionError):
        return False
    return True


def program(environment: Path, name: str) -> Path:
    """Return the path of a program in a virtual environment."""
    if sys.platform == "win32":
        return environment / "Scripts" / f"{name}.exe"
    return environment / "bin" / name


def is_root() -> bool:
    """Return whether this process runs as root."""
    return sys.platform != "win32" and os.geteuid() == 0
