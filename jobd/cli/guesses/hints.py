"""Explain a rejected line whose meaning isn't clear enough to run it."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from itertools import pairwise
from typing import Final

import click

from jobd.cli.commands import Commands, Jobctl
from jobd.cli.guesses.advice import command_advice, flag_advice
from jobd.cli.guesses.command_hints import commands_for, find_kind
from jobd.cli.guesses.flag_hints import flag_remedy
from jobd.cli.guesses.flags import with_own_flags
from jobd.cli.guesses.lines import did_you_mean, names_in, suggestion, synopsis
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.rules import find_noun, first_command, first_fitting
from jobd.cli.guesses.search import related

_UNKNOWN: Final = (click.NoSuchCommand, click.NoSuchOption)


def explain_usage(
    root: click.Context, error: click.ClickException, words: Sequence[str]
) -> tuple[str, str]:
    """Return the cause and the remedy of a usage error. `words` follow jobctl's own options."""
    if words and words[0] == "help":
        words = words[1:]
    typed = Reading.of(root, words)
    is_unknown = isinstance(error, _UNKNOWN)
    meant = first_command(root, words) if is_unknown else None
    if meant is None and (advice := command_advice(typed)):
        return error.message, advice
    if meant and "--build" not in typed.options:  # `run` explains Docker's flags itself
        # Don't blame a word that works by itself, such as the verb of `kill -9 a`.
        if flag_error := with_own_flags(meant).flag_error():
            typed, error = with_own_flags(meant), flag_error
        elif typed.is_group:
            cause = f"Wrong arguments for `{' '.join(meant.path)}`."
            return cause, _with_kind(meant) or _usual_form(meant)
    cause = error.message if isinstance(error, _UNKNOWN) else error.format_message()
    return cause, _remedy(typed, error)


def counterpart(root: click.Context, words: Sequence[str]) -> tuple[str, str]:
    """Return either the advice for a line or the line in jobctl's spelling. The other is ""."""
    meant = first_command(root, words)
    if meant is None:
        return command_advice(Reading.of(root, words)), ""
    error = with_own_flags(meant).flag_error()
    if isinstance(error, click.NoSuchOption) and (advice := flag_advice(meant, error.option_name)):
        return advice, ""
    return "", suggestion(meant)


def kind_remedy(kind: str, verb: str, words: Sequence[str]) -> str:
    """Return the remedy for a kind, such as `nodes`, in the place of a job; "" if it isn't one."""
    root = _new_root()
    if words:
        return _remedy_in_group(find_noun(root, kind), [verb, *words], ["get", *words], ["list"])
    # A loosely related singular, such as `model`, is more likely to be the name of a job.
    group = find_kind(root, kind) if kind.endswith("s") else find_noun(root, kind)
    return _remedy_in_group(group, ["list"])


def group_remedy(kind: str, verb: str, words: Sequence[str]) -> str:
    """Return the remedy for a kind in the place of a definition, as in `delete node`, or ""."""
    root = _new_root()
    group = find_noun(root, kind)
    if group and words:
        return did_you_mean(commands_for(root, [kind, verb, *words]))
    return _remedy_in_group(group, [verb], ["--help"])


def _new_root() -> click.Context:
    return click.Context(Jobctl(commands=Commands()))


def _remedy_in_group(group: click.Context | None, *endings: Sequence[str]) -> str:
    """Suggest the first of these lines that a group accepts."""
    if group is None:
        return ""
    found = first_fitting(Reading.of(group, ending) for ending in endings)
    return did_you_mean([shlex.join(found.line)]) if found else ""


def _remedy(typed: Reading, error: click.ClickException) -> str:
    root = typed.ctx.find_root()
    if isinstance(error, click.NoSuchOption):
        remedy = flag_remedy(typed, error.option_name) or _with_kind(typed)
        if not remedy and _would_drop(typed, error.option_name):
            remedy = _see_help(typed)
    elif isinstance(error, click.BadOptionUsage):
        remedy = flag_advice(typed, error.option_name) or _see_help(typed)
    elif isinstance(error, click.BadParameter) and not isinstance(error, click.MissingParameter):
        remedy = _value_remedy(typed, error.param)
    elif typed.fits() and not isinstance(error, click.MissingParameter):
        remedy = _see_help(typed)
    elif any(word == "-q" and after.startswith("-") for word, after in pairwise(typed.words)):
        remedy = flag_advice(typed, "-q")  # it has taken the next flag for its value
    elif typed.path == ["top"]:
        remedy = command_advice(Reading.of(root, ["job", *typed.line]))
    else:
        remedy = _with_kind(typed)
    if remedy:
        return remedy
    if not typed.is_group:
        return _usual_form(typed)
    lines = commands_for(root, typed.line) if typed.words else []
    return did_you_mean(lines) or _see_help(typed)


def _value_remedy(typed: Reading, param: click.Parameter | None) -> str:
    """Return an example for a wrong value. The error itself says why the value is wrong."""
    if isinstance(param, click.Argument):
        return f"The usual form is `jobctl {synopsis(typed)}`. {_see_help(typed)}"
    if param is None or typed.takes_command:
        return _see_help(typed)
    if "--tail" in param.opts and {"0", "--tail=0"}.intersection(typed.words):
        line = suggestion(typed._replace(words=[*names_in(typed), "--follow", "--tail", "1"]))
        return f"To follow from the last line, use `jobctl {line}`."
    for example in ("failed", "json"):
        if example in getattr(param.type, "choices", ()):
            line = suggestion(typed._replace(words=[*names_in(typed), param.opts[0], example]))
            return f"For example, use `jobctl {line}`."
    return _see_help(typed)


def _with_kind(typed: Reading) -> str:
    """Return the remedy for a spare argument that is a kind, as in `logs model llama`, or ""."""
    if len(typed.path) != 1 or typed.is_group or not typed.words:
        return ""
    root = typed.ctx.find_root()
    kind, *rest = typed.words
    if not find_kind(root, kind):
        return ""
    return did_you_mean(commands_for(root, [kind, *typed.path, *rest]))


def _would_drop(typed: Reading, flag: str) -> bool:
    """Return whether the usual form would change something, but ignore what a flag asks for."""
    if typed.is_group or typed.only_shows or typed.takes_command:
        return False
    only_omits = set(shlex.split(suggestion(typed))) <= set(typed.line)
    return only_omits and "argument" not in related(flag.lstrip("-"))


def _usual_form(typed: Reading) -> str:
    line = synopsis(typed) if typed.takes_command else suggestion(typed)
    return f"The usual form is `jobctl {line}`. {_see_help(typed)}"


def _see_help(typed: Reading) -> str:
    return f"See `{typed.ctx.command_path} --help`."
