"""One way to read a command line, and whether its command would accept it. Nothing runs here."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import click

from jobd.cli.commands import descend


class Reading(NamedTuple):
    """A command, the words after it, and the options of jobctl that were found among them."""

    ctx: click.Context
    words: Sequence[str]
    moved: Sequence[str] = ()

    @classmethod
    def of(cls, ctx: click.Context, words: Sequence[str]) -> Reading:
        """Read the words after a group exactly as they are written."""
        return cls(*descend(ctx, words))

    @property
    def path(self) -> list[str]:
        """The words that name the command."""
        return command_words(self.ctx)

    @property
    def line(self) -> list[str]:
        """All words after `jobctl`."""
        return [*self.moved, *self.path, *self.words]

    @property
    def own_words(self) -> Sequence[str]:
        """The words before `--`."""
        return self.words[: self.words.index("--")] if "--" in self.words else self.words

    @property
    def options(self) -> dict[str, click.Option]:
        """The command's options, by each of their flags."""
        params = self.ctx.command.get_params(self.ctx)
        options = [param for param in params if isinstance(param, click.Option)]
        return {flag: option for option in options for flag in option.opts}

    @property
    def arguments(self) -> list[str | None]:
        """The names of the command's arguments."""
        params = self.ctx.command.params
        return [param.name for param in params if isinstance(param, click.Argument)]

    @property
    def takes_command(self) -> bool:
        """Whether the line may end with a job's own command."""
        return "words" in self.arguments

    def fits(self) -> bool:
        """Return whether the words have the form that the command needs."""
        command = self.ctx.command
        if self.takes_command:
            return True  # such a command has its own parser, and explains its own errors
        try:
            # A saved job's `args` may only follow `--`.
            words = self.own_words if "args" in self.arguments else self.words
            values, extra, _ = command.make_parser(self.ctx).parse_args(list(words))
        except click.UsageError:
            return False
        if extra or _texts(values.get("args")):
            return False
        if set(self.own_words) & set(self.ctx.help_option_names):
            return True
        if isinstance(command, click.Group) and not command.invoke_without_command:
            return False
        return all(self._accepts(param, values.get(param.name)) for param in command.params)

    def _accepts(self, param: click.Parameter, value: Any) -> bool:
        texts = _texts(value)
        if not texts:
            return not param.required
        if param.name == "name" and "=" in texts[0]:
            return False  # as in `secrets set KEY=VALUE`, whose value must not be sent or printed
        if isinstance(param.type, click.Choice):
            return set(texts) <= set(param.type.choices)
        if isinstance(param.type, click.IntRange):
            return all(text.isdecimal() for text in texts)
        return True


def command_words(ctx: click.Context) -> list[str]:
    """Return the words after `jobctl` that lead to a command."""
    if ctx.parent is None:
        return []
    return [*command_words(ctx.parent), ctx.info_name or ""]


def _texts(value: Any) -> Sequence[str]:
    """Return the words that click's parser has assigned to a parameter."""
    if isinstance(value, str):
        return [value]
    return value if isinstance(value, list | tuple) else ()
