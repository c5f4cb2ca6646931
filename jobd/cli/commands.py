"""The table of jobctl's commands. Each is imported on demand, since a call needs only one."""

from __future__ import annotations

from collections import UserDict
from collections.abc import Iterator
from importlib import import_module
from typing import Any, Final

import click

ENTRY_POINTS: Final = {
    "actor": "jobd.cli.cluster.actor:actor",
    "api": "jobd.cli.api:api",
    "apply": "jobd.cli.apply.apply:apply",
    "audit": "jobd.cli.access.audit:audit",
    "backup": "jobd.cli.cluster.backup:backup",
    "broadcast": "jobd.cli.broadcast:broadcast",
    "cluster": "jobd.cli.cluster.cluster:cluster",
    "completion": "jobd.cli.completion:completion",
    "context": "jobd.cli.access.context:context",
    "dev": "jobd.cli.cluster.dev:dev",
    "diff": "jobd.cli.apply.apply:diff",
    "event": "jobd.cli.triggers.event:event",
    "gpu": "jobd.cli.cluster.gpu:gpu",
    "hook": "jobd.cli.triggers.hook:hook",
    "import": "jobd.cli.importers.import_:import_",
    "invite": "jobd.cli.access.invite:invite",
    "job": "jobd.cli.jobs.job:job",
    "kv": "jobd.cli.kv:kv",
    "login": "jobd.cli.access.invite:login",
    "module": "jobd.cli.jobs.module:module",
    "node": "jobd.cli.cluster.node:node",
    "pipeline": "jobd.cli.pipelines.pipeline:pipeline",
    "plan": "jobd.cli.apply.apply:plan",
    "pool": "jobd.cli.cluster.pool:pool",
    "run": "jobd.cli.jobs.job_create:run",
    "runs": "jobd.cli.pipelines.run:runs",
    "schedule": "jobd.cli.triggers.schedule:schedule",
    "secret": "jobd.cli.access.secret:secret",
    "sql": "jobd.cli.sql:sql",
    "status": "jobd.cli.cluster.node:status",
    "store": "jobd.cli.cluster.store:store",
    "stream": "jobd.cli.streams.stream:stream",
    "token": "jobd.cli.access.token:token",
    "top": "jobd.cli.cluster.top:top",
    "trigger": "jobd.cli.triggers.trigger:trigger",
    "ui": "jobd.cli.ui:ui",
    "validate": "jobd.cli.apply.apply:validate",
    "why": "jobd.cli.why:why",
}


class Commands(UserDict[str, click.Command]):
    """What click takes for a dict of commands; their names are known without loading any."""

    def __missing__(self, name: str) -> click.Command:
        module, _, attribute = ENTRY_POINTS[name].partition(":")
        command: click.Command = getattr(import_module(module), attribute)
        _say_whole(command)
        self.data[name] = command
        return command

    def __contains__(self, name: Any) -> bool:
        return name in ENTRY_POINTS

    def __iter__(self) -> Iterator[str]:
        return iter(ENTRY_POINTS)

    def __len__(self) -> int:
        return len(ENTRY_POINTS)


def _say_whole(command: click.Command) -> None:
    """Have a list of commands show the first sentence of each: click cuts it at the line's end."""
    if not isinstance(command, click.Group):
        return
    for each in command.commands.values():
        text = " ".join((each.help or "").partition("\n\n")[0].split())
        first, dot, _ = text.partition(". ")
        each.short_help = each.short_help or first + dot.strip()
        _say_whole(each)
