"""Check whether this node can isolate jobs."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from typing import Final, NamedTuple

from actors.backends.bubblewrap import NAME, NEW_NAMESPACES, find_tool
from actors.core.supervisor.isolation import ISOLATED_JOBS
from actors.runners.job_supervisor.commands.probe import PROBE_S, failure_of_own_python
from jobd.api.views.diagnosis_views import Finding
from jobd.node.config import Config
from jobd.node.doctor.apparmor import namespace_remedy
from jobd.node.doctor.subject import Subject, ok, problem, warning

_CHECK: Final = "isolation"


class Obstacle(NamedTuple):
    """Why this machine can't isolate jobs."""

    cause: str
    remedy: str


def isolation_obstacle(config: Config) -> Obstacle | None:
    """Return why a node with this configuration can't isolate jobs on this machine."""
    if not config.auth.enabled:
        return Obstacle("without authentication, any job may use the API", "Set auth.enabled.")
    return obstacle()


def isolation(subject: Subject) -> Iterator[Finding]:
    """Isolate a program."""
    is_forced, found = subject.config.execution.isolate, isolation_obstacle(subject.config)
    if not found and subject.running and ISOLATED_JOBS not in subject.running.node.executors:
        found = Obstacle("isolation didn't work when the node started", "Restart the node.")
    if not found:
        which = "all commands and Python jobs" if is_forced else "the jobs that ask for it"
        yield ok(_CHECK, f"bubblewrap isolates {which}")
    elif is_forced:
        effect = "execution.isolate is set, so this node takes no commands or Python jobs"
        yield problem(_CHECK, f"{found.cause}; {effect}", found.remedy)
    else:
        yield warning(_CHECK, f"{found.cause}, so this node takes no isolated jobs", found.remedy)


def obstacle() -> Obstacle | None:
    """Start this Python like an isolated job, and return why that has failed."""
    if not (failure := failure_of_own_python()):
        return None
    return obstacle_to_namespaces() or Obstacle(
        f"the node's Python can't start in isolation ({failure[:200]})",
        "Run the node with another Python, such as the system's, and report this as a bug.",
    )


def obstacle_to_namespaces() -> Obstacle | None:
    """Return why bubblewrap fails even if it hides no files."""
    for name, package in ((NAME, "bubblewrap"), ("setsid", "util-linux")):
        if find_tool(name) is None:
            remedy = f"Install the system's package {package}, and restart the node."
            return Obstacle(f"{package} is not installed", remedy)
    mounts = ("--ro-bind", "/", "/", "--proc", "/proc", "--dev", "/dev")
    command = [str(find_tool(NAME)), *NEW_NAMESPACES, "--unshare-ipc", *mounts]
    try:
        tried = subprocess.run(  # noqa: S603 - programs of the system
            [*command, str(find_tool("setsid")), "--version"],
            env={},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=PROBE_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return Obstacle(f"bubblewrap can't be run: {error}", "Install its package again.")
    if not tried.returncode:
        return None
    said = tried.stderr.strip().rpartition("\n")[2].removeprefix(f"{NAME}: ")
    return Obstacle(f"bubblewrap fails ({said[:200]})", _remedy())


def _remedy() -> str:
    return namespace_remedy() or (
        "Let the node's user create user namespaces, which the settings user.max_user_namespaces "
        "and kernel.unprivileged_userns_clone can forbid. A node in a container usually can't."
    )
