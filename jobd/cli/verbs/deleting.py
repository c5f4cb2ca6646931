"""`jobctl delete`: delete definitions of any kind, also in the group of each kind."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import click

from jobd.cli.base.client import Client
from jobd.cli.base.complete import BY_KIND, DEFINITION
from jobd.cli.base.deletion import warn_about_referrers
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import if_match_option
from jobd.cli.base.remarks import say_changed
from jobd.cli.base.session import Session, pass_session
from jobd.cli.verbs.definitions import check_first_name, one_definition, split_kind
from jobd.cli.verbs.kinds import load
from jobd.client.definition_names import Definition
from jobd.client.endpoints import Ops
from jobd.client.left_records import deleting

_REQUESTS: Final = {
    "pipeline": Ops.delete_pipeline,
    "schedule": Ops.delete_schedule,
    "trigger": Ops.delete_trigger,
}


@click.command()
@click.argument("names", type=DEFINITION, nargs=-1, required=True, metavar="NAME…")
@pass_session
def delete(session: Session, names: tuple[str, ...]) -> None:
    """Delete saved jobs, schedules or pipelines, or a hook as hook/NAME.

    A pipeline is deleted with its schedule and its trigger. The jobs and runs that have already
    started continue. If one of the names is wrong, nothing is deleted.
    """
    client = session.client
    hooks = [name for name in names if name.startswith("hook/")]
    for hook in hooks:
        session.current.call(Ops.get_hook(hook.removeprefix("hook/")))  # it may be missing
    others = [name for name in names if name not in hooks]
    check_first_name(client, "delete", others)
    _delete(session, [*hooks, *(_whole_definition(client, name).id for name in others)])


def add_delete(group: KindGroup, text: str) -> None:
    """Add `delete` to a group, with this help text."""

    @click.command("delete", help=text)
    @click.argument("name", type=BY_KIND[str(group.name)])
    @if_match_option
    @pass_session
    def command(session: Session, name: str, if_match: int | None) -> None:
        _delete(session, [f"{group.name}/{name}"], if_match)

    group.add_copy(command)


def _delete(session: Session, keys: Iterable[str], if_match: int | None = None) -> None:
    """Delete each KIND/NAME once."""
    definitions = []
    for key in dict.fromkeys(keys):
        kind, _, name = key.partition("/")
        if kind == "hook":
            hook = session.current.call(Ops.get_hook(name))
            load("jobd.cli.triggers.hook:delete_hook")(session, hook, if_match)
            continue
        session.client.run(deleting(_REQUESTS[kind], name, if_match))
        say_changed(key, "deleted")
        definitions.append(key)
    for key in definitions:  # only now, because they may have named each other
        warn_about_referrers(session.client, key)


def _whole_definition(client: Client, text: str) -> Definition:
    """Return a definition, unless the text names only a part of it. Raises Failure."""
    definition = one_definition(client, "delete", text)
    kind, name = split_kind(text)
    if kind in ("", definition.kind):
        return definition
    raise Failure(
        f"the {kind} {name} is part of a pipeline; nothing was deleted",
        remedy=f"Remove it from the pipeline's spec, or use `jobctl pause {name}`. To delete the "
        f"whole pipeline, use `jobctl delete {name}`.",
        exit_code=USAGE,
    )
