"""`jobctl cluster retention`: show or change how long the cluster keeps things."""

from __future__ import annotations

from typing import Any, Final

import click

from actors import limits
from jobd.cli.base.drawing.details import facts
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.values import as_facts
from jobd.cli.base.output import note, output_option, print_lines, print_one
from jobd.cli.base.remarks import say_done
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops

_DEFAULTS_S: Final = {
    "finished": limits.FINISHED_KEEP_S,
    "logs": limits.LOG_KEEP_S,
    "artifacts": limits.ARTIFACT_KEEP_S,
}


@click.command()
@click.option("--finished", metavar="AGE", help="How long jobs and runs can be run again.")
@click.option("--logs", metavar="AGE", help="How long job logs are kept.")
@click.option("--artifacts", metavar="AGE", help="How long artifacts and large outputs are kept.")
@click.option("--budget", metavar="SIZE", help="The space for finished jobs and runs.")
@output_option
@pass_session
def retention(session: Session, /, form: str, **settings: str | None) -> None:
    """Show or change how long finished work, logs and artifacts are kept.

    A change needs the admin scope. It also applies to existing data, so a shorter age deletes older
    data at once. A spec's own `artifacts.keep` overrides --artifacts.

    Under the default ages, the results of costly work stay longer while there is room. The
    checkpoint of a failed job follows --finished. Each node keeps other checkpoints and folders for
    its `storage.failed_folders.keep`. To keep a single job, use `jobctl job keep`.

    \b
    Example:
      jobctl cluster retention --finished 14d --logs 30d --artifacts 30d
    """
    if changes := {name: text for name, text in settings.items() if text is not None}:
        session.client.call(Ops.set_retention(body=changes))
        say_done("Changed the retention.")
    body = session.client.call(Ops.get_retention())
    _warn_about_defaults(changes, body)
    if form == "table":
        print_lines(_lines(body))
        note("jobctl: for folders and checkpoints, see --help; to keep one job, use `job keep`")
    else:
        print_one(form, body, name="cluster/retention")


def _warn_about_defaults(changes: dict[str, str], body: dict[str, Any]) -> None:
    for name, default_s in _DEFAULTS_S.items():
        if name in changes and body[f"{name}_ms"] == default_s * 1000:
            note(
                f"jobctl: --{name} {changes[name]} is the default, under which costly results stay "
                "longer while there is room; any other age deletes them on time"
            )


def _lines(body: dict[str, Any]) -> list[str]:
    # The parser of specs comes with these, and no other `cluster` command needs it.
    from actors.core.spec.quantity import duration_text
    from actors.core.text.sizes import size_text

    rows = {name: duration_text(body[f"{name}_ms"]) for name in _DEFAULTS_S}
    rows["budget"] = f"{size_text(body['budget_bytes'])}, {size_text(body['used_bytes'])} in use"
    if is_screen():
        return facts(as_facts(rows))
    return [f"{name:<10} {text}" for name, text in rows.items()]
