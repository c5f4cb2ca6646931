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
        "get": "jobd.cli.jobs.job:show",
        "logs": "jobd.cli.jobs.job_details:logs",
        "wait": "jobd.cli.jobs.job:wait",
        "retry": "jobd.cli.jobs.job_retry:retry",
        "cancel": "jobd.cli.jobs.job:cancel",
    },
    "run": {
        "get": "jobd.cli.pipelines.run:show",
        "logs": "jobd.cli.pipelines.run_logs:logs",
        "wait": "jobd.cli.pipelines.run:wait",
        "retry": "jobd.cli.pipelines.rerun:rerun",
        "cancel": "jobd.cli.pipelines.run:cancel",
    },
    "broadcast": {
        "get": "jobd.cli.broadcast:show",
        "logs": "jobd.cli.broadcast:logs",
        "wait": "jobd.cli.broadcast:wait",
        "cancel": "jobd.cli.broadcast:cancel",
    },
    "backfill": {
        "get": "jobd.cli.triggers.backfill:show",
        "cancel": "jobd.cli.triggers.backfill:cancel",
    },
    "pipeline": {"get": "jobd.cli.pipelines.pipeline:show"},
    "schedule": {"get": "jobd.cli.triggers.schedule:show"},
    "trigger": {"get": "jobd.cli.triggers.trigger:show"},
    "hook": {"get": "jobd.cli.triggers.hook:show"},
    "app": {
        "get": "jobd.cli.jobs.app_view:show",
        "logs": "jobd.cli.jobs.app_view:logs",
        "retry": "jobd.cli.jobs.app_view:retry",
        "cancel": "jobd.cli.jobs.app_view:cancel",
    },
    "alert": {"get": "jobd.cli.triggers.alert:show"},
    "node": {"get": "jobd.cli.cluster.node:show", "logs": "jobd.cli.cluster.node:logs"},
    "pool": {"get": "jobd.cli.cluster.pool:show"},
    "stream": {"get": "jobd.cli.streams.stream:show"},
}


def verbs_of(kind: str) -> tuple[str, ...]:
    """Return the verbs that take a kind."""
    return VERBS if kind in DEFINITIONS else tuple(KINDS[kind])


def takes(verb: str, kind: str) -> bool:
    """Return whether a verb takes a kind. `why` finds its work like the verbs of the table."""
    return kind in ("job", "run", *DEFINITIONS) if verb == "why" else verb in verbs_of(kind)


def doer(verb: str, kind: str) -> Callable[..., Any]:
    """Return the function that performs a verb. Its docstring is the help of `jobctl KIND VERB`."""
    return load(KINDS[kind][verb])


def load(path: str) -> Callable[..., Any]:
    """Import MODULE:NAME from a kind's own commands, which depend on the verbs."""
    module, _, name = path.partition(":")
    found: Callable[..., Any] = getattr(import_module(module), name)
    return found
