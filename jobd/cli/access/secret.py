"""`jobctl secret`: manage secrets, which jobs can use but users can't read back."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from actors.core.text.valid_names import valid_name
from actors.model.ids import NAME_RE
from jobd.cli.base.complete import SECRET
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import CONFLICT, USAGE, Failure
from jobd.cli.base.options import (
    create_option,
    if_match_option,
)
from jobd.cli.base.output import age, is_attended, note
from jobd.cli.base.remarks import print_revision, say_changed
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items

if TYPE_CHECKING:
    from jobd.client.json_views import SecretJson


_COLUMNS: Final[tuple[Column[SecretJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("REVISION", lambda item: str(item["revision"])),
    ("UPDATED", lambda item: age(item["updated_at"])),
)
_LAYOUT: Final[Layout[SecretJson]] = Layout(
    cells={"UPDATED": cells.relative("updated_at")},
    hide=("REVISION",),
    empty="There are no secrets.",
    create="jobctl secret put NAME",
)


@click.group()
def secret() -> None:
    """Manage the secrets that jobs use.

    Jobs refer to a secret by name. You can't read a secret's value back.
    """


_common = ResourceCommands(secret, SECRET)
_common.add_list(Ops.list_secrets, _COLUMNS, _LAYOUT, "List the names of all secrets.")
_common.add_delete(
    Ops.delete_secret, "Delete a secret.\n\nRunning jobs that use the secret are not affected."
)


@secret.command("put")
@click.argument("name", type=SECRET, required=False)
@click.option(
    "--from-file", "file", metavar="FILE", help="Use the exact contents of this file as the value."
)
@click.option(
    "--env-file",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="Instead of NAME, store each variable of this file, such as DB_PASSWORD as db-password, "
    "and print the `environment` that uses them.",
)
@click.option(
    "--prefix",
    default="",
    metavar="PROJECT",
    help="With --env-file, begin each name with PROJECT and a hyphen, so that projects don't "
    "replace each other's secrets.",
)
@if_match_option
@create_option
@pass_session
def put_secret(
    session: Session,
    name: str | None,
    file: str | None,
    env_file: Path | None,
    prefix: str,
    if_match: int | None,
    create: bool,
) -> None:
    """Create or update a secret and print its revision.

    The value is read from --from-file, from stdin, or from a prompt if you are at a terminal. You
    can't pass it as an argument, because other users can see arguments in the process list. A value
    of one line is stored without its trailing newline.
    """
    if env_file is not None and (name, file, if_match) == (None, None, None):
        _put_variables(session, env_file, prefix, create=create)
        return
    if prefix and env_file is None:
        raise click.UsageError("--prefix needs --env-file")
    if name is None or env_file is not None:
        raise click.UsageError("give NAME, or --env-file without NAME, --from-file and --if-match")
    value = _value(valid_name(name, "secret"), file)
    if value.count(b"\n") == 1 and value.endswith(b"\n"):  # as `echo` and editors write a line
        value = value.removesuffix(b"\n").removesuffix(b"\r")
    answer = session.client.call(Ops.put_secret(name, body=value).only_if(if_match, is_new=create))
    print_revision(f"secret/{name}", answer["revision"])


def _put_variables(session: Session, file: Path, prefix: str, *, create: bool) -> None:
    from jobd.files.env_files import read_env_file

    values = read_env_file(file)
    if not values:
        raise Failure(f"{file} has no variables", exit_code=USAGE)
    variables: dict[str, str] = {}
    for variable in values:
        own = variable.lower().strip("_").replace("_", "-")
        name = f"{prefix.removesuffix('-')}-{own}" if prefix else own
        if not NAME_RE.fullmatch(name) or variables.setdefault(name, variable) != variable:
            raise Failure(
                f"{variable} would become the secret {name!r}, which is invalid or appears twice",
                remedy="Nothing was stored. Change the prefix, or rename the variable.",
                exit_code=USAGE,
            )
    secrets = {name: values[each].encode() for name, each in variables.items() if values[each]}
    _put_all(session, secrets, create=create)
    click.echo("environment:")
    for name, variable in variables.items():
        if name in secrets:
            click.echo(f"  {variable}: {{secret: {name}}}")
        else:
            note(f"{variable} is empty, so it was not stored")
            click.echo(f'  {variable}: ""')


def _put_all(session: Session, secrets: dict[str, bytes], *, create: bool) -> None:
    """Store the secrets, once it is settled that those which exist may be replaced."""
    listed = {each["name"] for each in session.client.run(all_items(Ops.list_secrets(limit=500)))}
    existing = ", ".join(name for name in secrets if name in listed)
    if existing and create:
        raise Failure(
            f"these secrets already exist: {existing}",
            remedy="Nothing was stored. Choose other names with --prefix PROJECT, or leave out "
            "--create to replace them.",
            exit_code=CONFLICT,
        )
    if existing and is_attended():
        note(f"these secrets exist, and other projects may use them: {existing}")
        note("to keep them, answer no and repeat this command with --prefix PROJECT")
        click.confirm("Replace them?", abort=True, err=True)
    for name, value in secrets.items():
        session.client.call(Ops.put_secret(name, body=value).only_if(is_new=name not in listed))
        if name in listed:
            say_changed(f"secret/{name}", "replaced")


def _value(name: str, file: str | None) -> bytes:
    if file is not None:
        try:
            return Path(file).read_bytes()
        except OSError as e:
            raise Failure(f"{file}: {e.strerror}", exit_code=USAGE) from None
    if not sys.stdin.isatty():
        return sys.stdin.buffer.read()
    typed: str = click.prompt(
        f"Value of {name}", hide_input=True, confirmation_prompt=True, err=True
    )
    return typed.encode()
