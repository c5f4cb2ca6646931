"""Separate the words of a job's command from jobctl's own options."""

from __future__ import annotations

import shlex
from typing import Final

import click
from click.core import ParameterSource

from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.long_help import LongHelp

ARGV: Final = "jobd.argv"  # in the context: the words behind `--`, None without it
TYPED: Final = "jobd.typed"  # likewise: all arguments


class SpecCommand(LongHelp):
    """A command that takes a job's command behind `--`, where no word has another meaning."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Hide the words after the first `--` from click, which would parse them as arguments.

        Raises Failure if an option before `--` could belong to jobctl or to the job's command.
        """
        own, ctx.meta[ARGV] = args, None
        if "--" in args:
            place = args.index("--")
            own, ctx.meta[ARGV] = args[:place], tuple(args[place + 1 :])
        ctx.meta[TYPED] = tuple(args)
        left = super().parse_args(ctx, list(own))
        words = list(ctx.params.get("words") or ())
        if problem := _ambiguity(own, words, is_whole=ctx.meta[ARGV] is None):
            raise Failure(
                problem,
                remedy="Put the command after --, so that all of its arguments are passed to it.",
                exit_code=USAGE,
            )
        return left


def _ambiguity(args: list[str], words: list[str], *, is_whole: bool) -> str | None:
    """Describe an option in `args` that the user may have meant for the command `words`."""
    ends = [i + len(words) for i in range(len(args) + 1) if args[i : i + len(words)] == words]
    if not ends:
        return f"a jobctl option appears in the middle of the command {' '.join(words)!r}"
    if not is_whole or (len(words) == 1 and " " in words[0]):
        return None  # the command is after `--` or in quotes
    for flag in (each.partition("=")[0] for each in args[ends[-1] :]):
        # Many programs have these flags, as in `docker compose up -d`.
        if flag in ("-d", "--detach", "--name"):
            return f"{flag} could belong to jobctl or to the command"
    return None


def missing_image_remedy() -> str:
    """Return the remedy for a line that has a container's flag, but names no image."""
    ctx = click.get_current_context(silent=True)
    if ctx is not None and _may_start_with_image(ctx):
        line = shlex.join(["jobctl", "run", "--type", "container", *ctx.meta[TYPED]])
        return f"If {ctx.params['words'][0]} is an image, use `{line}`. Otherwise, add --image."
    return (
        "Name an image with --image. If the option belongs to your command, put the "
        "command after --."
    )


def _may_start_with_image(ctx: click.Context) -> bool:
    """Return whether the line looks like `docker run IMAGE`."""
    names_no_type = ctx.get_parameter_source("type_") is ParameterSource.DEFAULT
    return ctx.info_name == "run" and bool(ctx.params["words"]) and names_no_type
