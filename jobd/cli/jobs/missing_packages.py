"""Say how to give a job the Python, the packages or the library for whose lack it has failed."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from actors.core.python.failures import library_remedy
from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.output import note
from jobd.client.endpoints import Ops

_LINES: Final = 40  # a launcher prints its own error after that of your script
# The errors of Python, of pip on Debian, of shells and of make.
_LACK: Final = re.compile(
    r"(Error|python[\d.]*): No module named|externally-managed-environment|: (command )?not found$"
    r"|^make.*: \S+: (No such file or directory|Command not found)$",
    re.MULTILINE,
)
_PLACES: Final = (".venv/bin", ".venv/Scripts", "venv/bin", "venv/Scripts", os.getenv("PATH", ""))
_VERSION: Final = "import sys; print('%d.%d' % sys.version_info[:2])"


def explain_missing_packages(client: Client, ended: dict[str, Any], typed: Sequence[str]) -> bool:
    """Print a remedy if there is one. `typed` are the arguments of `jobctl run`."""
    if ended["type"] not in ("command", "python"):
        return False
    with suppress(JobdError):  # the job's exit code matters more
        if ended.get("reason") == "install":
            _mention_local_python()
        elif hint := _hint(client, ended, typed):
            note(*hint)
            return True
    return False


def _hint(client: Client, ended: dict[str, Any], typed: Sequence[str]) -> tuple[str, ...]:
    from jobd.files.project import requirements_file

    log = end_of_log(client, ended["id"]) if ended.get("reason") == "exit" else ""
    if remedy := library_remedy(log):
        return (f"jobctl: {remedy}",)
    if ended["type"] != "command" or (file := requirements_file(Path())) is None:
        return ()
    spec = client.call(Ops.get_job(ended["id"]))["spec"]
    if not (_lacks_program(spec) if ended.get("reason") == "spawn" else _LACK.search(log)):
        return ()
    if "dependencies" in spec.get("backend", {}):
        file = "pyproject.toml" if file == "uv.lock" else file
        return (f"jobctl: if the job lacks a package, add it to {file}, or choose an --extra",)
    if "cwd" in spec:
        return ()
    line = shlex.join(("jobctl", "run", "--project", ".", *_without_sent_folder(typed)))
    return f"jobctl: to give the job Python and the packages in {file}, use --project:", f"  {line}"


def end_of_log(client: Client, job_id: str) -> str:
    """Return the last lines of a job's log."""
    page = client.call(Ops.read_logs(job_id, tail=_LINES))
    return "\n".join(each.get("text", "") for each in page["items"])


def _lacks_program(spec: dict[str, Any]) -> bool:
    """Return whether Python or a package would bring the program that couldn't be started."""
    program = spec["argv"][0]
    is_python = re.fullmatch(r"python[\d.]*|pip3?|uv", program) is not None
    has_project = "dependencies" in spec.get("backend", {})
    return is_python or (has_project and "/" not in program) or _is_in_environment(program)


def _is_in_environment(program: str) -> bool:
    """Return whether this machine has a program from a Python package, such as torchrun."""
    found = shutil.which(program, path=os.pathsep.join(_PLACES))
    with suppress(OSError), Path(found or "").open("rb") as file:
        return bool(re.match(rb"#!.*python", file.readline(256)))
    return False


def _without_sent_folder(typed: Sequence[str]) -> list[str]:
    kept: list[str] = []
    for word in typed:
        if word in (".", "./") and kept[-1:] == ["--send"]:
            kept.pop()
        elif word not in ("--send=.", "--send=./"):
            kept.append(word)
    return kept


def _mention_local_python() -> None:
    """Name the Python in which the project works. The job's detail names that of the node."""
    found = (shutil.which(name, path=path) for path in _PLACES for name in ("python", "python3"))
    if Path(".python-version").exists() or (python := next(filter(None, found), None)) is None:
        return
    with suppress(OSError, subprocess.SubprocessError):
        command = (python, "-c", _VERSION)
        version = subprocess.check_output(command, text=True, timeout=5).strip()  # noqa: S603
        note(
            f"  You have Python {version} here. If the node has used another version, put the line "
            f"{version} in the project's file .python-version."
        )
