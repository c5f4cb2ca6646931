"""The AppArmor profile that lets the system service create user namespaces.

The profile names no program: systemd puts the service into it, and bubblewrap inherits it. If two
profiles name the same program, the kernel applies neither, which breaks that program for everyone.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.errors import ConfigError
from jobd.node.doctor.apparmor import PROFILE, profile_files, profile_path, restricts_namespaces
from jobd.service.account import administer
from jobd.service.managed_file import ManagedFile, is_edited, remove_file

_KERNEL: Final = "sys/kernel/security/apparmor"
_IGNORED_SUFFIX: Final = ".orig"  # AppArmor loads files with most other suffixes
PROFILE_TEXT: Final = f"""\
# Let jobd.service create the user namespaces in which it isolates jobs.
abi <abi/4.0>,

profile {PROFILE} flags=(unconfined) {{
  userns,
}}
"""


def needed_profile(root: Path) -> ManagedFile | None:
    """Return the profile, unless bubblewrap needs none or has the system's own."""
    if restricts_namespaces(root) and not _is_loaded(root, "bwrap"):
        return ManagedFile(profile_path(root, PROFILE), PROFILE_TEXT)
    return None


def load_profile(path: Path) -> Iterator[str]:
    """Load a profile, and yield the lines for the owner. The service also starts without it."""
    try:
        administer("apparmor_parser", "--replace", "--skip-cache", str(path))
    except ConfigError as error:
        yield f"Warning: the node may be unable to isolate jobs, because {error.message}"
        if not is_edited(path):  # it would make AppArmor's own service fail at each boot
            yield remove_file(path)


def remove_profile(root: Path, name: str) -> Iterator[str]:
    """Delete and unload a profile, and yield the lines for the owner.

    This unloads by name, because the file may be gone, or an edit may have given it the name of
    the system's own profile.
    """
    for path in profile_files(root, name):
        yield remove_file(path, _IGNORED_SUFFIX)
    for compiled in root.glob(f"var/cache/apparmor/*/{name}*"):
        compiled.unlink()
    if _is_loaded(root, name):
        try:
            (root / _KERNEL / ".remove").write_text(name)
        except OSError as error:
            yield f"Warning: the AppArmor profile {name} stays until you reboot: {error.strerror}."
        else:
            yield f"Unloaded the AppArmor profile {name}."


def _is_loaded(root: Path, name: str) -> bool:
    with suppress(OSError):
        lines = (root / _KERNEL / "profiles").read_text(errors="replace").splitlines()
        return any(line.rpartition(" (")[0] == name for line in lines)
    return False
