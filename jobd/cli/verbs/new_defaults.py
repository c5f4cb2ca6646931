"""`jobctl new-defaults`, which ends the earlier defaults of saved work."""

from __future__ import annotations

import click

from jobd.cli.base.complete import DEFINITION
from jobd.cli.base.remarks import say_changed
from jobd.cli.base.session import Session, pass_session
from jobd.cli.verbs.definitions import one_definition
from jobd.client.endpoints import Ops


@click.command("new-defaults")
@click.argument("names", type=DEFINITION, nargs=-1, required=True, metavar="NAME…")
@pass_session
def new_defaults(session: Session, names: tuple[str, ...]) -> None:
    """Give definitions the defaults of this release.

    If an upgrade changes a default, JobD adds keys to your saved work, so that it runs as before.
    Those keys stay when you apply the files again, and this command removes them. `jobctl status`
    lists such work. Write a hook as hook/NAME.
    """
    # A wrong name is found before anything has changed.
    ids = [
        name
        if name.startswith("hook/")
        else one_definition(session.client, "new-defaults", name).id
        for name in names
    ]
    for id_ in ids:
        session.client.call(Ops.give_new_defaults(body={"id": id_}))
        say_changed(id_, "updated", ": it has the new defaults")
