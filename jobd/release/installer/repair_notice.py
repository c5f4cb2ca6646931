"""Make the commands explain the repair when an upgrade of the system has removed their Python."""

from __future__ import annotations

import shlex
import shutil
import sys
from pathlib import Path
from typing import Final

from .environment import sync
from .installation import COMMANDS, SYSTEM, Installation
from .manifest import ARCHIVE_COPY
from .programs import program

# systemd doesn't restart the service after the exit code 78.
_SCRIPT: Final = """\
#!/bin/sh
[ -x {python} ] && exec {command} "$@"
echo "error: JobD's Python is gone, probably after an upgrade of the system" >&2
printf 'Your data is unchanged. To repair the installation, run: %s\\n' {repair} >&2
exit 78
"""


def add_repair_notice(folder: Path, installation: Installation, *, runs_node: bool) -> None:
    """Put a script in front of each command, unless the installation has its own Python."""
    python = program(folder, "python")
    if sys.platform == "win32" or installation.root.resolve() in python.resolve().parents:
        return
    repair = ["sudo"] if installation is SYSTEM else []
    repair += ["python3", str(installation.root / ARCHIVE_COPY)]
    repair += [] if runs_node else ["--login"]
    (folder / "libexec").mkdir(exist_ok=True)
    for name in COMMANDS:
        command, new = folder / "libexec" / name, folder / "libexec" / f".{name}.new"
        if not command.exists():
            shutil.copy(program(folder, name), new)
            new.replace(command)
        words = {"python": str(python), "command": str(command), "repair": shlex.join(repair)}
        new.write_text(_SCRIPT.format_map({k: shlex.quote(v) for k, v in words.items()}), "utf-8")
        new.chmod(0o755)
        sync(folder)
        new.replace(program(folder, name))
