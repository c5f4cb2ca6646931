"""Say how to give a job the Python, the packages or the library for whose lack it has failed."""

from __future__ import annotations

import os
import re
import shutil
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from actors.core.python.failures import library_remedy
from actors.core.python.variables import LOCAL_PROJECTS
from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson


_LINES: Final = 40  # a launcher prints its own error after that of your script
# The errors of Python, and of pip on Debian.
_LACK: Final = re.compile(r"(Error|python[\d.]*): No module named|externally-managed-environment")
# The errors of shells and of make, with the name of the program.
_NO_PROGRAM: Final = re.compile(
    r"([^\s:]+): (?:command )?not found$"
    r"|^make.*: (\S+): (?:No such file or directory|Command not found)$",
    re.MULTILINE,
)
_PLACES: Final = (".venv/bin", ".venv/Scripts", "venv/bin", "venv/Scripts", os.getenv("PATH", ""))


def missing_packages_advice(
    client: Client, job: JobDetailJson, typed: TypedLine | None
) -> Advice | None:
    """Return a remedy if there is one. Only a `typed` job belongs to the current folder."""
    from jobd.files.projects.project import requirements_file

    if job["type"] not in ("command", "python"):
        return None
    log = end_of_log(client, job["id"]) if job["reason"] == "exit" else ""
    if remedy := library_remedy(log):
        if library_remedy(job["detail"]):  # the node adds the remedy to a Python job's exception
            return Advice("The job's node lacks a system library.")
        return Advice(f"You need to {remedy}.")
    if not typed or job["type"] != "command":
        return None
    spec, file = job["spec"], requirements_file(Path())
    programs = [by_shell or by_make for by_shell, by_make in _NO_PROGRAM.findall(log)]
    if job["reason"] == "spawn":
        programs = spec["argv"][:1]
    if not (_LACK.search(log) or any(_comes_with_packages(each, spec) for each in programs)):
        return None
    if file is None:
        has_project = LOCAL_PROJECTS in spec.get("environment", ())
        text = "If the job lacks a package, list it in a requirements.txt in your project."
        return Advice(text) if has_project else None
    if "dependencies" in spec.get("backend", {}):
        file = "pyproject.toml" if file == "uv.lock" else file
        return Advice(f"If the job lacks a package, add it to {file}.")
    if "cwd" in spec:
        return None
    return Advice(
        f"To give the job Python and the packages in {file}, use --project:",
        typed.with_flags("--project", "."),
    )


def end_of_log(client: Client, job_id: str) -> str:
    """Return the last lines of a job's log."""
    page = client.call(Ops.read_logs(job_id, tail=_LINES))
    return "\n".join(each.get("text") or "" for each in page["items"])


def _comes_with_packages(program: str, spec: dict[str, Any]) -> bool:
    """Return whether Python or a package would bring a program that couldn't be started."""
    is_python = re.fullmatch(r"python[\d.]*|pip3?|uv", program) is not None
    has_project = "dependencies" in spec.get("backend", {})
    return is_python or (has_project and not {"/", " "} & {*program}) or _is_in_environment(program)


def _is_in_environment(program: str) -> bool:
    """Return whether this machine has a program from a Python package, such as torchrun."""
    found = shutil.which(program, path=os.pathsep.join(_PLACES))
    with suppress(OSError), Path(found or "").open("rb") as file:
        return bool(re.match(rb"#!.*python", file.readline(256)))
    return False
