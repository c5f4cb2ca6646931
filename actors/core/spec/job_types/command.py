"""The job type `command`: a program or a shell line that runs on the node."""

from __future__ import annotations

import shlex
from typing import Any, Final

import msgspec

from actors.core.spec.job_types.job_type import SUMMARY_CHARS, JobType, LaunchContext, Values
from actors.core.spec.job_types.packages import PACKAGES, take_packages
from actors.core.spec.job_types.process import CHECKPOINT, PROCESS, SHELL_LINE, USER
from actors.core.spec.job_types.volumes import VOLUMES, take_volumes
from actors.core.spec.job_types.workspace import WORKSPACE, take_workspace
from actors.core.spec.kinds import BOOLEAN, LINE, LINES, Field, list_of, record, text
from actors.core.spec.problems import Problems
from actors.core.spec.shebang import script_argv, shown_script
from actors.core.spec.strict_shell import in_strict_shell
from actors.core.supervisor.cuda import cuda_variables
from actors.core.supervisor.isolation import (
    WITHOUT_USER,
    IsolationRules,
    has_artifacts_in_cwd,
    isolated,
    isolation_scope,
)
from actors.core.supervisor.launch import Launch, Packages
from actors.errors import Conflict
from actors.limits import ARGV_BYTES, SPEC_BYTES
from actors.model.spec import USUAL_UMASK, Checkpoint, JobSpec
from actors.model.type_keys import CommandKeys

_DIRECTORY: Final = text(r"/.*", "an absolute path (a node can't resolve a relative one)")
_FORM: Final = {
    "cmd": Field("cmd", LINE, "the program"),
    "args": Field("args", list_of(LINES), "the program's arguments", "[]"),
    "shell": Field(
        "shell",
        SHELL_LINE,
        "a script for `bash -eo pipefail` or for its `#!` line, instead of cmd and args",
    ),
    **PACKAGES,
    "workspace": WORKSPACE,
    "umask": Field(
        "umask",
        text(r"0?[0-7]{3}", 'octal text such as "077"'),
        "an octal number, as text",
        '"022"',
    ),
    "checkpoint": Field(
        "checkpoint",
        record(CHECKPOINT, Checkpoint),
        "a directory, `$JOBD_CHECKPOINT`, that each attempt passes on to the next",
    ),
    "cwd": Field(
        "cwd", _DIRECTORY, "absolute path of the working directory", "a new one per attempt"
    ),
    "user": Field("user", text(USER, "a user's name"), "the user to run as"),
    "isolated": Field(
        "isolated",
        BOOLEAN,
        "hide the node's files, sockets and processes from the job, and limit its token",
        "false",
    ),
    "volumes": VOLUMES,
    **PROCESS,
}


def take_process_keys(values: Values, problems: Problems) -> None:
    """Convert and check the keys that Python jobs share with commands."""
    if "umask" in values:
        values |= {"umask": int(values["umask"], 8), "has_own_umask": True}
    elif "app_call" not in values:  # a call by name gets its function's
        values["umask"] = USUAL_UMASK
    if values.get("isolated") and values.get("user"):
        problems.add(("user",), WITHOUT_USER)
    take_volumes(values, problems)


def _normalize(written: Values, values: Values, problems: Problems) -> None:
    if written.get("shell") is not None and written.get("cmd") is not None:
        problems.add(("shell",), "cmd and shell can't be combined")
    if written.get("shell") is not None and written.get("args") is not None:
        problems.add(
            ("args",), "args can only be used with cmd; put the arguments in the shell command"
        )
    shell, cmd, args = (values.pop(key, None) for key in ("shell", "cmd", "args"))
    if shell is not None:
        values["argv"] = script_argv(shell)
    elif cmd is not None:
        values["argv"] = (cmd, *(args or ()))
    take_process_keys(values, problems)
    take_workspace(written, values, problems)
    if not PACKAGES.keys().isdisjoint(values.keys() | values["backend"].keys()):
        take_packages(written, values, problems)
        values["backend"] = {"dependencies": []} | values["backend"]  # it has an environment
    if problems.clean("cmd", "args", "shell"):
        size = sum([len(item.encode()) + 1 for item in values.get("argv", ())])
        if size > ARGV_BYTES:
            path = ("args",) if shell is None else ("shell",)
            problems.add(
                path,
                f"the arguments total {size} bytes; "
                f"a whole spec can have {SPEC_BYTES} (SPEC_BYTES)",
            )


def _summary(spec: JobSpec, keys: CommandKeys) -> str:
    return shown_script(spec.argv) or shlex.join(spec.argv[:SUMMARY_CHARS])


def _launch(launch: Launch, context: LaunchContext[CommandKeys, IsolationRules]) -> Launch:
    launch = msgspec.structs.replace(launch, argv=in_strict_shell(launch.argv, launch.kill_signal))
    if (keys := context.keys).dependencies is not None:
        launch = msgspec.structs.replace(launch, packages=Packages(keys.dependencies, keys.python))
    return launch_process(launch, context)


def launch_process(launch: Launch, context: LaunchContext[Any, IsolationRules]) -> Launch:
    """Isolate the process, and have CUDA show it only its own GPUs, numbered as by `nvidia-smi`."""
    if has_artifacts_in_cwd(context.spec):
        raise Conflict("an isolated job can't write artifacts in its `cwd`; leave out cwd")
    if scope := isolation_scope(context.spec, is_forced=context.rules.is_forced):
        launch = isolated(launch, context.rules, scope)
    if not launch.gpus:
        return launch
    return msgspec.structs.replace(launch, environment=launch.environment | cuda_variables(launch))


COMMAND: Final = JobType(
    name="command",
    form=_FORM,
    needs=("cmd", "shell"),
    keys=CommandKeys,
    normalize=_normalize,
    summary=_summary,
    files="directory",
    listens=True,
    has_shells=True,
    frees_room_early=True,
    rules=IsolationRules(),
    launch=_launch,
    directory="",
)
