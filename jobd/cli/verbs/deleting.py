"""`jobctl delete`: delete definitions of any kind."""

from __future__ import annotations

import click

from jobd.cli.base.client import Client
from jobd.cli.base.complete import DEFINITION
from jobd.cli.base.deletion import warn_about_referrers
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.remarks import say_changed
from jobd.cli.base.session import Session, pass_session
from jobd.cli.verbs.definitions import check_first_name, one_definition, split_kind
from jobd.cli.verbs.kinds import load
from jobd.client.definition_names import Definition
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.left_records import deleting


@click.command()
@click.argument("names", type=DEFINITION, nargs=-1, required=True, metavar="NAME…")
@pass_session
def delete(session: Session, names: tuple[str, ...]) -> None:
    """Delete saved jobs, schedules or pipelines, or a hook as hook/NAME.

    A pipeline is deleted with its schedule and its trigger. The jobs and runs that have already
    started continue. If one of the names is wrong, nothing is deleted.
    """
    client = session.client
    hooks = {
        name: session.current.call(Ops.get_hook(name.removeprefix("hook/")))
        for name in names
        if name.startswith("hook/")
    }
    others = [name for name in names if name not in hooks]
    check_first_name(client, "delete", others)
    found = [_whole_definition(client, name) for name in others]
    for hook in hooks.values():
        load("jobd.cli.triggers.hook:delete_hook")(session, hook)
    distinct = {definition.id: definition for definition in found}
    for definition in distinct.values():
        client.run(deleting(endpoint_named(f"delete_{definition.kind}"), definition.name))
        say_changed(definition.id, "deleted")
    for key in distinct:  # only now, because they may have named each other
        warn_about_referrers(client, key)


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
