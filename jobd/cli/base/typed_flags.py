"""Name a key of a spec by the flag that has set it on the command line."""

from __future__ import annotations

from typing import Any, Final

import click
from click.core import ParameterSource

# A flag stands for its key and for all keys below that key.
_FLAGS: Final = {
    "artifacts": ("--get",),
    "cache": ("--cache",),
    "checkpoint": ("--resumable", "--checkpoint"),
    "code": ("--code",),
    "files": ("--send", "--dataset", "--from-job"),
    "input": ("--input",),
    "isolated": ("--isolated",),
    "module": ("--module",),
    "name": ("--name",),
    "notify": ("--notify",),
    "placement.node": ("--node",),
    "placement.pool": ("--pool",),
    "ports": ("-p",),
    "preempt": ("--preempt",),
    "project": ("--project",),
    "resources.cpu": ("--cpu",),
    "resources.gpu": ("--gpu", "--gpu-memory"),
    "resources.gpu.memory": ("--gpu-memory",),
    "resources.memory": ("--memory",),
    "trigger.event": ("--on-event",),
    "user": ("--user",),
    "volumes": ("-v",),
}
_OF_COMMAND: Final = ("cmd", "args", "shell", "command", "module", "code", "name", "files")


def label_of(path: str, *, has_file: bool) -> str:
    """Return the flag for a path such as `$.resources.gpu`, the path itself, or "" for neither."""
    keys = path.partition("[")[0].split(".")[1:]
    typed = _typed_flags()
    if keys[:1] == ["environment"] and (flag := _flag_of_variable(keys[-1], typed)):
        return flag
    for length in range(len(keys), 0, -1):
        for flag in _FLAGS.get(".".join(keys[:length]), ()):
            if flag in typed:
                return flag
    is_implied = bool(keys) and keys[0] in _OF_COMMAND and not (has_file or "--file" in typed)
    return "" if path == "$" or is_implied else path


def _flag_of_variable(name: str, typed: dict[str, Any]) -> str:
    for flag in ("--env", "--secret"):
        if any(str(pair).partition("=")[0] == name for pair in typed.get(flag, ())):
            return f"{flag} {name}"
    return ""


def _typed_flags() -> dict[str, Any]:
    """Return the values of the flags on the command line, under all of their spellings."""
    context = click.get_current_context(silent=True)
    if context is None:
        return {}
    return {
        flag: context.params.get(option.name)
        for option in context.command.params
        if option.name and context.get_parameter_source(option.name) is ParameterSource.COMMANDLINE
        for flag in option.opts
    }
