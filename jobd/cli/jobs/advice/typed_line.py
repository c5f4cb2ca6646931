"""The command line that has submitted a job, from which jobctl derives a better line."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any, NamedTuple

from jobd.cli.base.ending import jobctl_line
from jobd.cli.specs.documents import Document, findings


class TypedLine(NamedTuple):
    """`verb` is `run` or `job create`, and `spec` still has the paths of this machine."""

    verb: Sequence[str]
    arguments: Sequence[str]
    command: Sequence[str]  # the arguments that are the job's command
    sending_flags: Sequence[str]
    spec: dict[str, Any] | Document

    def with_flags(self, *flags: str) -> str:
        """Return the line with further flags."""
        before, after = self._around_command()
        # The node would refuse another spec under the same key.
        before, after = (_without(part, "--idempotency-key") for part in (before, after))
        if "--project" in flags:
            before = _without(before, "--send", (".", "./"))
        return jobctl_line(*self.verb, *flags, *before, *self.command, *after)

    def without(self, *flags: str) -> TypedLine:
        """Return the line without some flags and their values."""
        before, after = self._around_command()
        for flag in flags:
            before, after = _without(before, flag), _without(after, flag)
        return self._replace(arguments=[*before, *self.command, *after])

    def without_switch(self, flag: str) -> TypedLine:
        """Return the line without a flag that takes no value."""
        before, after = ([e for e in part if e != flag] for part in self._around_command())
        return self._replace(arguments=[*before, *self.command, *after])

    def with_command(self, command: Sequence[str]) -> TypedLine:
        """Return a line that runs another command."""
        before, after = self._around_command()
        return self._replace(arguments=[*before, *command, *after], command=command)

    def in_shell(self) -> str:
        """Return the line that gives the command, which is a single word, to a shell."""
        return self.with_command(["sh", "-c", *self.command]).with_flags()

    def would_take(self, **program: str) -> bool:
        """Return whether the line's other flags are valid for another type of job."""
        assert isinstance(self.spec, dict), "only a line without -f has a command"
        others = {key: self.spec[key] for key in self.spec.keys() - {"args", "cmd", "shell"}}
        problems, _ = findings(Document("-", 1, json.dumps(others | program).encode()))
        return not problems

    def _around_command(self) -> tuple[Sequence[str], Sequence[str]]:
        size = len(self.command)
        for start in reversed(range(len(self.arguments) + 1)):
            if list(self.arguments[start : start + size]) == list(self.command):
                return self.arguments[:start], self.arguments[start + size :]
        raise AssertionError("the parser takes a command only in one piece")


def _without(arguments: Sequence[str], flag: str, values: Sequence[str] = ()) -> list[str]:
    """Remove a flag and its value. With `values`, other uses of the flag stay."""
    kept: list[str] = []
    remaining = iter(arguments)
    for argument in remaining:
        name, equals, value = argument.partition("=")
        if name != flag:
            kept.append(argument)
            continue
        if not equals:
            value = next(remaining, "")
        if values and value not in values:
            kept += [flag, value]
    return kept
