"""Write the end of a job, a pipeline run or a broadcast: the outcome, and at most one next step."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final, NamedTuple

from actors.core.text.rerun_choices import rerun_choices
from actors.model.notice import Notice
from jobd.cli.base.drawing.words import as_sentence, joined, mark, short
from jobd.cli.base.output import note, warn
from jobd.cli.base.remarks import is_watched

_SUBJECT: Final = ContextVar("subject", default="")


class Advice(NamedTuple):
    """Sentences for the reader. If there is a command, they lead up to it with a colon."""

    text: str
    command: str = ""
    replaces_cause: bool = False  # whether the node's own explanation would mislead

    @property
    def command_lines(self) -> list[str]:
        """The command on a line of its own, so that it can be copied."""
        return [f"  {self.command}"] if self.command else []

    @property
    def in_one_line(self) -> str:
        """The text and the command, as the remedy of a warning."""
        return f"{self.text} `{self.command}`" if self.command else self.text.removesuffix(".")


class Ending(NamedTuple):
    """Everything that jobctl says when work has finished."""

    state: str
    headline: str  # for a terminal
    log_line: str  # for a file or a pipe, where it is empty after a plain success
    facts: Sequence[str] = ()
    step: Advice | None = None
    warnings: Sequence[Notice] = ()
    excerpt: Sequence[str] = ()  # lines from a log that the reader hasn't seen
    other_steps: Sequence[Advice] = ()  # the alternatives to `step`


@contextmanager
def naming_in_warnings(subject: str) -> Iterator[None]:
    """Say which work an ending's warnings are about, because a pipe gets no headline."""
    token = _SUBJECT.set(subject)
    try:
        yield
    finally:
        _SUBJECT.reset(token)


def write_ending(ending: Ending) -> None:
    """Print an ending on stderr. The outcome comes after the warnings, so nothing buries it."""
    subject = "" if is_watched() else _SUBJECT.get()
    for warning in dict.fromkeys(ending.warnings):
        warn(warning._replace(text=joined(subject, warning.text, by=": ")))
    step = ending.step or Advice("")
    if is_watched():
        outcome = _drawn(ending, step)
    else:
        outcome = [
            f"jobctl: {text}" for text in (ending.log_line, *ending.facts, step.text) if text
        ]
    prefix = "" if is_watched() else "jobctl: "
    others = (
        line for each in ending.other_steps for line in (prefix + each.text, *each.command_lines)
    )
    if lines := [*ending.excerpt, *outcome, *step.command_lines, *others]:
        note(*lines)


def _drawn(ending: Ending, step: Advice) -> list[str]:
    from jobd.cli.base.drawing.details import paragraph

    sign = f"{mark(ending.state, err=True)} "
    outcome = joined(as_sentence(ending.headline), *ending.facts, by=" ")
    together = paragraph(joined(outcome, step.text, by=" "), sign)
    if len(together) == 1:
        return together
    return [*paragraph(outcome, sign), *paragraph(step.text)]


def shown_id(id_: str) -> str:
    """Return a short id for a terminal. A log file gets the full id, which never gets ambiguous."""
    return short(id_) if is_watched() else id_


def would_fail_again(work: Mapping[str, Any]) -> bool:
    """Return whether a retry of a failed job or run would repeat a command that can't start."""
    steps = [step for step in work.get("graph", ()) if not step["continued"]]
    reasons = {each["reason"] for each in (work, *steps)}
    return not work.get("outdated") and bool(reasons & {"spawn", "template"})


def retry_line(work: Mapping[str, Any], shown: str) -> str:
    """Return the command that repeats a job or a run, with its definition as that is now."""
    return jobctl_line("retry", shown, *(["--latest"] if work.get("outdated") else []))


def retry_choices(run: Mapping[str, Any], shown: str, purpose: str) -> list[tuple[str, str]]:
    """Return the purposes and commands that continue a failed run. After a `finally`, two do."""
    if start := run.get("keeping_start"):
        return rerun_choices(shown, start, ["--latest"] if run.get("outdated") else [])
    return [(purpose, retry_line(run, shown))]


def jobctl_line(*words: str) -> str:
    """Return a command line that a shell splits into `jobctl` and these words."""
    return shlex.join(["jobctl", *words])
