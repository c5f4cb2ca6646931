"""Ask in case of doubt, such as whose version of a file a job gets, which `--use` can answer."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.drawing.words import capitalized
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import is_attended
from jobd.cli.base.session import Session

if TYPE_CHECKING:
    from jobd.files.answers import Answers, Question, Side

_SIDES: Final = ("mine", "theirs")


def confirm_or_refuse(doubt: str, question: str, remedy: str) -> None:
    """Ask on a terminal, and refuse elsewhere. Raises Failure, Abort."""
    if not is_attended():
        raise Failure(doubt, remedy=remedy, exit_code=USAGE)
    click.confirm(f"{capitalized(doubt)}. {question}", abort=True, err=True)


def _parsed(
    _ctx: click.Context, _option: click.Parameter, given: tuple[str, ...]
) -> tuple[tuple[str, str], ...]:
    answers = []
    for text in given:
        side, colon, path = text.partition(":")
        if side not in _SIDES or (colon and not path):
            raise click.BadParameter(f"{text!r} is not mine, theirs, mine:PATH or theirs:PATH")
        answers.append((path, side))
    return tuple(answers)


use_option: Final = click.option(
    "--use",
    multiple=True,
    callback=_parsed,
    metavar="mine|theirs[:PATH]",
    help="If JobD would ask whose version of a file the job gets, use yours, or that of the "
    "workspace or the resumed job. With a path, answer only for that file or folder. Repeatable.",
)


def answers_of(session: Session) -> Answers:
    """Return the answers on the command line, and the ways to get the others."""
    from jobd.files.answers import Answers, by_path

    def advise(side: Side) -> str:
        if session.line is not None:
            return f"run `{session.line('--use', side)}`"
        if session.resumed:
            return f"add `--use {side}`"
        return f"run the job with `jobctl run --use {side} -f FILE`"

    return Answers(by_path(session.use), _prompt if is_attended() else None, advise)


def _prompt(question: Question) -> Side:
    click.echo(f"{capitalized(question.stated())}.", err=True)
    click.echo(f"  mine:   {question.mine}\n  theirs: {question.theirs}", err=True)
    answer = click.prompt("Whose version", type=click.Choice(_SIDES), err=True)
    return "mine" if answer == "mine" else "theirs"
