"""`jobctl cluster retention`: show or change how long the cluster keeps things."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from actors import limits
from actors.core.text.sizes import size_text
from jobd.cli.base.drawing.details import facts
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.values import as_facts
from jobd.cli.base.output import is_attended, note, output_option, print_lines, print_one
from jobd.cli.base.remarks import say_done
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import DoomedResultsJson, RetentionJson


_SHOWN: Final = 20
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

    A change needs the admin scope. A shorter age deletes older data at once, so the command first
    names the results of costly work that would go, and asks on a terminal. A longer age never
    shortens a result's life. A spec's own `artifacts.keep` overrides --artifacts.

    Under the default ages, artifacts and costly results stay longer while there is room. Under any
    other age, new results are deleted on time. The checkpoint of a failed job follows --finished.
    Each node keeps other checkpoints and folders for its `storage.failed_folders.keep`. To keep a
    single job, use `jobctl job keep`.

    \b
    Example:
      jobctl cluster retention --finished 14d --logs 30d --artifacts 30d
    """
    if changes := {name: text for name, text in settings.items() if text is not None}:
        _confirm(session, {name: changes[name] for name in _DEFAULTS_S if name in changes})
        session.client.call(Ops.set_retention(body=changes))
        say_done("Changed the retention.")
    body = session.client.call(Ops.get_retention())
    _explain(changes, body)
    if form == "table":
        print_lines(_lines(body))
    else:
        print_one(form, body, name="cluster/retention")


def confirm_folder_age(session: Session, node_id: str, age: str) -> None:
    """Like `_confirm`, for a node's `storage.failed_folders.keep`. The node rejects a bad age."""
    from actors.core.spec.quantity import duration_ms  # see `_lines`

    if duration_ms(age) is not None:
        _confirm(session, {"folders": age, "node": node_id})


def _confirm(session: Session, ages: dict[str, str]) -> None:
    """Name the costly results that some ages would delete. On a terminal, ask whether to go on."""
    if not ages:
        return
    doomed = session.client.call(Ops.preview_retention(**ages))
    if not doomed["total"]:
        return
    note("This deletes these results of costly work at once:", *_doomed_lines(doomed))
    note("`jobctl job keep JOB` exempts a job from every age.")
    if is_attended():
        click.confirm("Change the retention?", abort=True, err=True)


def _doomed_lines(doomed: DoomedResultsJson) -> list[str]:
    lines = []
    for result in doomed["items"][:_SHOWN]:
        size = f" ({size_text(result['size_bytes'])})" if result["size_bytes"] else ""
        lines.append(f"  {result['job']}  the {result['kind']} of {result['name']}{size}")
    if more := doomed["total"] - len(lines):
        lines.append(f"  and {more:,} more")
    return lines


def _explain(changes: dict[str, str], body: RetentionJson) -> None:
    """Say what each new age means for the results of costly work."""
    ages_ms = _ages_ms(body)
    for name, default_s in _DEFAULTS_S.items():
        if name not in changes:
            continue
        given = f"--{name} {changes[name]}"
        if ages_ms[name] == default_s * 1000:
            note(
                f"jobctl: {given} is the default, under which costly results stay longer while "
                "there is room; any other age deletes new results on time"
            )
        elif name in body.get("raised_at", ()):
            note(
                f"jobctl: with {given}, new results are deleted on time; costly results from "
                "before the default was raised still stay longer while there is room"
            )
        else:
            note(f"jobctl: with {given}, even costly results are deleted on time")


def _ages_ms(body: RetentionJson) -> dict[str, int]:
    return {
        "finished": body["finished_ms"],
        "logs": body["logs_ms"],
        "artifacts": body["artifacts_ms"],
    }


def _lines(body: RetentionJson) -> list[str]:
    # The parser of specs comes with this, and no other `cluster` command needs it.
    from actors.core.spec.quantity import duration_text

    rows = {name: duration_text(ms) for name, ms in _ages_ms(body).items()}
    rows["budget"] = f"{size_text(body['budget_bytes'])}, {size_text(body['used_bytes'])} in use"
    if is_screen():
        return facts(as_facts(rows))
    return [f"{name:<10} {text}" for name, text in rows.items()]
