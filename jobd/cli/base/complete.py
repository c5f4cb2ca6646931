"""Shell completion of arguments, with names and ids fetched from the node.

Completion never fails or prints messages, and offers nothing if the node takes over 300 ms. bash
inserts a suggestion unquoted, so a key such as `$(reboot)` would be executed. Values with shell
metacharacters are therefore never suggested.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import click

from jobd.cli.base.client import Client
from jobd.cli.base.job_text import display_name
from jobd.client.endpoints import Ops
from jobd.discovery.choice import Given, discover

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem


CAP_S: Final = 0.3
LIMIT: Final = 100

Proposal = tuple[str, str]  # what to type, and what it is


class Live(click.ParamType[str]):
    """Text for which the API knows proposals: `ask` yields them for what is typed so far.

    `kind` is what may stand before it, as in `job/NAME`: so `-o name` prints it.
    """

    def __init__(
        self, name: str, ask: Callable[[Client, str], Iterator[Proposal]], *, kind: str = ""
    ) -> None:
        self.name = name
        self.ask = ask
        self.kind = kind
        self._prefix = f"{kind}/" if kind else ""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Return the text without its kind: the node judges the rest."""
        return str(value).removeprefix(self._prefix)

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem[str]]:
        """Return what begins so, each once; nothing on any trouble."""
        from click.shell_completion import CompletionItem

        found: list[Proposal] = []
        given = ctx.find_root().params

        def ask() -> None:
            with suppress(Exception):
                place = Given(*(given.get(field) for field in Given._fields))
                client = Client(lambda: discover(place, os.environ), timeout_s=CAP_S)
                found.extend(self.ask(client, incomplete))

        # A limit for all of it: a socket's own would count from each byte again.
        asking = threading.Thread(target=ask, daemon=True)
        asking.start()
        asking.join(CAP_S)
        fitting = {
            value: text
            for value, text in tuple(found)
            if value.startswith(incomplete) and _is_plain(value)
        }
        return [CompletionItem(value, help=text) for value, text in fitting.items()]


def _is_plain(value: str) -> bool:
    """Return whether every shell takes this word as the text that it is."""
    return all(each.isalnum() or each in "@%+=:,./-_" for each in value)


def _actors(client: Client, typed: str) -> Iterator[Proposal]:
    for actor in client.call(Ops.list_actors(prefix=typed, limit=LIMIT))["items"]:
        yield actor["address"], actor["class"]


def _jobs(client: Client, typed: str) -> Iterator[Proposal]:
    """Names, the newest first; ids once something of one is typed."""
    items = client.call(Ops.list_jobs(q=typed, limit=LIMIT))["items"]
    for job in items:
        yield job["name"], f"{job['state']} {job['id']}"
    for job in items if typed else ():
        yield job["id"], f"{display_name(job)} {job['state']}"


def _pipelines(client: Client, typed: str) -> Iterator[Proposal]:
    for pipeline in client.call(Ops.list_pipelines(limit=LIMIT))["items"]:
        yield pipeline["name"], f"{pipeline['steps']} steps"


def _runs(client: Client, typed: str) -> Iterator[Proposal]:
    """Pipelines that have run, the newest first; ids once something of one is typed."""
    items = client.call(Ops.list_runs(limit=LIMIT))["items"]
    for run in items:
        yield run["pipeline"], f"{run['state']} {run['id']}"
    for run in items if typed else ():
        yield run["id"], f"{run['pipeline']} {run['state']}"


def _broadcasts(client: Client, typed: str) -> Iterator[Proposal]:
    for item in client.call(Ops.list_broadcasts(limit=LIMIT))["items"]:
        yield item["name"], f"{item['state']} {item['group_id']}"
        if typed:
            yield item["group_id"], f"{item['name']} {item['state']}"


def _tokens(client: Client, typed: str) -> Iterator[Proposal]:
    for token in client.call(Ops.list_tokens())["items"]:
        yield token["id"], token["name"]


def _nodes(client: Client, typed: str) -> Iterator[Proposal]:
    for node in client.call(Ops.list_nodes())["items"]:
        yield node["name"], f"{node['state']} {node['id']}"


def _schedules(client: Client, typed: str) -> Iterator[Proposal]:
    for item in client.call(Ops.list_schedules(prefix=typed, limit=LIMIT))["items"]:
        next_run = f", next {item['next_at']}" if item["next_at"] else ""
        yield item["name"], item["state"] + next_run


