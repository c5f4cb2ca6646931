"""Name each change of the installer that `jobd uninstall` keeps, and how to undo it.

docs/operations/systemd.md lists all changes.
"""

from __future__ import annotations

import os
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path

from jobd.node.config import Config
from jobd.release.installed import own_installation
from jobd.release.installer.installation import COMMANDS, SYSTEM, saved_command, user_installation
from jobd.service.account import system_user
from jobd.service.layout import Layout
from jobd.service.packages import PACKAGES
from jobd.service.sharing import remains_of_sharing
from jobd.service.systemd import is_lingering
from jobd.service.wsl import WINDOWS_REMAINS, is_under_wsl


def remains(layout: Layout, config: Config) -> Iterator[str]:
    """Yield the lines for the owner. The commands in them work in this order."""
    yield f"Kept the configuration in {layout.config} and the data in {config.node.data}."
    if layout.is_system:
        yield from _of_system_service(layout, config)
    elif is_lingering():
        yield "Kept lingering on. Unless your other services need it, run:"
        yield "  loginctl disable-linger"
    yield from _of_installation()
    if config.http.public or config.http.local:
        yield "If you have opened ports for the node in a firewall, close them."
    if is_under_wsl(os.uname().release):
        yield WINDOWS_REMAINS


def _of_system_service(layout: Layout, config: Config) -> Iterator[str]:
    if layout.home is not None and layout.home.exists():
        yield f"Kept the jobs' home directory {layout.home}, which may hold large caches."
    if user := system_user():
        yield from remains_of_sharing(map(Path, config.execution.container.volume_roots), user)
        yield f"Kept the user and the group {user.pw_name}. Once you have deleted their files, run:"
        yield f"  sudo userdel {user.pw_name}"
    for program, (package, _) in PACKAGES.items():
        if shutil.which(program):
            yield f"Kept the package {package}, which your desktop or other programs may need."


def _of_installation() -> Iterator[str]:
    """Yield the lines that tell the owner how to remove the programs, if the installer put them."""
    for each in (SYSTEM, user_installation()):
        if each.root.resolve() == own_installation():
            paths = [str(each.root), *(str(each.commands / name) for name in COMMANDS)]
            yield "Kept the programs. To remove them as well, run:"
            yield f"  {'sudo ' if each is SYSTEM else ''}rm -r {shlex.join(paths)}"
            for command in (each.commands / name for name in COMMANDS):
                if os.path.lexists(saved := saved_command(command)):
                    yield f"Your earlier {command} is in {saved}. Move it back if you need it."
