"""The table of jobctl's commands. Each is imported on demand, since a call needs only one."""

from __future__ import annotations

from collections import UserDict
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from copy import copy
from importlib import import_module
from typing import Any, Final

import click

from jobd.cli.destructive import refuse_empty_values
from jobd.cli.local_paths import complete_paths
from jobd.system.loading import permanent_imports

# Each command's entry point, under its topic in `jobctl --help`.
_TOPICS: Final = {
    "Jobs": {
        "run": "jobd.cli.jobs.job_create:run",
        "ps": "jobd.cli.jobs.job_list:list_",
        "queue": "jobd.cli.jobs.queue:queue",
        "get": "jobd.cli.verbs.verbs:get",
        "logs": "jobd.cli.verbs.verbs:logs",
        "wait": "jobd.cli.verbs.verbs:wait",
        "retry": "jobd.cli.verbs.verbs:retry",
        "cancel": "jobd.cli.verbs.verbs:cancel",
        "exec": "jobd.cli.jobs.job_exec:exec_",
        "job": "jobd.cli.jobs.job:job",
        "gpu": "jobd.cli.cluster.gpu:gpu",
        "top": "jobd.cli.cluster.top:top",
        "ui": "jobd.cli.ui:ui",
    },
    "Automation": {
        "apply": "jobd.cli.apply.apply:apply",
        "definitions": "jobd.cli.verbs.definition_screens:definitions",
        "start": "jobd.cli.triggers.trigger:start",
        "pause": "jobd.cli.verbs.pausing:pause",
        "resume": "jobd.cli.verbs.pausing:resume",
        "delete": "jobd.cli.verbs.deleting:delete",
        "validate": "jobd.cli.apply.validate:validate",
        "explain": "jobd.cli.explain:explain",
        "plan": "jobd.cli.apply.previews:plan",
        "diff": "jobd.cli.apply.previews:diff",
        "new-defaults": "jobd.cli.verbs.new_defaults:new_defaults",
        "schedule": "jobd.cli.triggers.schedule:schedule",
        "pipeline": "jobd.cli.pipelines.pipeline:pipeline",
        "runs": "jobd.cli.pipelines.run:runs",
        "trigger": "jobd.cli.triggers.trigger:trigger",
        "app": "jobd.cli.jobs.app:app",
        "server": "jobd.cli.triggers.server:server",
        "alert": "jobd.cli.triggers.alert:alert",
        "hook": "jobd.cli.triggers.hook:hook",
        "event": "jobd.cli.event:event",
        "broadcast": "jobd.cli.broadcast:broadcast",
        "import": "jobd.cli.importers.import_:import_",
        "why": "jobd.cli.why:why",
    },
    "Data": {
        "workspace": "jobd.cli.jobs.workspace:workspace",
        "dataset": "jobd.cli.jobs.dataset:dataset",
        "stream": "jobd.cli.streams.stream:stream",
        "kv": "jobd.cli.kv:kv",
        "secret": "jobd.cli.access.secret:secret",
        "module": "jobd.cli.jobs.module:module",
        "sql": "jobd.cli.sql:sql",
    },
    "Cluster": {
        "status": "jobd.cli.cluster.node:status",
        "node": "jobd.cli.cluster.node:node",
        "cluster": "jobd.cli.cluster.cluster:cluster",
        "pool": "jobd.cli.cluster.pool:pool",
        "backup": "jobd.cli.cluster.backup:backup",
    },
    "Access": {
        "login": "jobd.cli.access.invite:login",
        "invite": "jobd.cli.access.invite:invite",
        "context": "jobd.cli.access.context:context",
        "token": "jobd.cli.access.token:token",
        "sso": "jobd.cli.access.sso:sso",
        "audit": "jobd.cli.access.audit:audit",
    },
    "Other": {
        "api": "jobd.cli.api:api",
        "mcp": "jobd.cli.mcp.command:mcp",
        "actor": "jobd.cli.cluster.actor:actor",
        "store": "jobd.cli.cluster.store:store",
        "dev": "jobd.cli.cluster.dev:dev",
        "completion": "jobd.cli.completion:completion",
        "help": "jobd.cli.help:help_",
        "version": "jobd.cli.version:version",
    },
}
ENTRY_POINTS: Final = {name: place for topic in _TOPICS.values() for name, place in topic.items()}
# The help describes these commands, and only names the others.
_EVERYDAY: Final = {
    "run": "Run a command as a job: jobctl run -- uname -a",
    "ps": "List jobs, newest first.",
    "get": "Show a job, a run or a definition.",
    "logs": "Print the logs of a job, a run or a node.",
    "cancel": "Cancel jobs or runs.",
    "retry": "Repeat a finished job or run.",
    "apply": "Save jobs and pipelines from files: jobctl apply -f etl.yaml",
    "definitions": "List saved jobs, schedules and pipelines.",
    "start": "Start a definition now.",
    "pause": "Stop definitions from starting new work.",
    "resume": "Resume paused definitions.",
    "delete": "Delete definitions.",
    "status": "Show what needs attention.",
    "ui": "Open the admin UI in your browser.",
    "login": "Connect to a cluster on other machines.",
}
# Other names for a group's commands. Every `list` is also called `ls`.
_ALIASES: Final = {"job": {"get": "describe"}, "runs": {"rerun": "retry"}}


