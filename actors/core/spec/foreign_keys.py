"""Remedies for keys that are right in another kind of spec or in another tool."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.core.spec.form import COMMON
from actors.core.spec.schedule import SCHEDULE
from actors.core.spec.trigger import TRIGGER_HINTS


def _hints(keys: Iterable[str], remedy: str) -> dict[str, str]:
    return {key: f'unknown key "{key}"; {remedy}' for key in keys}


def _instead(line: str, *keys: str) -> dict[str, str]:
    """Show the whole right form, because another tool's value rarely fits under JobD's key."""
    return _hints(keys, f"write `{line}`")


_ENV_FILES: Final = ("env-file", "envFile", "envFrom", "dotenv")
_STEP_KEYS: Final = ("needs", "depends", "if", "map", "input_from", "continue_on_failure")
_STEPS: Final = "`jobs: {extract: {shell: date}}`"

# The errors for these keys say how to give a job its program.
PROGRAM_HINTS: Final = {
    **_instead("shell: python train.py", "run", "script"),
    **_hints(["steps", "stages"], f"a pipeline has its steps in `jobs`, as in {_STEPS}"),
    **_hints(["runs-on"], "`jobctl import github-actions FILE` converts a workflow"),
    **_hints(["apiVersion"], "`jobctl import k8s-cronjob FILE` converts a CronJob"),
    "services": (
        "this is a Docker Compose file; put one service's keys into a spec with `type: container`, "
        "or use `jobctl run --send . -- docker compose -p PROJECT run --rm SERVICE`"
    ),
}
JOB_HINTS: Final = {
    **PROGRAM_HINTS,
    **TRIGGER_HINTS,
    **_hints([*SCHEDULE, "at", "event", "webhook", "stream", "serve"], "put it under `trigger`"),
    **_hints(["on"], 'write `trigger: {cron: "0 2 * * *"}` or `trigger: {event: "order:paid"}`'),
    **_hints(_ENV_FILES, "use `env_file` or `environment`"),
    **_hints(["secrets"], "write `environment: {VARIABLE: {secret: NAME}}`"),
    **_hints(["working_dir", "working-directory", "workingDir", "workdir"], "use `cwd`"),
    **_instead("environment: {MODE: fast}", "variables"),
    **_instead("resources: {cpu: 2, memory: 4GiB}", "cpu", "cpus", "memory", "mem_limit"),
    **_instead("resources: {gpu: 1}", "gpu", "gpus"),
    **_instead("retry: 3", "backoffLimit", "restartPolicy"),
    **_instead("timeout: 5m", "timeout-minutes", "activeDeadlineSeconds"),
    **_instead("labels: {team: ops}", "tags"),
    **_instead("artifacts: [model.pt]", "outputs"),
    **_instead("placement: {labels: {zone: eu}}", "nodeSelector"),
    **_hints(["node", "pool"], "put it under `placement`"),
    **_hints(["depends_on", "dependsOn"], "the steps of a pipeline use `needs: [extract]`"),
    **_hints(_STEP_KEYS, "only the steps of a pipeline have it"),
}
PIPELINE_HINTS: Final = {
    **_hints([*COMMON.keys() - {"input"}, "cwd"], "set it on each step, or in `defaults`"),
    **_hints(SCHEDULE, "put it under `schedule`"),
    **_hints(["env", *_ENV_FILES], "use `environment` or `env_file` in `defaults`"),
    **_hints(["steps", "tasks", "stages"], "list the steps by name under `jobs`"),
    **_hints(["on"], "use `schedule` or `trigger`"),
}
