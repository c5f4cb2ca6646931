"""The text of the polkit rules, and of the unit that docs/reference/configuration.md explains."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from actors.limits import SHUTDOWN_GRACE_S
from jobd.node.doctor.apparmor import UNIT_SETTING
from jobd.system.user_folders import SYSTEM_USER

# Before `DelegateSubgroup`, systemd can't restart a service that has divided its cgroup among jobs.
DELEGATES_SINCE: Final = 254
POLKIT_RULE: Final = f"""\
// Let the JobD node keep this machine awake while it runs jobs.
polkit.addRule(function (action, subject) {{
    if (action.id == "org.freedesktop.login1.inhibit-block-sleep" &&
        subject.user == "{SYSTEM_USER}") {{
        return polkit.Result.YES;
    }}
}});
"""
# polkit 0.105, as in Ubuntu 22.04, reads no JavaScript.
OLD_POLKIT_RULE: Final = f"""\
[Let the JobD node keep this machine awake while it runs jobs]
Identity=unix-user:{SYSTEM_USER}
Action=org.freedesktop.login1.inhibit-block-sleep
ResultAny=yes
ResultInactive=yes
ResultActive=yes
"""
# Job supervisors ignore SIGTERM, so each shutdown of the machine would wait up to 90 s for them.
# A user's service needs no such step: systemd kills all that remains of a user's manager.
_KILL_AT_SHUTDOWN: Final = (
    "ExecStopPost=-+/bin/sh -c "
    "'if systemctl is-system-running | grep -qx stopping; then systemctl kill -s KILL %n; fi'"
)
_PLAIN: Final = re.compile(r"[\w./=:@+-]+")


def unit_text(
    command: Sequence[str],
    data: Path,
    *,
    is_system: bool,
    version: int,
    groups: Sequence[str] = (),
    has_profile: bool = False,
) -> str:
    """Return the unit for a version of systemd. Only a system service joins the `groups`.

    - `SyslogIdentifier` names the journal's lines after JobD, even if the launcher is the main
      process.
    - `DelegateSubgroup` keeps the node's process out of the cgroups that it divides among jobs.
    - The node's address may appear long after `network.target`. Until then the node exits with 75,
      and `RestartSec` and `StartLimitIntervalSec` make systemd keep trying.
    - The exit codes in `RestartPreventExitStatus` need a repair, so a restart wouldn't help.
    - `After` keeps the container engine running while jobs stop at a shutdown.
    """
    unit = ["Description=JobD node", "StartLimitIntervalSec=0"]
    service = [
        f"ExecStart={' '.join(_word(word).replace('$', '$$') for word in command)}",
        "SyslogIdentifier=jobd",
        "Restart=on-failure",
        "RestartSec=2",
        "RestartPreventExitStatus=65 73 78",
        f"TimeoutStopSec={SHUTDOWN_GRACE_S + 15}",
        "KillMode=process",
        "OOMPolicy=continue",
    ]
    if version >= DELEGATES_SINCE:
        service += ["Delegate=yes", "DelegateSubgroup=jobd-main"]
    if is_system:
        unit += [
            "After=network.target time-sync.target",
            "After=dbus.service docker.service containerd.service",
            "Wants=time-sync.target",
            f"RequiresMountsFor={_word(str(data))}",
        ]
        service += [_KILL_AT_SHUTDOWN, f"User={SYSTEM_USER}"]
        service += [f"SupplementaryGroups={' '.join(groups)}"] if groups else []
        service += [UNIT_SETTING] if has_profile else []
    install = [f"WantedBy={'multi-user' if is_system else 'default'}.target"]
    sections = {"Unit": unit, "Service": service, "Install": install}
    return "\n".join("\n".join([f"[{name}]", *lines, ""]) for name, lines in sections.items())


def _word(text: str) -> str:
    """Quote a word as systemd.syntax(7) requires, and escape its specifiers."""
    if _PLAIN.fullmatch(text):
        return text
    escaped = text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
    return f'"{escaped}"'.replace("%", "%%")
