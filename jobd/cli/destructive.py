"""Which commands end work or remove data, and the check that all of them share.

An empty value usually comes from an unset variable. As a name, it could mean the current folder,
any broadcast, or a whole run instead of its step.
"""

from __future__ import annotations

from functools import wraps
from typing import Any, Final

import click
from click.core import ParameterSource

from actors.errors import InvalidInput

DESTRUCTIVE_VERBS: Final = (
    "cancel",
    "delete",
    "delete-group",
    "demote",
    "drain",
    "kill",
    "prune",
    "remove",
    "replace",
    "reset",
    "revoke",
    "skip",
)
_REFERENCES: Final = ("names", "reference", "references")  # such as KIND/NAME and RUN/STEP


def refuse_empty_values(command: click.Command) -> None:
    """Make the destructive commands in a tree check their values before they do anything."""
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            refuse_empty_values(subcommand)
        return
    perform = command.callback
    assert perform is not None, "only a group can do without a function"

    @wraps(perform)
    def checked(**values: Any) -> Any:
        if command.name in DESTRUCTIVE_VERBS or values.get("prunes"):
            _check_values(click.get_current_context())
        return perform(**values)

    command.callback = checked


def _check_values(ctx: click.Context) -> None:
    for param in ctx.command.params:
        name = str(param.name)
        if name == "reason" or ctx.get_parameter_source(name) != ParameterSource.COMMANDLINE:
            continue
        given = ctx.params[name]
        for value in given if isinstance(given, tuple) else (given,):
            if value == "":
                raise _empty(param.get_error_hint(ctx))
            if name in _REFERENCES and "" in value.split("/"):
                raise _empty(f"a part of {value!r}")


def _empty(subject: str) -> InvalidInput:
    return InvalidInput(
        f"{subject} is empty, so nothing was changed",
        remedy="If the value comes from a variable, check that the variable is set.",
    )
