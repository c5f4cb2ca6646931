"""`jobctl cluster ca`: export or replace the cluster's certificate authority."""

from __future__ import annotations

import os

import click

from jobd.cli.base.config_file import ConfigFile
from jobd.cli.base.output import note, output_option, print_one
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops
from jobd.tls.pinned import inline


@click.group(invoke_without_command=True)
@output_option
@click.pass_context
def ca(ctx: click.Context, form: str) -> None:
    """Export or replace the cluster's certificate authority.

    Without a subcommand, this prints the CA's certificate in PEM, for programs such as curl.
    """
    if ctx.invoked_subcommand is not None:
        return
    body = ctx.ensure_object(Session).client.call(Ops.get_ca())
    if form == "table":
        click.echo(body["certificate"], nl=False)
    else:
        print_one(form, body, name="ca")


@ca.command()
@click.option("--yes", is_flag=True, help="Don't ask for confirmation.")
@pass_session
def replace(session: Session, yes: bool) -> None:
    """Replace the certificate authority after a voter was stolen.

    Remove the stolen node first with `jobctl cluster remove`. Your own context gets the new CA.
    Everybody else has to log in again with a new invite.
    """
    client = session.client
    old = inline(client.call(Ops.get_ca())["certificate"])
    if not yes:
        click.confirm("Everybody else will have to log in again. Continue?", abort=True, err=True)
    config = ConfigFile.read(os.environ)
    new = client.call(Ops.replace_ca())
    say_outcome(f"The CA has been replaced. Its fingerprint is {new['fingerprint']}.")
    note("Unused invites and join tokens have been withdrawn. Tokens and client keys still work.")
    for context in [each for each in config.contexts.values() if each.ca == old]:
        config.add(context._replace(ca=inline(new["certificate"])))
        config.write()
        note(f"context/{context.name} trusts the new CA")
