"""The files on the head from which a new gateway learns that an attempt has never run.

A waiting attempt has one empty file, its permit, which only one process can remove. Either its own
gateway removes it and gives the launch out, or a successor removes it and reports that the attempt
hasn't started. Nothing is synced, so a permit is valid only until the machine restarts.

If the holder confirmed each start instead, this knowledge would survive the loss of the head, but
no waiting job could start while the holder is asleep.
"""

from __future__ import annotations

import hashlib
import os
import stat
import time
from contextlib import suppress
from pathlib import Path

from actors.limits import RAY_GATEWAY_KEEP_S


class StartPermits:
    """The permits in a directory that all gateways of one pool use in turn."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        with suppress(OSError):
            for path in self._own_directory().iterdir():
                if path.stat().st_mtime < time.time() - RAY_GATEWAY_KEEP_S:
                    path.unlink()

    def issue(self, key: str) -> bool:
        """Create an attempt's permit, and return whether that was possible."""
        try:
            self._path(key).touch()
        except OSError:
            return False
        return True

    def take(self, key: str) -> bool:
        """Remove an attempt's permit, and return whether this call has removed it."""
        try:
            self._path(key).unlink()
        except OSError:
            return False
        return True

    def _path(self, key: str) -> Path:
        boot = Path("/proc/sys/kernel/random/boot_id").read_bytes()
        return self._own_directory() / hashlib.sha256(boot + key.encode()).hexdigest()

    def _own_directory(self) -> Path:
        self._directory.mkdir(0o700, exist_ok=True)
        status = self._directory.lstat()
        if status.st_uid != os.geteuid() or not stat.S_ISDIR(status.st_mode):
            raise PermissionError(f"{self._directory} is not this user's directory")
        return self._directory
