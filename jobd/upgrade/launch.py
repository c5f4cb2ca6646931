"""The message with which one release starts another. Only append fields, each with a default."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

import msgspec

from actors.errors import ConfigError
from jobd.upgrade.state import State

_VARIABLE: Final = "JOBD_LAUNCH"


class Launch(msgspec.Struct, frozen=True):
    """A start of a node, in the environment variable JOBD_LAUNCH.

    `command` starts the node from the original installation. With `checks_only`, a node asks a
    release whether it could take over from a release that writes these `formats`. The release then
    exits with 0, or with the cause on stderr, and doesn't touch the data directory.
    """

    folder: str
    command: tuple[str, ...]
    state: State
    checks_only: bool = False
    formats: dict[str, int] = {}

    @property
    def overlay(self) -> Path | None:
        """The file with the remote settings, if there are any."""
        name = self.state.running.overlay
        return Path(self.folder, name) if name else None

    @property
    def program(self) -> str:
        """The `jobd` of the state's setup."""
        release = self.state.running.release
        return str(Path(self.folder, release, "bin", "jobd")) if release else self.command[0]

    @property
    def arguments(self) -> list[str]:
        """The command line that starts the node with the state's setup."""
        if not self.state.running.release:
            return list(self.command)
        # Up to 0.6.0, the script names its Python by a path that a move of the data outdates.
        python = Path(self.program).with_name("python")
        return [str(python), self.program, *self.command[1:]]

    @property
    def environment(self) -> dict[str, str]:
        """This process's environment variables, and the message."""
        return {**os.environ, _VARIABLE: msgspec.json.encode(self).decode()}


def take_launch() -> Launch | None:
    """Return the message that started this process, and hide it from child processes."""
    text = os.environ.pop(_VARIABLE, None)
    try:
        return None if text is None else msgspec.json.decode(text, type=Launch)
    except msgspec.DecodeError as error:
        remedy = "Unset the variable. Only the launcher sets it."
        raise ConfigError(f"{_VARIABLE} is not valid: {error}", remedy=remedy) from None
