"""Remedies for keys that are right in another kind of spec or in another tool."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.core.spec.form import COMMON
from actors.core.spec.schedule import SCHEDULE


def _hints(keys: Iterable[str], remedy: str) -> dict[str, str]:
    return {key: f'unknown key "{key}"; {remedy}' for key in keys}


_ENV_FILES: Final = ("env-file", "envFile", "envFrom", "dotenv")
_STEP_KEYS: Final = ("needs", "depends", "if", "map", "input_from", "continue_on_failure")
_STEPS: Final = "`jobs: {extract: {shell: date}}`"

JOB_HINTS: Final = {
    **_hints(["schedule"], 'to schedule a job, write `trigger: {cron: "0 2 * * *"}`'),
    **_hints([*SCHEDULE, "at", "event", "webhook", "stream", "serve"], "put it under `trigger`"),
    **_hints(_ENV_FILES, "use `env_file` or `environment`"),
    **_hints(["secrets"], "write `environment: {VARIABLE: {secret: NAME}}`"),
    **_hints(["working_dir", "working-directory", "workingDir", "workdir"], "use `cwd`"),
    **_hints(["run", "script"], "a job of type command takes its script in `shell`"),
    **_hints(["cpu", "memory", "gpu"], "put it under `resources`"),
    **_hints(["node", "pool"], "put it under `placement`"),
    **_hints(["depends_on", "dependsOn"], "the steps of a pipeline use `needs`"),
    **_hints(_STEP_KEYS, "only the steps of a pipeline have it"),
    **_hints(["steps", "stages"], f"a pipeline has its steps in `jobs`, as in {_STEPS}"),
    "services": (
        "this is a Docker Compose file; put one service's keys into a spec with `type: container`, "
        "or use `jobctl run --send . -- docker compose -p PROJECT run --rm SERVICE`"
    ),
}
PIPELINE_HINTS: Final = {
    **_hints([*COMMON.keys() - {"input"}, "cwd"], "set it on each step, or in `defaults`"),
    **_hints(SCHEDULE, "put it under `schedule`"),
    **_hints(["env", *_ENV_FILES], "use `environment` or `env_file` in `defaults`"),
    **_hints(["steps", "tasks", "stages"], "list the steps by name under `jobs`"),
    **_hints(["on"], "use `schedule` or `trigger`"),
}
