"""Warn during `apply` about jobs that no current node or pool can run."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.specs.documents import Document, values_of, warn_about
from jobd.client.endpoints import Ops

_ASKS: Final = ("type", "resources", "placement")  # what a node may lack
_RUNS: Final = {
    "command": "cmd",
    "container": "image",
    "js": "code",
    "python": "code",
}  # which of it doesn't matter


def note_unplaceable(client: Client, document: Document) -> None:
    """Print which jobs of a document no node can run, whatever ends there."""
    for about, asked in _jobs(values_of(document)):
        with suppress(JobdError):  # it may be applied by who may not read
            plan = client.call(Ops.plan_job(body=asked))
            for reason in plan["reasons"]:
                if reason["code"] in ("pool_unknown", "pool_unfit"):
                    _warn(document, f"{about} will wait: {reason['message']}")
            nodes = plan["nodes"]
            lacks = [[r["message"] for r in node["reasons"] if r["permanent"]] for node in nodes]
            if lacks and all(lacks):
                why = "; ".join(dict.fromkeys(message for each in lacks for message in each))
                _warn(document, f"no node can run {about} now: {why}")


def _warn(document: Document, text: str) -> None:
    remedy = "add a node or a pool that fits, or change the job's resources or placement"
    warn_about(document, Notice("no_fitting_node", text, remedy))


def _jobs(values: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield what the jobs of a spec ask of a node; steps that ask the same once."""
    name = values["name"]
    steps = {**(values.get("jobs") or {}), **(values.get("finally") or {})}
    jobs = {f"{name}/{key}": step for key, step in steps.items()} if steps else {name: values}
    seen = set()
    for about, job in jobs.items():
        if "no_fitting_node" in (job.get("ignore") or ()):
            continue
        asked = {key: job[key] for key in _ASKS if job.get(key) and "${" not in str(job[key])}
        if asked.get("type") in _RUNS and (text := json.dumps(asked)) not in seen:
            seen.add(text)
            yield about, {"name": "job", _RUNS[asked["type"]]: "x", **asked}
