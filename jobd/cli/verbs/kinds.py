"""The table of kinds and verbs. Each function in it is imported on demand."""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module
from typing import Any, Final

WORK: Final = ("job", "run", "broadcast")
# For every verb but `get`, a definition stands for a job or a run that it has started.
DEFINITIONS: Final = ("pipeline", "schedule", "trigger", "hook")
VERBS: Final = ("get", "logs", "wait", "retry", "cancel")
KINDS: Final = {
    "job": {
        "get": "jobs.job:show",
        "logs": "jobs.job_details:logs",
        "wait": "jobs.job:wait",
        "retry": "jobs.job_retry:retry",
        "cancel": "jobs.job:cancel",
    },
    "run": {
        "get": "pipelines.run:show",
        "logs": "pipelines.run_logs:logs",
        "wait": "pipelines.run:wait",
        "retry": "pipelines.rerun:rerun",
        "cancel": "pipelines.run:cancel",
    },
    "broadcast": {
        "get": "broadcast:show",
        "logs": "broadcast:logs",
        "wait": "broadcast:wait",
        "cancel": "broadcast:cancel",
    },
    "pipeline": {"get": "pipelines.pipeline:show"},
    "schedule": {"get": "triggers.schedule:show"},
    "trigger": {"get": "triggers.trigger:show"},
    "hook": {"get": "triggers.hook:show"},
    "alert": {"get": "triggers.alert:show"},
    "node": {"get": "cluster.node:show", "logs": "cluster.node:logs"},
    "pool": {"get": "cluster.pool:show"},
    "stream": {"get": "streams.stream:show"},
}


def verbs_of(kind: str) -> tuple[str, ...]:
    """Return the verbs that take a kind."""
    return VERBS if kind in DEFINITIONS else tuple(KINDS[kind])


def doer(verb: str, kind: str) -> Callable[..., Any]:
    """Return the function that performs a verb. Its docstring is the help of `jobctl KIND VERB`."""
    module, _, name = KINDS[kind][verb].partition(":")
    found: Callable[..., Any] = getattr(import_module(f"jobd.cli.{module}"), name)
    return found
