"""Read AppArmor's state, and report the harmful profile that the installer of 0.5.0 wrote.

`root` is the root folder of the machine.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, problem

PROFILE: Final = "jobd-service"
OLD_PROFILE: Final = "jobd-bwrap"
# With the dash, systemd starts the service even if the profile isn't loaded.
UNIT_SETTING: Final = f"AppArmorProfile=-{PROFILE}"
_ROOT: Final = Path("/")


def profile_path(root: Path, name: str) -> Path:
    """Return the file from which AppArmor loads a profile at each boot."""
    return root / "etc/apparmor.d" / name


def profile_files(root: Path, name: str) -> list[Path]:
    """Return a profile's files. AppArmor also loads the copy that uninstalling 0.5.0 saved."""
    paths = (profile_path(root, each) for each in (name, f"{name}.saved"))
    return [path for path in paths if path.exists()]


def restricts_namespaces(root: Path) -> bool:
    """Return whether only programs with a profile may use user namespaces, as on Ubuntu."""
    return _read(root / "proc/sys/kernel/apparmor_restrict_unprivileged_userns") == "1"


def namespace_remedy(root: Path = _ROOT) -> str:
    """Return the remedy if AppArmor may be keeping this process from isolating jobs."""
    profiles = _read(root / "proc/self/attr/apparmor/current").partition(" ")[0].split("//&")
    if not restricts_namespaces(root) or profiles == [PROFILE]:
        return ""
    if PROFILE in profiles:
        return (
            "With kernel.apparmor_restrict_unprivileged_unconfined, the service's AppArmor profile "
            "has no effect. Enable Ubuntu's profile bwrap-userns-restrict, and restart the node."
        )
    if profile_path(root, PROFILE).exists():
        return (
            "AppArmor lets only the system service isolate jobs, so check that service while it "
            f"runs. If it fails too, make sure that its unit has `{UNIT_SETTING}`, and run "
            "`sudo jobd install`."
        )
    return (
        "AppArmor restricts user namespaces. Install JobD 0.6.0 or later with sudo, whose systemd "
        "service gets an exception. For any other node, enable Ubuntu's profile "
        "bwrap-userns-restrict, which applies to all users and can disturb Flatpak."
    )


def apparmor(_: Subject, root: Path = _ROOT) -> Iterator[Finding]:
    """Find the old profile. Only root can remove it, so it survives a remote upgrade."""
    for path in profile_files(root, OLD_PROFILE):
        yield problem(
            "apparmor",
            f"{path} lets all users create user namespaces, and conflicts with a profile of "
            "Ubuntu 26.04, which can keep you from logging in to the desktop",
            "Install this release on the machine itself: run `sudo ./scripts/install` in its "
            "checkout, or paste the line from `jobctl invite --node`. If the machine needs no "
            f"isolated jobs, you can instead run `sudo rm {path}` and reboot.",
        )


def _read(path: Path) -> str:
    with suppress(OSError):
        return path.read_text(errors="replace").strip()
    return ""