class Jobctl(click.Group):
    """The top-level command, whose help fits on one screen."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the commands without importing them, and then the options."""
        with formatter.section("Everyday commands"):
            formatter.write_dl(list(_EVERYDAY.items()))
        others = []
        for topic, names in _TOPICS.items():
            others.append((f"{topic}:", ", ".join(name for name in names if name not in _EVERYDAY)))
        with formatter.section("More commands"):
            formatter.write_dl(others)
        click.Command.format_options(self, ctx, formatter)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Return the command that has this name or alias."""
        return super().get_command(ctx, "ps" if cmd_name == "ls" else cmd_name)


class Commands(UserDict[str, click.Command]):
    """What click takes for a dict of commands; their names are known without loading any."""

    is_whole_process = False  # if so, the garbage collector may skip whatever a command loads

    def __missing__(self, name: str) -> click.Command:
        module, _, attribute = ENTRY_POINTS[name].partition(":")
        with permanent_imports() if self.is_whole_process else nullcontext():
            command: click.Command = getattr(import_module(module), attribute)
        _say_whole(command)
        complete_paths(command)
        refuse_empty_values(command)
        _add_aliases(command)
        self.data[name] = command
        return command

    def __contains__(self, name: Any) -> bool:
        return name in ENTRY_POINTS

    def __iter__(self) -> Iterator[str]:
        return iter(ENTRY_POINTS)

    def __len__(self) -> int:
        return len(ENTRY_POINTS)


def descend(ctx: click.Context, words: Sequence[str]) -> tuple[click.Context, list[str]]:
    """Return the context of the command that the first words name, and the remaining words."""
    group = ctx.command
    if words and isinstance(group, click.Group) and (found := group.get_command(ctx, words[0])):
        return descend(click.Context(found, ctx, words[0]), words[1:])
    return ctx, list(words)


def _say_whole(command: click.Command) -> None:
    """Have a list of commands show the first sentence of each: click cuts it at the line's end."""
    if not isinstance(command, click.Group):
        return
    for each in command.commands.values():
        text = " ".join((each.help or "").partition("\n\n")[0].split())
        first, dot, _ = text.partition(". ")
        each.short_help = each.short_help or first + dot.strip()
        _say_whole(each)


def _add_aliases(group: click.Command) -> None:
    """Add each alias as a hidden command, and mention it in the help of the original."""
    if not isinstance(group, click.Group):
        return
    aliases = {"list": "ls"} | _ALIASES.get(group.name or "", {})
    for name, command in list(group.commands.items()):
        _add_aliases(command)
        if (alias := aliases.get(name)) and alias not in group.commands:
            hidden = copy(command)
            hidden.name, hidden.hidden = alias, True
            group.add_command(hidden)
            command.short_help = f"{command.short_help}  [alias: {alias}]"
