"""Import a systemd timer and its service as a schedule."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeVar

from jobd.cli.importers.imported import (
    ANY_DELAY,
    ENTER_HOME,
    HOME_NOTE,
    MAY_LEAVE_PROCESSES,
    USER_NOTE,
    Imported,
    without_empty,
)
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.source import is_true, whole
from jobd.cli.importers.systemd_commands import command_of, words_of
from jobd.cli.importers.systemd_time import cron_of, duration_of
from jobd.cli.importers.systemd_units import Units, read_units

T = TypeVar("T")
Values = dict[str, Any]

_PATH_TESTS: Final = {
    "ConditionPathExists": "-e",
    "ConditionPathIsDirectory": "-d",
    "ConditionFileNotEmpty": "-s",
    "ConditionFileIsExecutable": "-x",
}
_COMMANDS: Final = ("ExecStartPre", "ExecStart", "ExecStartPost")
_OUTPUTS: Final = ("journal", "syslog", "inherit", "journal+console")
SETTINGS: Final[Keys] = {
    "Description": same("`description`"),
    **dict.fromkeys(("Documentation", "SyslogIdentifier", "AccuracySec"), same("ignored")),
    **dict.fromkeys(
        ("After", "Before", "Wants", "Requires"),
        noted("JobD neither starts other units nor waits for them"),
    ),
    **dict.fromkeys(("OnFailure", "OnSuccess"), noted("use `jobctl alert add`, or a hook")),
    **dict.fromkeys((*_PATH_TESTS, "ExecCondition"), same("a test that ends the script early")),
    "OnCalendar": same("`trigger.cron` and `timezone`; years are left out"),
    **dict.fromkeys(("OnUnitActiveSec", "OnUnitInactiveSec"), same("`trigger.every`")),
    **dict.fromkeys(
        ("OnBootSec", "OnStartupSec", "OnActiveSec"), noted("the job doesn't run at startup")
    ),
    "Persistent": same("`trigger.catchup`"),
    "RandomizedDelaySec": same("`trigger.jitter`"),
    "Unit": same("the service to read"),
    "Type": refused("a job ends with its command", usual=("oneshot", "simple", "exec", "idle")),
    **dict.fromkeys(_COMMANDS, same("the lines of `shell`")),
    "Nice": same("`renice` in the script"),
    "User": same("`user`"),
    "WorkingDirectory": same("`cwd`"),
    "UMask": same("`umask`"),
    "Environment": same("`environment`"),
    "EnvironmentFile": same("`env_file`"),
    **dict.fromkeys(("TimeoutStartSec", "TimeoutSec", "RuntimeMaxSec"), same("`timeout`")),
    "TimeoutStopSec": same("`kill_grace`"),
    "KillSignal": same("`kill_signal`"),
    "MemoryMax": same("`resources.memory`"),
    "CPUQuota": same("`resources.cpu`"),
    **dict.fromkeys(("Restart", "RestartSec", "StartLimitBurst"), same("`retry`")),
    **dict.fromkeys(
        ("StandardOutput", "StandardError"), noted("output goes to the job's log", usual=_OUTPUTS)
    ),
    **dict.fromkeys(("ExecStop", "ExecStopPost"), refused("use a pipeline with `finally`")),
    "SuccessExitStatus": noted("only the exit code 0 is a success"),
    **dict.fromkeys(("RootDirectory", "RootImage", "BindPaths"), refused("use a container")),
    **dict.fromkeys(
        ("LoadCredential", "LoadCredentialEncrypted"), refused("add a secret to `files`")
    ),
    "StandardInput": refused("redirect the input in the script", usual=("null",)),
}
_START_LIMIT: Final = 5  # systemd's own default
_PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def read_timer(text: bytes, *, file: Path | None = None, timezone: str | None = None) -> Imported:
    """Return the schedule of a timer. Raises Failure."""
    made, units = Imported(), read_units(text, file)
    if units.sections["Timer"] or units.sections["Service"]:
        _Timer(made, units).read(timezone)
    return made


class _Timer:
    """Converts the settings of one timer and its service."""

    def __init__(self, made: Imported, units: Units) -> None:
        self._made, self._units = made, units
        self._all = units.sections["Unit"] | units.sections["Timer"] | units.sections["Service"]
        self._last = {key: values[-1] for key, values in self._all.items()}
        self._name = units.name or self._last.get("Description", "timer")
        self._note = partial(made.note, self._name)
        self._leave_out = partial(made.leave_out, self._name)

    def read(self, timezone: str | None) -> None:
        """Add the schedule."""
        last = self._last
        self._made.look(
            self._name, "", {key: last[key] for key in last if key in SETTINGS}, SETTINGS
        )
        if others := [key for key in last if key not in SETTINGS]:
            self._note(f"the job runs without these settings: {', '.join(others)}")
        if "User" in last:
            self._note(USER_NOTE)
        elif not self._units.is_user:
            self._note("a system service runs as root, but the job runs as the node's user")
        directory = self._one("WorkingDirectory", lambda text: self._filled(text.removeprefix("-")))
        directory = directory or ("~" if self._units.is_user else "/")
        spec = {
            "description": last.get("Description"),
            "type": "command",
            "shell": self._script(is_at_home=directory == "~"),
            "user": self._one("User", self._filled),
            "cwd": None if directory == "~" else directory,
            "umask": last["UMask"].zfill(3)[-3:] if "UMask" in last else None,
            "ignore": [MAY_LEAVE_PROCESSES],
            **self._environment(),
            **self._limits(),
            "retry": self._retry(),
            "trigger": self._trigger(timezone),
        }
        self._made.add_or_draft(self._name, spec)

    def _each(self, key: str, convert: Callable[[str], T]) -> list[T]:
        """Convert the values of a setting, and report the values that have no equivalent."""
        found = []
        for value in self._all.get(key, ()):
            try:
                found.append(convert(value))
            except ValueError as e:
                self._leave_out(f"{key}={value}: {e}")
        return found

    def _one(self, key: str, convert: Callable[[str], T]) -> T | None:
        return next(reversed(self._each(key, convert)), None)

    def _filled(self, text: str) -> str:
        """Replace specifiers such as `%i`. Raises ValueError."""
        name = self._last.get("Unit", self._units.name).removesuffix(".service")
        prefix, _, instance = name.replace("%i", self._units.name.partition("@")[2]).partition("@")
        name = f"{prefix}@{instance}" if instance else prefix
        known = {"%": "%", "p": prefix, "N": name, "n": name and f"{name}.service", "i": instance}
        known |= {"I": instance.replace("-", "/"), "h": str(Path.home())}
        for letter in re.findall("%([A-Za-z%])", text):
            if not known.get(letter):
                raise ValueError(f"replace %{letter} with its value")
            if letter == "h":
                self._note("%h is replaced with your home directory on this machine")
        return re.sub("%([A-Za-z%])", lambda found: known[found[1]], text)

    def _path_test(self, flag: str, path: str) -> str:
        if path.startswith("|"):
            raise ValueError("test the alternatives in the script")
        sign = "! " if path.startswith("!") else ""
        return f"[ {sign}{flag} {shlex.quote(self._filled(path.removeprefix('!')))} ]"

    def _script(self, *, is_at_home: bool) -> str:
        if "ExecStart" not in self._all:
            self._leave_out("no ExecStart: import `systemctl cat NAME.timer NAME.service`")
        if "ExecStartPost" in self._all and self._last.get("Type") != "oneshot":
            self._note("ExecStartPost: it runs after ExecStart has ended")
        command = partial(
            command_of, fill=self._filled, has_user=self._last.get("User", "root") != "root"
        )
        tests = [
            test
            for key, flag in _PATH_TESTS.items()
            for test in self._each(key, partial(self._path_test, flag))
        ]
        lines = [f"{test} || exit 0" for test in tests + self._each("ExecCondition", command)]
        if lines:
            self._note("if a condition is not met, the job does nothing and succeeds")
        if is_at_home:
            self._note(HOME_NOTE)
            lines.insert(0, ENTER_HOME)
        if nice := self._one("Nice", int):
            lines.append(f"renice -n {nice} -p $$ > /dev/null || true")
        lines += [line for key in _COMMANDS for line in self._each(key, command)]
        script = "\n".join(lines)
        if re.search(r" \$\w", script):
            self._note("quotes inside the value of a $VARIABLE don't group its words")
        return f"set -ef\n{script}\n" if len(lines) > 1 or "$" in script else script

    def _environment(self) -> Values:
        lines = self._each("Environment", lambda line: list(map(self._filled, words_of(line))))
        variables = dict(word.split("=", 1) for words in lines for word in words if "=" in word)
        files = []
        for path in self._each("EnvironmentFile", self._filled):
            if path.startswith("-") and not os.access(path[1:], os.F_OK):
                self._note(
                    f"EnvironmentFile: the optional {path[1:]} was not found, and is ignored"
                )
            else:
                files.append(path.removeprefix("-"))
                self._note("`env_file` is read only when you apply, and `environment` overrides it")
        return {"environment": {"PATH": _PATH} | variables, "env_file": files}

    def _limits(self) -> Values:
        timeouts = (
            ["TimeoutStartSec", "TimeoutSec"]
            if self._last.get("Type") == "oneshot"
            else ["RuntimeMaxSec"]
        )
        memory = self._last.get("MemoryMax", "").replace("infinity", "")
        resources = without_empty(
            {
                "memory": whole(memory) or re.sub("[KMGT]$", r"\g<0>iB", memory),
                "cpu": self._one("CPUQuota", lambda share: float(share.removesuffix("%")) / 100),
            }
        )
        if resources:
            self._note("JobD also reserves the full amount of `resources`")
        return {
            "timeout": next(
                (self._one(key, duration_of) for key in timeouts if key in self._all), None
            ),
            "kill_grace": self._one("TimeoutStopSec", duration_of) or "90s",
            "kill_signal": self._last.get("KillSignal", "").removeprefix("SIG"),
            "resources": resources,
        }

    def _retry(self) -> Values:
        restart = self._last.get("Restart", "no")
        if restart == "no":
            return {}
        attempts = whole(self._last.get("StartLimitBurst")) or _START_LIMIT
        self._note(
            f"Restart={restart}: the job is retried after any failure, up to {attempts} attempts"
        )
        delay = self._one("RestartSec", duration_of) or "100ms"
        return {"max_attempts": attempts, "backoff": "constant", "delay": delay, "jitter": "none"}

    def _trigger(self, timezone: str | None) -> Values:
        events = self._each("OnCalendar", cron_of)
        intervals = self._each("OnUnitActiveSec", duration_of)
        intervals += self._each("OnUnitInactiveSec", duration_of)
        zones = {zone or timezone for _, zone in events}
        if len(zones) + len(intervals) > 1:
            self._leave_out("create a separate schedule for each time zone and interval")
        if "OnUnitInactiveSec" in self._all:
            self._note(
                "OnUnitInactiveSec: the interval counts from a run's start, not from its end"
            )
        when: Values = {}
        if events:
            crons, zone = [cron for cron, _ in events], events[0][1] or timezone
            when = {"cron": crons if len(crons) > 1 else crons[0], "timezone": zone}
            if zone is None:
                self._note(
                    "systemd uses the machine's local time, but JobD uses UTC: pass --timezone"
                )
            elif zone != "UTC":
                when["dst"] = {"gap": "skip"}
        elif intervals:
            when = {"every": intervals[0]}
        elif "OnCalendar" not in self._all:
            self._leave_out("there is no timer that repeats: set `trigger.cron` or `every`")
        persistent = self._last.get("Persistent")
        catches_up = is_true(persistent) or persistent == "1" or not events
        if not catches_up:
            self._note("a run that is due while JobD is asleep or down is missed: see `catchup`")
        return without_empty(
            {
                **when,
                "jitter": self._one("RandomizedDelaySec", duration_of),
                "overlap": "queue_one",  # a timer that elapses during a run fires again after it
                "catchup": {"mode": "last", "window": ANY_DELAY}
                if catches_up
                else {"mode": "none"},
            }
        )
