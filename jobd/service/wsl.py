"""The steps in Windows that a node under WSL 2 needs, and that JobD can't take from inside."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

WINDOWS_REMAINS: Final = (
    "If you have set Windows up for the node, run `Unregister-ScheduledTask JobD` in PowerShell,\n"
    "turn sleep and hibernation on again, and undo your changes to %UserProfile%\\.wslconfig.\n"
    "`Remove-NetFirewallHyperVRule -DisplayName JobD` closes any ports that you have opened."
)
_WSL_CREATOR: Final = "{40E0AC32-46A5-438A-A0B2-2B479E8F2E90}"  # the same on every PC


def is_under_wsl(kernel_release: str) -> bool:
    """Return whether this is Microsoft's kernel for WSL."""
    return "microsoft" in kernel_release.lower()


def windows_steps(
    environment: Mapping[str, str], *, has_systemd: bool, ports: Sequence[str]
) -> str:
    """Return the instructions for the owner of the PC. Other machines connect to `ports`."""
    name = environment.get("WSL_DISTRO_NAME")  # sudo removes it
    distribution = f"--distribution {name} " if name else ""
    paragraphs = [
        "WSL 2 stops when you close its last terminal, and Windows may go to sleep under a job.\n"
        "To prevent both, set `instanceIdleTimeout=-1` under `[general]` in\n"
        "%UserProfile%\\.wslconfig, and run these commands in PowerShell as an administrator:",
        "  wsl --update\n"
        "  wsl --shutdown\n"
        "  $wsl = New-ScheduledTaskAction -Execute wsl.exe"
        f" -Argument '{distribution}--exec true'\n"
        "  $always = New-ScheduledTaskSettingsSet"
        " -AllowStartIfOnBatteries -DontStopIfGoingOnBatteries\n"
        "  Register-ScheduledTask JobD -Force -Action $wsl -Settings $always"
        " -Trigger (New-ScheduledTaskTrigger -AtLogOn)\n"
        "  Start-ScheduledTask JobD\n"
        "  powercfg /change standby-timeout-ac 0\n"
        "  powercfg /change hibernate-timeout-ac 0",
        "The task starts WSL 2 each time you log in. `wsl --shutdown` also stops Docker Desktop.\n"
        "If you use it, restart it, and turn on its setting to start when you sign in.",
    ]
    if not name:
        paragraphs.append(
            "If this is not your default distribution, add `--distribution NAME` before `--exec`."
        )
    if not has_systemd:
        paragraphs.append(
            "To run the node as a service, set `systemd=true` under `[boot]` in /etc/wsl.conf,\n"
            "run `wsl --shutdown` in Windows, and run `jobd install` again."
        )
    if ports:
        paragraphs += [
            "Other machines can't reach WSL 2 by default. On Windows 11 22H2 or later, set\n"
            "`networkingMode=mirrored` under `[wsl2]` in %UserProfile%\\.wslconfig, run\n"
            "`wsl --shutdown` and `Start-ScheduledTask JobD`, and open the Hyper-V firewall:",
            "  New-NetFirewallHyperVRule -DisplayName JobD -Direction Inbound -Action Allow"
            f" -VMCreatorId '{_WSL_CREATOR}' -Protocol TCP -LocalPorts {','.join(ports)}",
            "Or run a VPN inside WSL 2.",
        ]
    return "\n\n".join(paragraphs)
