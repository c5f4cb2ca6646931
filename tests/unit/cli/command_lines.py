"""Parse a command line with the real commands, without running it."""

from __future__ import annotations

from collections.abc import Sequence

import click


def parse(program: click.Command, words: Sequence[str]) -> click.Context:
    """Return the context of a line's command. Raises click.UsageError."""
    words = list(words)
    command, name, parent = program, program.name, None
    while True:
        if words == ["--help"]:
            return click.Context(command, parent, name)
        ctx = command.make_context(name, words, parent)
        words = [*ctx._protected_args, *ctx.args]
        if not isinstance(command, click.Group) or not words:
            return ctx
        name, found, words = command.resolve_command(ctx, words)
        assert found is not None
        command, parent = found, ctx
