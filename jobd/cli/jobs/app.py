"""`jobctl app`: deploy Python apps, whose functions you can then call by name."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path
from typing import Final

import click

from jobd.cli.base.complete import APP
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.app_view import COLUMNS
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops

_PLACES: Final = ("url", "data", "context", "address")


@click.group()
def app() -> None:
    """Deploy Python apps, whose functions you can then call by name."""


_common = ResourceCommands(app, APP)
_common.add_list(Ops.list_apps, COLUMNS, "List the deployed apps.")
_common.add_delete(
    Ops.delete_app, "Delete an app.\n\nIts running calls finish, and its waiting calls fail."
)


@app.command("deploy")
@click.argument("target", metavar="MODULE[:NAME]")
@click.option("--prune", is_flag=True, help="Delete the schedules and servers that it has dropped.")
@pass_session
def deploy(session: Session, target: str, prune: bool) -> None:
    """Make the code in this folder the current version of an app.

    NAME is the variable with a `jobd.App`, as in `shop.tasks:app`. For Django, MODULE has your
    settings, and NAME is the alias of a task backend. The module is imported in your active virtual
    environment, or else in `.venv`.

    A node first installs and imports the code. If that fails, nothing changes. Otherwise all calls
    that haven't started get the new version.
    """
    given = {name: value for name, value in session.given._asdict().items() if value}
    variables = dict(os.environ)
    for name in _PLACES if given.keys() - {"token"} else ():
        variables.pop(f"JOBD_{name.upper()}", None)
    variables |= {f"JOBD_{name.upper()}": value for name, value in given.items()}
    command = [_python(), "-m", "jobd.deploy_command", target, *(["--prune"] if prune else [])]
    raise SystemExit(subprocess.call(command, env=variables))  # noqa: S603


def _python() -> str:
    """Return the project's Python if it has JobD, and otherwise that of jobctl."""
    folder = Path(os.environ.get("VIRTUAL_ENV") or ".venv")
    for python in folder / "bin/python", folder / "Scripts/python.exe":
        probe = [str(python), "-c", "import jobd.deploy_command"]
        if python.exists() and not subprocess.call(probe, stderr=subprocess.DEVNULL):  # noqa: S603
            return str(python)
    return sys.executable


add_verbs(app, "app")
