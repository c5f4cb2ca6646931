"""`jobctl why`: draw a tree of the causes of a job or run, and show its outcome."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

import click

from actors.errors import JobdError
from actors.model.ids import is_id
from jobd.cli.base.complete import JOB, RUN
from jobd.cli.base.drawing.display import coloured, is_screen, screen_width
from jobd.cli.base.drawing.fitting import shortened, wrapped
from jobd.cli.base.drawing.words import short, when
from jobd.cli.base.failure import NOT_FOUND, of_error
from jobd.cli.base.job_lookup import look_up
from jobd.cli.base.job_text import starter_text
from jobd.cli.base.output import note, output_option, print_lines, print_one, print_prose
from jobd.cli.base.progress import why_lines
from jobd.cli.base.session import Session, Target, pass_session
from jobd.cli.pipelines.run_graph import COLOURS, warning_lines
from jobd.cli.verbs.targets import find_target
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import (
        AttemptJson,
        AttemptOutcomeJson,
        CauseLinkJson,
        JobStoryJson,
        RunStoryJson,
        StepJson,
        StepOutcomeJson,
    )


_IS_BARE: Final = "jobd.why.is_bare"


class _JobByDefault(click.Group):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Pass `why NAME` to `why job`, where the name means the same as in `logs NAME`."""
        is_bare = bool(args) and args[0] not in (*self.commands, *ctx.help_option_names)
        ctx.meta[_IS_BARE] = is_bare
        return super().parse_args(ctx, ["job", *args] if is_bare else args)


@click.group(cls=_JobByDefault)
def why() -> None:
    """Trace a job or a pipeline run back to its original cause.

    You can leave out `job`, and a pipeline's name means its newest run.
    """


@why.command("job")
@click.argument("reference", metavar="JOB", type=JOB)
@output_option
@pass_session
def why_job(session: Session, reference: str, form: str) -> None:
    """Show what caused a job, the last log line of each attempt, and why the job waits."""
    target = _target(session, reference)
    if target.kind == "run":
        click.get_current_context().invoke(why_run, reference=target.name, form=form)
        return
    job_id = target.name
    body = session.client.call(Ops.why_job(job_id))
    leaves = [_attempt(item) for item in body["attempts"]]
    if body["left_out"]:
        leaves.append(_Branch(f"and {body['left_out']} more tasks"))
    _print(form, body, f"job/{job_id}", leaves)
    if form == "table" and body["chain"][-1].get("state") in ("scheduled", "waiting", "pending"):
        note(*why_lines(session.client.call(Ops.explain_job(job_id))))


def _target(session: Session, reference: str) -> Target:
    if click.get_current_context().meta[_IS_BARE] and not is_id(reference):
        return find_target(session, "why", "", reference, resume=False)
    try:
        return Target("job", look_up(session, reference))
    except JobdError as error:
        if of_error(error) != NOT_FOUND or not session.has_run(reference):
            raise
        return Target("run", reference)


@why.command("run")
@click.argument("reference", metavar="RUN", type=RUN)
@output_option
@pass_session
def why_run(session: Session, reference: str, form: str) -> None:
    """Show what caused a run, its steps, and the last log line of each failed step."""
    run_id = session.run_id(reference)
    body = session.client.call(Ops.why_run(run_id))
    _print(form, body, f"run/{run_id}", [_step(item, form) for item in body["steps"]])
    if form in ("table", "wide"):
        print_prose(form, warning_lines(body))


class _Branch(NamedTuple):
    """A line of the tree, one below it that belongs to it, and its branches."""

    text: str
    below: str = ""
    branches: tuple[_Branch, ...] = ()


def _print(form: str, body: JobStoryJson | RunStoryJson, name: str, leaves: list[_Branch]) -> None:
    if form not in ("table", "wide"):
        print_one(form, body, name=name)
        return
    branches = tuple(leaves)
    for link in reversed(body["chain"]):
        branches = (_Branch(_link(link, form), branches=branches),)
    if form == "wide":
        click.echo(f"trace {body['trace_id']}")
    print_lines(_drawn(branches[0], form))


def _drawn(branch: _Branch, form: str, joint: str = "", lead: str = "") -> Iterator[str]:
    """Yield a branch's lines. `joint` stands before the first, and `lead` before the others."""
    indent = f"{lead}{'│' if branch.branches else ' '}  "
    first, *rest = (
        wrapped(branch.text, screen_width() - len(indent)) if is_screen(form) else [branch.text]
    )
    for line in (joint + first, *(indent + text for text in (*rest, branch.below) if text)):
        yield shortened(line, screen_width()) if is_screen(form) else line
    for number, child in enumerate(branch.branches, 1):
        if number == len(branch.branches):
            yield from _drawn(child, form, f"{lead}└─ ", f"{lead}   ")
        else:
            yield from _drawn(child, form, f"{lead}├─ ", f"{lead}│  ")


def _link(link: CauseLinkJson, form: str) -> str:
    """Say one link: `job/… ship succeeded`, `request by ada 2026-12-01T09:00:00.000Z`."""
    said: CauseLinkJson = {
        "id": "",
        "name": "",
        "subject": "",
        "at": "",
        "by": "",
        "by_name": "",
        "through": "",
        **link,
    }
    kind = "records" if link.get("topic") else said["kind"]
    if is_screen(form):
        if kind in ("schedule", "backfill"):
            return starter_text(said)
        said |= {"id": short(said["id"]), "at": said["at"] and f"on {when(said['at'])}"}
    if said.get("lost"):
        return f"{kind}/{said['id']} is no longer stored, so its cause is unknown"
    if kind in ("job", "run", "broadcast"):
        return f"{kind}/{said['id']} {said['name']} {_ended(said['state'], said)}"
    by = said["by_name"] or said["by"]
    words: dict[str, list[str | None]] = {
        "request": [f"by {by}", said["at"]],
        "retry": [f"by {by}", said["at"]],
        "event": [said["id"], said["name"], said["subject"], said["at"]],
        "step": [said["name"]],
        "webhook": [said["id"], said["at"]],
    }
    through = f"through {said['through']}" if said["through"] else ""
    return " ".join(filter(None, [kind, *words.get(kind, [said["id"]]), through]))


def _attempt(item: AttemptOutcomeJson) -> _Branch:
    task = f"task {item['task']} " if item["task"] else ""
    if item["reason"] == "exit" and item["exit_code"] and item["detail"]:
        item = item | {"detail": f"exit code {item['exit_code']}; {item['detail']}"}
    text = f"{task}attempt {item['attempt']} {_ended(item['outcome'], item)}"
    return _Branch(text, _said(item))


def _step(item: StepOutcomeJson, form: str) -> _Branch:
    words = [f"step {item['name']}", _ended(item["state"], item)]
    if item["job"] or item["run"]:
        work = f"job/{item['job']}" if item["job"] else f"run/{item['run']}"
        words.append(short(work) if is_screen(form) else work)
    return _Branch(" ".join(words), _said(item))


def _ended(state: str, item: AttemptJson | CauseLinkJson | StepJson) -> str:
    why = item.get("detail") or item.get("reason")
    if (exit_code := item.get("exit_code")) and not item.get("detail"):
        why = f"exit code {exit_code}"
    if state == "succeeded":
        why = ""
    shown = coloured(state, COLOURS.get(state))
    return f"{shown} ({why})" if why else shown


def _said(item: AttemptOutcomeJson | StepOutcomeJson) -> str:
    """Return the last line as it stands there in the end, without what moves a terminal."""
    line = click.unstyle(item["last_line"] or item["unread"]).rpartition("\r")[2]
    return "".join(character for character in line if character.isprintable())