def _secrets(client: Client, typed: str) -> Iterator[Proposal]:
    for secret in client.call(Ops.list_secrets(limit=LIMIT))["items"]:
        yield secret["name"], f"of {secret['updated_at']}"


def _apps(client: Client, typed: str) -> Iterator[Proposal]:
    for app in client.call(Ops.list_apps(limit=LIMIT))["items"]:
        yield app["name"], f"version {app['version']}"


def _datasets(client: Client, typed: str) -> Iterator[Proposal]:
    for dataset in client.call(Ops.list_datasets(limit=LIMIT))["items"]:
        yield dataset["name"], ", ".join(dataset["nodes"])


def _pools(client: Client, typed: str) -> Iterator[Proposal]:
    for pool in client.call(Ops.list_pools())["items"]:
        yield pool["name"], pool["kind"] or ""


def _hooks(client: Client, typed: str) -> Iterator[Proposal]:
    for hook in client.call(Ops.list_hooks(limit=LIMIT))["items"]:
        yield hook["name"], hook["url"] or hook["starts"] or ""


def _alerts(client: Client, typed: str) -> Iterator[Proposal]:
    for hook in client.call(Ops.list_hooks(limit=LIMIT))["items"]:
        if hook["format"] == "alert":
            yield hook["name"], "alert"


def _triggers(client: Client, typed: str) -> Iterator[Proposal]:
    for trigger in client.call(Ops.list_triggers(limit=LIMIT))["items"]:
        yield trigger["name"], trigger["starts"] or trigger["emits"] or ""


def _definitions(client: Client, typed: str) -> Iterator[Proposal]:
    for definition in client.call(Ops.list_definitions(limit=LIMIT))["items"]:
        yield definition["name"], definition["started_by"]


def _topics(client: Client, typed: str) -> Iterator[Proposal]:
    for topic in client.call(Ops.list_topics(prefix=typed, limit=LIMIT))["items"]:
        yield topic["name"], f"{topic['records']} records"


def _values(client: Client, typed: str) -> Iterator[Proposal]:
    """Keys, once the namespace is typed."""
    namespace, slash, prefix = typed.partition("/")
    if slash:
        for item in client.call(Ops.list_values(namespace, prefix=prefix, limit=LIMIT))["items"]:
            yield f"{namespace}/{item['key']}", f"{item['size_bytes']} bytes"


def _targets(client: Client, typed: str) -> Iterator[Proposal]:
    """Jobs and definitions, or the names of a kind once `kind/` is typed."""
    kind, slash, name = typed.partition("/")
    if not slash:
        yield from _jobs(client, typed)
        yield from _definitions(client, typed)
    elif kind in BY_KIND:
        yield from ((f"{kind}/{each}", text) for each, text in BY_KIND[kind].ask(client, name))


ACTOR: Final = Live("address", _actors)
ALERT: Final = Live("alert", _alerts, kind="alert")
APP: Final = Live("app", _apps, kind="app")
DEFINITION: Final = Live("definition", _definitions)
HOOK: Final = Live("hook", _hooks, kind="hook")
JOB: Final = Live("job", _jobs, kind="job")
KV: Final = Live("value", _values)
NODE: Final = Live("node", _nodes, kind="node")
PIPELINE: Final = Live("pipeline", _pipelines, kind="pipeline")
POOL: Final = Live("pool", _pools, kind="pool")
RUN: Final = Live("run", _runs, kind="run")
BROADCAST: Final = Live("broadcast", _broadcasts, kind="broadcast")
SCHEDULE: Final = Live("schedule", _schedules, kind="schedule")
DATASET: Final = Live("dataset", _datasets, kind="dataset")
SECRET: Final = Live("secret", _secrets, kind="secret")
TOKEN: Final = Live("token", _tokens, kind="token")
TOPIC: Final = Live("topic", _topics, kind="stream")
TRIGGER: Final = Live("trigger", _triggers, kind="trigger")
TARGET: Final = Live("target", _targets)
BY_KIND: Final[dict[str, Live]] = {
    each.kind: each
    for each in (
        ALERT,
        APP,
        BROADCAST,
        HOOK,
        JOB,
        NODE,
        PIPELINE,
        POOL,
        RUN,
        SCHEDULE,
        TOPIC,
        TRIGGER,
    )
}
