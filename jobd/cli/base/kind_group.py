"""The group of commands for one kind, such as `jobctl schedule`."""

from __future__ import annotations

from typing import Any

import click


class KindGroup(click.Group):
    """A group whose help names its copies of jobctl's own verbs instead of listing them again."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self._verbs: dict[str, str] = {}  # by the name of their copy

    def add_copy(self, command: click.Command, verb: str = "") -> None:
        """Add a command that does what `jobctl VERB` does. By default, they have the same name."""
        self.add_command(command)
        self._verbs[str(command.name)] = verb or str(command.name)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the group's own commands, and then name the verbs."""
        own = {name: each for name, each in self.commands.items() if name not in self._verbs}
        click.Group(commands=own).format_commands(ctx, formatter)
        *others, last = (f"`jobctl {verb}`" for verb in sorted(self._verbs.values()))
        verbs = f"{', '.join(others)} and {last}" if others else last
        kind = "run" if self.name == "runs" else self.name
        formatter.write_paragraph()
        formatter.write_text(f"You can also give {kind}/NAME to {verbs}.")
