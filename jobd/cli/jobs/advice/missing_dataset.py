"""Explain the failure of a run that lacks a dataset which an earlier run of its workspace had."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final

from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice
from jobd.cli.jobs.advice.missing_packages import end_of_log
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson


_JOBS: Final = 5  # of the same name are examined


def missing_dataset_advice(client: Client, job: JobDetailJson, typed: TypedLine) -> Advice | None:
    """Return a line with `--dataset` if the end of a job's log names that dataset's folder."""
    if not (workspace := job["spec"].get("workspace")):
        return None
    own, log = dict(_datasets(job["spec"])), end_of_log(client, job["id"])
    for listed in client.call(Ops.list_jobs(name=job["name"], limit=_JOBS))["items"]:
        spec = client.call(Ops.get_job(listed["id"]))["spec"]
        for folder, name in _datasets(spec) if spec.get("workspace") == workspace else ():
            if folder not in own and re.search(rf"(?<![\w.-]){re.escape(folder)}(?![\w-])", log):
                cause = f"An earlier run had the dataset {name}, but each run must name it."
                flag = name if folder == name else f"{name}:{folder}"
                return Advice(f"{cause} Try:", typed.with_flags("--dataset", flag))
    return None


def _datasets(spec: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the folder and the name of each dataset."""
    for entry in spec.get("files", ()):
        if name := entry.get("dataset"):
            yield entry.get("target") or name, name
