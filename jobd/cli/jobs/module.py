"""`jobctl module`: manage stored JavaScript and TypeScript modules, which jobs use by name."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import Failure
from jobd.cli.base.options import (
    create_option,
    if_match_option,
)
from jobd.cli.base.output import age, write_bytes
from jobd.cli.base.remarks import print_revision, say_done
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.specs.module_files import module_files
from jobd.cli.specs.working_directory import with_sent_files
from jobd.client.endpoints import Ops
from jobd.files.large_script import as_job_if_large, stored_module

if TYPE_CHECKING:
    from jobd.client.json_views import ModuleJson


_TYPES: Final = "jobd.d.ts"
_COLUMNS: Final[tuple[Column[ModuleJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("REVISION", lambda item: str(item["revision"])),
    ("BYTES", lambda item: str(item["size_bytes"])),
    ("UPDATED", lambda item: age(item["updated_at"])),
)
_LAYOUT: Final[Layout[ModuleJson]] = Layout(
    cells={"BYTES": cells.size(), "UPDATED": cells.relative("updated_at")},
    titles={"BYTES": "SIZE"},
    hide=("REVISION",),
    empty="There are no modules.",
    create="jobctl module put FILE",
)


@click.group()
def module() -> None:
    """Manage stored JavaScript modules, which jobs can run by name."""


_common = ResourceCommands(module)
_common.add_list(Ops.list_modules, _COLUMNS, _LAYOUT, "List modules.")
_common.add_delete(
    Ops.delete_module, "Delete a module.\n\nExisting jobs that use the module are not affected."
)


@module.command("put")
@click.argument("file", type=click.Path(exists=True, dir_okay=False))
@click.option("--name", help="The module's name.  [default: taken from the file name]")
@if_match_option
@create_option
@pass_session
def put_module(
    session: Session, file: str, name: str | None, if_match: int | None, create: bool
) -> None:
    """Create or update a module and print its revision.

    The files and npm packages that the module imports are uploaded with it. Existing jobs keep the
    version that they were created with.
    """
    given: dict[str, Any] = module_files(Path(file))
    own = given.pop("module")
    name = name or own
    if job := as_job_if_large(name, given):
        given = stored_module(name, with_sent_files(session, job, Path.cwd()))
    put = Ops.put_module(name, body=given).only_if(if_match, is_new=create)
    print_revision(f"module/{name}", session.client.call(put)["revision"])


@module.command("get")
@click.argument("name")
@pass_session
def get_module(session: Session, name: str) -> None:
    """Print a module's source code."""
    found = session.client.call(Ops.get_module(name))
    if found.get("set"):
        raise Failure(
            f"{name} is too large to print; it is stored as the file set {found['set']}",
            remedy="Jobs can run it by its name. To change it, put its source file again.",
        )
    code = found["code"]
    if sys.stdout.isatty():
        click.echo(code, nl=False)
    else:
        write_bytes(code.encode())


@module.command("types")
@click.argument("folder", type=click.Path(exists=True, file_okay=False), default=".")
def write_types(folder: str) -> None:
    """Write jobd.d.ts, which describes JobD's JavaScript API to your editor and to TypeScript.

    The file goes into FOLDER, or the current folder, and replaces an earlier version.
    """
    file = Path(folder, _TYPES)
    try:
        file.write_bytes(Path(__file__).with_name(_TYPES).read_bytes())
    except OSError as error:
        raise Failure(f"{file} can't be written: {error.strerror}") from None
    say_done(f"Wrote {file}.", plain=f"{file} written")
