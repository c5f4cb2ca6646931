"""One way to read a command line, and whether its command would accept it. Nothing runs here."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, NamedTuple

import click

from jobd.cli.commands import descend
from jobd.cli.destructive import DESTRUCTIVE_VERBS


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

    @property
    def is_group(self) -> bool:
        """Whether the command has commands of its own."""
        return isinstance(self.ctx.command, click.Group)

    @property
    def is_destructive(self) -> bool:
        """Whether the command ends work or removes data."""
        return self.ctx.command.name in DESTRUCTIVE_VERBS

    @property
    def only_shows(self) -> bool:
        """Whether the command's help says that it shows something."""
        return (self.ctx.command.help or "").startswith(("Draw ", "List ", "Print ", "Show "))

    def placeholder(self, param: click.Parameter) -> str:
        """Return the word that stands for a parameter's value in the help."""
        found = re.search(r"\w[\w/=-]*", param.make_metavar(self.ctx))
        return found[0] if found else "VALUE"

    def with_placeholder(self, flag: str) -> list[str]:
        """Return one of the command's flags, with a placeholder if it takes a value."""
        option = self.options[flag]
        return [flag] if option.is_flag else [flag, self.placeholder(option)]

    def flag_error(self) -> click.UsageError | None:
        """Return the error for an unknown flag, or for a missing or unknown value."""
        try:
            values, _, _ = self.ctx.command.make_parser(self.ctx).parse_args(list(self.own_words))
            for option in self.options.values():
                if isinstance(option.type, click.Choice):
                    for text in _texts(values.get(option.name)):
                        option.type.convert(text, option, self.ctx)
        except (click.NoSuchOption, click.BadOptionUsage, click.BadParameter) as error:
            return error
        except click.UsageError:
            return None
        return None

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
