"""Decide which jobs a node isolates, which jobs it then offers to run, and what they are told."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.supervisor.container_rules import IMAGE_BUILDS
from actors.core.supervisor.launch import Isolation, Launch
from actors.core.supervisor.machine_variables import CACHE_FOLDERS
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import Conflict
from actors.model.spec import PROCESS_TYPES, JobSpec
from actors.model.volume import CONFINED, ISOLATED

# In the data directory, by scope.
ISOLATED_HOMES: Final = {ISOLATED: "isolated/home", CONFINED: "isolated/confined"}
ISOLATED_JOBS: Final = "isolated"  # among a node's executors, if it can isolate jobs
GET_HOST: Final = "ask an admin to run `jobctl token update NAME --host` for your token"
WITHOUT_USER: Final = "an isolated job runs as the node's user, so it can't have a `user`"
# These name folders that an isolated job can't write to. Without them, programs use its home.
_FOLDERS: Final = frozenset(
    (*CACHE_FOLDERS, "TMPDIR", "UV_CACHE_DIR", "UV_PYTHON_INSTALL_DIR", "XDG_CACHE_HOME")
)
_NO_PROCESSES: Final = "none"
_NOTE: Final = "the job was isolated"


class IsolationRules(NamedTuple):
    """A node's settings. With `is_forced`, it isolates all commands and Python jobs."""

    paths: Isolation = Isolation(data="")
    is_forced: bool = False


def isolation_scope(spec: JobSpec, *, is_forced: bool = False) -> str:
    """Name the isolated jobs with which a process shares its home and packages, or return "".

    Confined jobs stay among themselves, so that they can't change the code that `host` runs.
    """
    if spec.placement.pool is not None or not (spec.is_isolated or is_forced):
        return ""
    return CONFINED if spec.confined else ISOLATED


def isolated(launch: Launch, rules: IsolationRules, scope: str) -> Launch:
    """Return a launch with isolation. Raises Conflict."""
    if launch.user is not None:
        raise Conflict(f"this node isolates all jobs (execution.isolate), and {WITHOUT_USER}")
    return replace(launch, isolation=replace(rules.paths, scope=scope))


def has_artifacts_in_cwd(spec: JobSpec) -> bool:
    """Return whether the node would read for an isolated job at a path that the job may control."""
    return bool(spec.is_isolated and spec.cwd and spec.artifacts and spec.artifacts.paths)


def home_of(isolation: Isolation) -> str:
    """Return the home directory of an isolated job."""
    return f"{isolation.data}/{ISOLATED_HOMES[isolation.scope]}"


def isolated_variables(inherited: Mapping[str, str], isolation: Isolation) -> dict[str, str]:
    """Return the variables that an isolated job inherits from its node."""
    kept = {name: value for name, value in inherited.items() if name not in _FOLDERS}
    return kept | {"HOME": home_of(isolation)}


def with_isolation_note(exit_: ExitRecord) -> ExitRecord:
    """Say in the detail of a failure that the job was isolated, which may be the cause."""
    if exit_.reason == "killed" or (exit_.reason, exit_.code) == ("exit", 0):
        return exit_
    said = exit_.detail or ("" if exit_.reason == "exit" else exit_.reason)
    return replace(exit_, detail=f"{said}; {_NOTE}" if said else _NOTE)


def first_executors(*, can_isolate: bool, is_forced: bool) -> frozenset[str]:
    """Return the executors of a node's total capacity, which only `offered` may pass on."""
    if can_isolate:
        return frozenset(("command", ISOLATED_JOBS))
    return frozenset((_NO_PROCESSES if is_forced else "command",))


def offered(reached: Iterable[str], first: Collection[str]) -> frozenset[str]:
    """Return a node's executors. If it must isolate jobs and can't, it runs none of them."""
    executors = frozenset(reached) - {IMAGE_BUILDS}
    if IMAGE_BUILDS in first and "container" in executors:
        executors |= {IMAGE_BUILDS}
    if _NO_PROCESSES in first:
        return executors - PROCESS_TYPES - {_NO_PROCESSES}
    return executors | {ISOLATED_JOBS} if ISOLATED_JOBS in first else executors
