"""Let the shell complete the paths that commands take as plain text."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click
from click.types import StringParamType

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

# Besides FILE and DIR: a job's command, an app's module, and options that often hold a local path.
_WITH_PATHS: Final = frozenset({"words", "target", "--send", "--get", "--cwd", "--volume"})


class _LocalPath(StringParamType):
    """Unlike `click.Path`, this checks nothing, because the text may be something else too."""

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem[str]]:
        """Leave the completion to the shell."""
        from click.shell_completion import CompletionItem

        return [CompletionItem(incomplete, type="dir" if param.metavar == "DIR" else "file")]


LOCAL_PATH: Final = _LocalPath()


def complete_paths(command: click.Command) -> None:
    """Turn on the completion of paths for a command and its subcommands."""
    for param in command.params:
        forms = set((param.metavar or "").split("|"))
        is_path = forms & {"FILE", "DIR"} or _WITH_PATHS.intersection(param.opts)
        if is_path and param.type is click.STRING:
            param.type = LOCAL_PATH
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            complete_paths(subcommand)


class SpecFilesCommand(click.Command):
    """A command such as `apply`, whose files also complete without `-f`."""

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem[str]]:
        """Complete an option, or else a path."""
        from click.shell_completion import CompletionItem

        if incomplete.startswith("-"):
            return super().shell_complete(ctx, incomplete)
        return [CompletionItem(incomplete, type="file")]
