"""The table of jobctl's commands. Each is imported on demand, since a call needs only one."""

from __future__ import annotations

from collections import UserDict
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from copy import copy
from importlib import import_module
from typing import Any, Final

import click

from jobd.cli.long_help import LongHelp
from jobd.system.loading import permanent_imports

# The sections of `jobctl --help`, with each command's entry point and summary.
_SECTIONS: Final = {
    "Run jobs": {
        "run": ("jobd.cli.jobs.job_create:run", "Run a command as a job and stream its output."),
        "ps": ("jobd.cli.jobs.job:list_", "List jobs, newest first. Short for `job list`."),
        "queue": ("jobd.cli.jobs.queue:queue", "List running and waiting jobs in starting order."),
        "get": ("jobd.cli.verbs.verbs:get", "Show a job, a run or a definition."),
        "logs": ("jobd.cli.verbs.verbs:logs", "Print the logs of a job, a run or a node."),
        "wait": ("jobd.cli.verbs.verbs:wait", "Wait for jobs or runs to finish."),
        "retry": ("jobd.cli.verbs.verbs:retry", "Repeat a finished job or run."),
        "cancel": ("jobd.cli.verbs.verbs:cancel", "Cancel jobs or runs."),
        "exec": (
            "jobd.cli.jobs.job_exec:exec_",
            "Run a command in a running job. Short for `job exec`.",
        ),
        "job": ("jobd.cli.jobs.job:job", "Create, inspect and cancel jobs."),
        "gpu": (
            "jobd.cli.cluster.gpu:gpu",
            "List GPUs, pause them, and check whether a job would fit.",
        ),
        "top": (
            "jobd.cli.cluster.top:top",
            "Show a live view of nodes, slots, the queue and jobs.",
        ),
        "ui": ("jobd.cli.ui:ui", "Open the admin UI in your browser."),
    },
    "Automate": {
        "apply": ("jobd.cli.apply.apply:apply", "Create or update resources from spec files."),
        "definitions": (
            "jobd.cli.verbs.definition_screens:definitions",
            "List saved jobs, schedules and pipelines.",
        ),
        "start": (
            "jobd.cli.triggers.trigger:start",
            "Start a saved job, a schedule or a pipeline now.",
        ),
        "pause": ("jobd.cli.verbs.pausing:pause", "Stop definitions from starting new work."),
        "resume": ("jobd.cli.verbs.pausing:resume", "Resume paused definitions."),
        "delete": ("jobd.cli.verbs.deleting:delete", "Delete saved jobs, schedules or pipelines."),
        "validate": (
            "jobd.cli.apply.apply:validate",
            "Check spec files without contacting a node.",
        ),
        "explain": (
            "jobd.cli.explain:explain",
            "Describe the keys of a spec without contacting a node.",
        ),
        "plan": ("jobd.cli.apply.apply:plan", "Preview how jobs and pipelines would run."),
        "diff": (
            "jobd.cli.apply.apply:diff",
            "Compare spec files with the jobs and pipelines in the cluster.",
        ),
        "schedule": ("jobd.cli.triggers.schedule:schedule", "Manage schedules."),
        "pipeline": ("jobd.cli.pipelines.pipeline:pipeline", "Define and run pipelines."),
        "runs": (
            "jobd.cli.pipelines.run:runs",
            "Inspect, cancel, approve and rerun pipeline runs.",
        ),
        "trigger": (
            "jobd.cli.triggers.trigger:trigger",
            "Manage triggers for events and webhooks.",
        ),
        "app": (
            "jobd.cli.jobs.app:app",
            "Deploy Python apps, whose functions you can then call by name.",
        ),
        "server": ("jobd.cli.triggers.server:server", "List the servers that start on demand."),
        "alert": (
            "jobd.cli.triggers.alert:alert",
            "Get a message when work breaks and when it recovers.",
        ),
        "hook": (
            "jobd.cli.triggers.hook:hook",
            "Manage hooks, which send webhooks or start jobs on events.",
        ),
        "event": ("jobd.cli.event:event", "Emit, list and follow events."),
        "broadcast": (
            "jobd.cli.broadcast:broadcast",
            "Run a job on every node and combine the outputs.",
        ),
        "import": (
            "jobd.cli.importers.import_:import_",
            "Convert another scheduler's configuration to JobD specs.",
        ),
        "why": ("jobd.cli.why:why", "Trace a job or a pipeline run back to its original cause."),
    },
    "Work with data": {
        "dataset": (
            "jobd.cli.jobs.dataset:dataset",
            "Keep large folders on a node, for jobs to share.",
        ),
        "stream": (
            "jobd.cli.streams.stream:stream",
            "Manage topics, and produce and consume their records.",
        ),
        "kv": ("jobd.cli.kv:kv", "Read and write the key-value store."),
        "secret": ("jobd.cli.access.secret:secret", "Manage the secrets that jobs use."),
        "module": (
            "jobd.cli.jobs.module:module",
            "Manage stored JavaScript modules, which jobs can run by name.",
        ),
        "sql": ("jobd.cli.sql:sql", "Query the history of jobs, runs and events with SQL."),
    },
    "Manage the cluster": {
        "status": (
            "jobd.cli.cluster.node:status",
            "Show what needs attention, and the node's status.",
        ),
        "node": (
            "jobd.cli.cluster.node:node",
            "List, troubleshoot, upgrade, configure and drain nodes.",
        ),
        "cluster": (
            "jobd.cli.cluster.cluster:cluster",
            "Show the cluster's status and manage its members.",
        ),
        "pool": (
            "jobd.cli.cluster.pool:pool",
            "Show the Ray and Kubernetes clusters in which jobs can run.",
        ),
        "backup": ("jobd.cli.cluster.backup:backup", "Create, verify and restore backups."),
    },
    "Manage access": {
        "login": (
            "jobd.cli.access.invite:login",
            "Log in to a cluster with an invite or single sign-on.",
        ),
        "invite": ("jobd.cli.access.invite:invite", "Invite a person or a node to the cluster."),
        "context": ("jobd.cli.access.context:context", "Manage saved cluster connections."),
        "token": ("jobd.cli.access.token:token", "Create, list and revoke API tokens."),
        "sso": ("jobd.cli.access.sso:sso", "Manage single sign-on with OpenID Connect."),
        "audit": ("jobd.cli.access.audit:audit", "Show the audit trail, newest record first."),
    },
    "Other commands": {
        "api": ("jobd.cli.api:api", "Send a request to the HTTP API and print the response body."),
        "mcp": ("jobd.cli.mcp.command:mcp", "Let an AI assistant use the cluster through MCP."),
        "actor": ("jobd.cli.cluster.actor:actor", "Inspect the actors inside a node."),
        "store": (
            "jobd.cli.cluster.store:store",
            "Migrate, export or import the state of a stopped node.",
        ),
        "dev": (
            "jobd.cli.cluster.dev:dev",
            "Simulate failures in a cluster started with `jobd dev`.",
        ),
        "completion": (
            "jobd.cli.completion:completion",
            "Print a shell completion script for jobctl.",
        ),
        "help": ("jobd.cli.help:help_", "Show the help of jobctl or of a command."),
        "version": ("jobd.cli.version:version", "Show the version of jobctl."),
    },
}
ENTRY_POINTS: Final = {
    name: place for section in _SECTIONS.values() for name, (place, _) in section.items()
}
# Other names for a group's commands. Every `list` is also called `ls`.
_ALIASES: Final = {
    "cluster": {"add": "promote"},
    "job": {"get": "describe", "output-files": "artifacts", "why": "explain"},
    "pipeline": {"trigger": "run"},
    "runs": {"rerun": "retry"},
    "schedule": {"fire": "run"},
}


class Jobctl(LongHelp, click.Group):
    """The top-level command, whose help is grouped by task."""

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the commands without importing them."""
        width = max(map(len, ENTRY_POINTS))
        for title, section in _SECTIONS.items():
            with formatter.section(title):
                formatter.write_dl(
                    [(name.ljust(width), summary) for name, (_, summary) in section.items()]
                )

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
