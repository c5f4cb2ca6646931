"""Control the service through `systemctl`, in the system's manager or in the user's."""

from __future__ import annotations

import os
import pwd
import re
import shutil
import subprocess
from pathlib import Path
from typing import Final

from actors.errors import ConfigError
from jobd.service.layout import UNIT

_BOOTED: Final = Path("/run/systemd/system")  # as sd_booted(3) decides
_LINGERING: Final = Path("/var/lib/systemd/linger")


class Systemd:
    """A running systemd. Methods raise ConfigError if it rejects a command."""

    def __init__(self, *, is_system: bool) -> None:
        self._is_system = is_system
        self._scope = () if is_system else ("--user",)

    @classmethod
    def find(cls, *, is_system: bool) -> Systemd | None:
        """Return this machine's systemd, or None if the machine doesn't run it."""
        return cls(is_system=is_system) if _BOOTED.is_dir() and shutil.which("systemctl") else None

    @property
    def version(self) -> int:
        """The major version."""
        found = re.search(r"\d+", self._systemctl("--version"))
        return int(found[0]) if found else 0

    @property
    def journal_command(self) -> str:
        """The command that prints the service's log."""
        return " ".join(("journalctl", *self._scope, "--unit", "jobd"))

    def linger(self, user: str) -> bool:
        """Have the user's services run while the user is logged out. Return whether they will."""
        try:
            _run("loginctl", "--no-ask-password", "enable-linger", user)
        except ConfigError:
            return is_lingering()
        return True

    def enable(self, unit: str) -> None:
        """Enable a unit without starting it."""
        self._systemctl("enable", unit)

    def restart(self) -> None:
        """Load the unit, enable it, and start or restart the node."""
        self.reload()
        self.enable(UNIT)
        self._systemctl("restart", UNIT)

    def is_running(self, unit: str = UNIT) -> bool:
        """Return whether a unit is running, or systemd is about to start it again."""
        state = self._systemctl("show", "--property=ActiveState", "--value", unit)
        return state.strip() not in ("failed", "inactive")

    def stop(self, unit: str = UNIT) -> None:
        """Stop and disable a unit."""
        self._systemctl("disable", "--now", unit)

    def reload(self) -> None:
        """Have systemd read the unit files again."""
        self._systemctl("daemon-reload")

    def _systemctl(self, *arguments: str) -> str:
        try:
            return _run("systemctl", *self._scope, *arguments)
        except ConfigError as error:
            error.remedy = f"`{self.journal_command}` may show the cause."
            if not self._is_system:
                error.remedy += " A user's service needs a login session, or lingering."
            raise


def is_lingering() -> bool:
    """Return whether this user's services run while the user is logged out."""
    try:
        return (_LINGERING / pwd.getpwuid(os.geteuid()).pw_name).exists()
    except KeyError:  # a container's user may have no name
        return False


def _run(*command: str) -> str:
    # `su` and `sudo -u` don't set the variable by which systemctl finds the user's manager.
    environment = {"XDG_RUNTIME_DIR": f"/run/user/{os.geteuid()}", **os.environ}
    try:
        return subprocess.run(  # noqa: S603 - fixed programs
            command, env=environment, capture_output=True, text=True, check=True
        ).stdout
    except (OSError, subprocess.CalledProcessError) as error:
        cause = str(getattr(error, "stderr", "") or error).strip()
        raise ConfigError(f"`{' '.join(command)}` failed: {cause}") from None
