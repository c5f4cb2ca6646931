"""`jobctl app`: deploy Python apps, whose functions you can then call by name."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Final

import click

import jobd
from actors.errors import Conflict
from jobd.cli.base.complete import APP
from jobd.cli.base.drawing.words import as_sentence
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.output import note, warn
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.app_view import COLUMNS, LAYOUT, with_status
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops

_PLACES: Final = ("url", "data", "context", "address")


@click.group(cls=KindGroup)
def app() -> None:
    """Deploy Python apps, whose functions you can then call by name."""


_common = ResourceCommands(app, APP)
_common.add_list(Ops.list_apps, COLUMNS, LAYOUT, "List the deployed apps.", with_status)
_common.add_delete(
    Ops.delete_app, "Delete an app.\n\nIts running calls finish, and its waiting calls fail."
)


@app.command("deploy")
@click.argument("target", metavar="MODULE[:NAME]")
@click.option(
    "--prune",
    is_flag=True,
    help="Delete the schedules and servers that the new version no longer defines.",
)
@click.option("--now", is_flag=True, help="Skip the check, so that the version never waits.")
@click.option("--pool", metavar="NAME", help="Make this pool the app's default place.")
@pass_session
def deploy(session: Session, target: str, prune: bool, now: bool, pool: str | None) -> None:
    """Make the code in this folder the current version of an app.

    NAME is the variable with a `jobd.App`, as in `shop.tasks:app`. For Django, MODULE has your
    settings, and NAME is the alias of a task backend. The module is imported in your active
    environment, or else in `.venv`.

    A node first installs and imports the code. If that fails, nothing changes. Otherwise all calls
    that haven't started get the new version. If no suitable node is awake, the version waits, and
    the cluster checks it when such a node wakes.
    """
    given = {name: value for name, value in session.given._asdict().items() if value}
    variables = dict(os.environ)
    for name in _PLACES if given.keys() - {"token"} else ():
        variables.pop(f"JOBD_{name.upper()}", None)
    variables |= {f"JOBD_{name.upper()}": value for name, value in given.items()}
    flags = [flag for flag, is_set in (("--prune", prune), ("--now", now)) if is_set]
    python, passed_over = _python()
    advice = ["--advice", _repair(passed_over)] if passed_over else []
    first = [f"--pool={pool}"] if pool else []  # an older JobD would ignore it in any other place
    command = [python, "-m", "jobd.deploy_command", *first, target, *flags, *advice]
    raise SystemExit(subprocess.call(command, env=variables))  # noqa: S603


def _python() -> tuple[str, Path | None]:
    """Return the project's Python if it has JobD, and otherwise that of jobctl.

    The second value is the Python of the user's environment, if it was passed over.
    """
    folder = Path(os.environ.get("VIRTUAL_ENV") or ".venv")
    conda = os.environ.get("CONDA_PREFIX") or folder
    pythons = [folder / "bin/python", folder / "Scripts/python.exe"]
    is_in_project = Path(sys.prefix).parent == Path.cwd()
    if not is_in_project and (on_path := shutil.which("python")):  # as in a Conda environment
        pythons.append(Path(on_path))
    passed_over = None
    for python in filter(Path.exists, pythons):
        probe = [str(python), "-c", "import jobd.deploy_command"]
        is_own = python.absolute() == Path(sys.executable)  # the probe takes most of a second
        if is_own or not subprocess.call(probe, stderr=subprocess.DEVNULL):  # noqa: S603
            return str(python), passed_over
        if python.is_relative_to(folder) or python.is_relative_to(conda):
            passed_over = passed_over or python
    return sys.executable, passed_over


def _repair(python: Path) -> str:
    """Return the advice for an environment that lacks JobD, with the commands that install it."""
    from jobd.release.installed import own_release

    named, checkout = shlex.quote(str(python)), Path(jobd.__file__).parents[1]
    has_pip = any(python.parent.glob("pip*"))
    install = f"{named} -m pip install" if has_pip else f"uv pip install --python {named}"
    lines = [f"{python} can't import JobD, so jobctl used another Python. To install JobD, run:"]
    if release := own_release():  # unpacked outside the project's code, which a deploy sends
        archive = shlex.quote(str(release.archive))
        wheels = shlex.quote(str(python.parents[1] / f"jobd-{release.version}"))
        lines += [f"{named} -m zipfile -e {archive} {wheels}", f"{install} {wheels}/*.whl"]
    elif (checkout / "pyproject.toml").exists():
        lines.append(f"{install} {shlex.quote(str(checkout))}")
    else:
        lines.append(f"{install} JOBD_WHEEL_OR_CHECKOUT")
    return "\n  ".join(lines)


@app.command("rollback")
@click.argument("name", type=APP)
@click.argument("version", type=click.IntRange(min=1), required=False)
@pass_session
def rollback(session: Session, name: str, version: int | None) -> None:
    """Undo the last deploy of an app, or return to a VERSION that `jobctl app get` lists.

    If the last deploy waits for its check or has failed, it is only discarded. Otherwise the
    earlier version takes effect at once, under a new number and with its classes and schedules, and
    its calls act as your token. Each further rollback goes further back.
    """
    from jobd.client.apps import rolling_back
    from jobd.client.work_notices import notices_of

    done = session.client.run(rolling_back(name, version))
    current = done.version
    commit = f", commit {current.commit[:12]}" if current.commit else ""
    edits = " with edits" if current.has_edits else ""
    source = f", a copy of version {current.restores}" if current.restores else ""
    discarded = f"discarded the deploy of version {done.discarded}; " if done.discarded else ""
    verb = "stays" if discarded else "is"
    say_outcome(
        f"{name}: {discarded}version {current.version} {verb} current{source}{commit}{edits}"
    )
    for notice in notices_of(done):
        warn(notice, name)
    for runs_on in done.runs_on:
        note(as_sentence(runs_on.message))
    if done.problem:
        raise Conflict(done.problem)


add_verbs(app, "app")
