"""Generate the import reference from the tables that drive the importers."""

from __future__ import annotations

from collections.abc import Iterator

from jobd.cli.importers import (
    cloud_run,
    container,
    crontab,
    github_actions,
    github_checkout,
    github_matrix,
    github_steps,
    github_uses,
    k8s_cronjob,
    nomad,
    systemd,
)
from jobd.cli.importers.keys import Keys

HEAD = """# Imported settings

These tables show how `jobctl import` converts each setting of another scheduler. To learn how to
use the command, see [Import from other schedulers](../guides/import.md).

If a job uses a setting marked *noted*, it is imported without that setting, and the report says
so. If it uses a setting marked *left out*, you get at most a draft, and `jobctl` exits with 78. The
container of a Cloud Run job has the same keys as a Kubernetes container.

In a GitHub workflow, an expression such as `${{ matrix.os }}` can refer to a value in `matrix`,
`inputs`, `secrets`, `env`, `steps` or `needs`, optionally with a default, as in `|| 'text'`.
Anything that uses another operator or a function is left out. Scripts receive these values as data,
so a value is never executed as code. Details of a GitHub event, such as `github.ref`, become inputs
of the run.
"""
SECTIONS: dict[str, dict[str, Keys]] = {
    "crontab": {"setting": crontab.SETTINGS, "part of a line": crontab.LINE},
    "systemd": {"setting": systemd.SETTINGS},
    "k8s-cronjob": {
        "`metadata` key": k8s_cronjob.METADATA,
        "CronJob key": k8s_cronjob.CRONJOB,
        "Job key": k8s_cronjob.JOB,
        "pod key": k8s_cronjob.POD,
        "container key": container.CONTAINER,
        "resource limit": container.RESOURCES,
        "`securityContext` key": container.SECURITY,
    },
    "cloud-run": {
        "execution key": cloud_run.EXECUTION,
        "task key": cloud_run.TASK,
        "annotation": cloud_run.ANNOTATIONS,
    },
    "nomad": {
        "job key": nomad.JOB,
        "`Periodic` key": nomad.PERIODIC,
        "group key": nomad.GROUP,
        "task key": nomad.TASK,
        "`Resources` key": nomad.RESOURCES,
        "docker driver setting": nomad.DOCKER,
        "exec, exec2 or raw_exec driver setting": nomad.EXEC,
    },
    "github-actions": {
        "workflow key": github_actions.WORKFLOW,
        "`on` key": github_actions.EVENTS,
        "job key": github_actions.JOB,
        "`strategy` key": github_matrix.STRATEGY,
        "`container` key": github_actions.CONTAINER,
        "step key": github_steps.STEP,
        "`actions/checkout` input": github_checkout.CHECKOUT,
        "action": github_uses.ACTIONS,
    },
}


def import_page() -> str:
    """Return docs/reference/import.md."""
    page = HEAD
    for name, tables in SECTIONS.items():
        page += f"\n## {name}\n"
        for title, keys in tables.items():
            page += f"\n| {title} | in JobD |\n|---|---|\n" + "".join(_rows(keys))
    return page


def _rows(keys: Keys) -> Iterator[str]:
    """Yield the rows of a table; keys with the same answer share one."""
    rows: dict[str, list[str]] = {}
    for name, key in keys.items():
        word = {"same": "", "noted": "*noted*: ", "refused": "*left out*: "}[key.answer]
        rows.setdefault(f"{word}{key.says}", []).append(f"`{name}`")
    yield from (f"| {', '.join(names)} | {says} |\n" for says, names in rows.items())
