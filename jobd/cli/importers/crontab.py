"""Import crontab(5) files: the output of `crontab -l`, or /etc/crontab with its user column."""

from __future__ import annotations

import re
import shutil
from pathlib import Path, PurePosixPath
from typing import Any, Final

from actors.core.spec.shebang import AS_TYPED
from actors.limits import CRON_EXPRESSIONS
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.importers.imported import ENTER_HOME, HOME_NOTE, USER_NOTE, Imported
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.source import read_text

# A setting applies to the lines below it. Any other setting is a variable for the commands.
_NO_MAIL: Final = noted("output is not mailed: use `jobctl job logs`, and `jobctl alert add`")
SETTINGS: Final[Keys] = {
    "CRON_TZ": same("`trigger.timezone`"),
    "RANDOM_DELAY": same("`trigger.jitter`, in minutes"),
    "SHELL": same("the shell of the command"),
    "HOME": same("`cwd`; the default is the home directory"),
    "PATH": same("`environment`; the default is `/usr/bin:/bin`"),
    "USER": same("ignored: cron doesn't let you set these either"),
    "LOGNAME": same("ignored: cron doesn't let you set these either"),
    "MAILTO": _NO_MAIL,
    "MAILFROM": _NO_MAIL,
    "CONTENT_TYPE": _NO_MAIL,
    "CONTENT_TRANSFER_ENCODING": _NO_MAIL,
}
_BOTH_DAYS: Final = "1-7 * */7"
LINE: Final[Keys] = {
    "five fields": same("`trigger.cron`; if the clock skips 02:30, it runs at 03:30, not 03:00"),
    "@daily": same("`trigger.cron`, like the other shortcuts except `@reboot`"),
    "@reboot": refused("JobD can't start a job at boot: use a systemd unit"),
    _BOTH_DAYS: refused("cron requires both day fields to match, but in JobD either is enough"),
    "user": same("`user`, which needs a node that runs as root"),
    "command": same("`shell`, or `cmd` with the file's own SHELL"),
    "%": same("the command's standard input"),
    "-n": noted("JobD sends no mail"),
    "-q": noted("JobD has no cron log"),
    "-s": same("`trigger.overlap: skip`"),
}
_SETTING: Final = re.compile(r"""\s*(["']?)([A-Za-z_]\w*)\1\s*=\s*(.*?)\s*""", re.DOTALL)
_QUOTED: Final = re.compile(r"""(["'])(.*)\1""", re.DOTALL)
_PERCENT: Final = re.compile(r"(?<!\\)%")
_FLAG: Final = re.compile(r"-([nqs])\s+")
_OF_CRON: Final = SETTINGS.keys() - {"PATH"}
_CONDITION: Final = re.compile(
    r"\[ .*? \]|(?<![^\s;&|({])"
    r"(cd|test -\w|command -v|set( [-+]\w*o)?|source|\.|umask|sleep|(\S*/)?flock( -\S+| \d+)*)"
    r" [^\s;&|]+( > ?/dev/null)?"
)
_WRAPPERS: Final = frozenset(
    [
        "!",
        "/dev/null",
        "bash",
        "cd",
        "command",
        "env",
        "exec",
        "export",
        "if",
        "ionice",
        "nice",
        "sh",
        "sudo",
        "test",
        "then",
    ]
)
# What a command of /etc begins with, behind its user; few programs have such an argument.
_BEGINNINGS: Final = frozenset({"[", "bash", "cd", "command", "if", "nice", "php", "python3", "sh"})
_ACCOUNTS: Final = frozenset({"root", "www-data", "nobody", "daemon", "postgres", "mysql"})


def read_crontab(
    text: bytes, *, system: bool = False, file: Path | None = None, timezone: str | None = None
) -> Imported:
    """Return a schedule for each line; `system` files name a user before the command.

    One that lies in a `cron.d`, or names root there, or another account that is not a program, is
    such a file. Raises Failure for an anacrontab.
    """
    made = Imported()
    settings = {"CRON_TZ": timezone} if timezone else {}
    lines = [line.strip() for line in read_text(text).split("\n")]
    is_entry = [bool(line) and line[0] != "#" and not _SETTING.fullmatch(line) for line in lines]
    first_words = [
        _command(line)[:2] for line, is_one in zip(lines, is_entry, strict=True) if is_one
    ]
    if not system and (
        _is_of_etc(file) or any(len(words) > 1 and words[0] in _ACCOUNTS for words in first_words)
    ):
        made.note("all", "the lines have a user column, so the file is read as with --system")
        system = True
    for number, (line, is_one) in enumerate(zip(lines, is_entry, strict=True), 1):
        about = f"line {number}"
        if is_one:
            _line(made, about, line, settings, system=system)
        elif setting := _SETTING.fullmatch(line):
            quoted = _QUOTED.fullmatch(setting[3])
            name, value = setting[2], quoted[2] if quoted else setting[3]
            if name == "START_HOURS_RANGE":
                raise Failure(
                    "this is an anacrontab, whose lines begin with a period and a delay",
                    remedy="Create a schedule for each line: see `jobctl job create --help`.",
                    exit_code=INVALID_SPEC,
                )
            settings[name] = value
            made.look(about, "", {name: value} if name in SETTINGS else {}, SETTINGS)
    _merge_times(made)
    return made


def _merge_times(made: Imported) -> None:
    """Merge schedules that differ only in their times. The first schedule gives the name."""
    groups: dict[str, list[dict[str, Any]]] = {}
    for spec in made.specs:
        rest = {**spec, "name": "", "trigger": {**spec["trigger"], "cron": ""}}
        may_overlap = spec["trigger"]["overlap"] == "allow"  # `-s` applies to each line separately
        groups.setdefault(repr(rest if may_overlap else spec), []).append(spec)
    made.specs = []
    for group in groups.values():
        for start in range(0, len(group), CRON_EXPRESSIONS):
            first, *others = group[start : start + CRON_EXPRESSIONS]
            if others:
                first["trigger"]["cron"] = [each["trigger"]["cron"] for each in (first, *others)]
                made.note(
                    first["name"], "several lines are merged: if times coincide, it runs once"
                )
            made.specs.append(first)


def _is_of_etc(file: Path | None) -> bool:
    path = file.absolute() if file else Path()
    return path.parent.name == "cron.d" or path == Path("/etc/crontab")


def _command(line: str) -> list[str]:
    """Return the words behind the times of a line."""
    return line.split()[1 if line.startswith("@") else 5 :]


def _line(made: Imported, about: str, line: str, settings: dict[str, str], *, system: bool) -> None:
    count = 1 if line.startswith("@") else 5
    parts = line.split(None, count + system)
    if len(parts) <= count + system:
        made.leave_out(about, "the line has no command")
        return
    when, command = " ".join(parts[:count]).removeprefix("-"), parts[-1]
    if is_refused := when.lower() == "@reboot" or _wants_both_days(when):
        key = when.lower() if when.startswith("@") else _BOTH_DAYS
        made.leave_out(about, f"{when}: {LINE[key].says}")
    if not system and (user := _perhaps_user(_command(line))):
        made.note(about, f"if {user} is a user and not a program, add --system")
    overlap = "allow"
    while flag := _FLAG.match(command):
        command = command[flag.end() :]
        overlap = "skip" if flag[1] == "s" else overlap
        made.look(about, "", {f"-{flag[1]}": True}, LINE)
    command, *given = (part.replace("\\%", "%") for part in _PERCENT.split(command))
    if "CRON_TZ" not in settings:
        made.note(about, "cron uses the machine's local time, but JobD uses UTC: pass --timezone")
    script, shell = _with_input(command.rstrip(), given), settings.get("SHELL", "/bin/sh")
    at_home = ""
    if not settings.get("HOME"):
        made.note(about, HOME_NOTE)
        enter = "cd ~" if system else ENTER_HOME  # an account such as nobody has no home
        at_home = f"{enter}; "
    if system:
        made.note(about, USER_NOTE)
    spec = {
        "type": "command",
        **_runs(at_home + script, shell),
        "user": parts[count] if system else None,
        "cwd": settings.get("HOME"),
        "environment": {
            "PATH": "/usr/bin:/bin",
            **{key: value for key, value in settings.items() if key not in _OF_CRON},
        },
        "trigger": {
            "cron": when,
            **_zone(settings),
            "overlap": overlap,
            "catchup": {"mode": "none"},
        },
    }
    if is_refused:
        made.add_or_draft(_name(command), spec, about)
        return
    # The digest is that of the line as it was always written, so earlier imports keep their names.
    runs = {"shell": script} if "shell" in spec else _runs(script, shell)
    made.add(_name(command), spec, named_by=spec | runs | {"umask": "022"})


def _perhaps_user(words: list[str]) -> str:
    """Return a command's first word if it looks like a user name, or else ""."""
    name, argument, *_ = [*words, ""]
    is_program = "/" in name or name in {*_WRAPPERS, ".", "source"} or shutil.which(name)
    begins = argument.startswith("/") or argument in _BEGINNINGS
    return name if begins and not is_program else ""


def _with_input(command: str, lines: list[str]) -> str:
    """Return a command that gets these lines as its standard input."""
    if not lines:
        return command
    end = "END"
    while end in lines:
        end += "_"
    text = "\n".join([*lines, end])
    return f"{{\n{command}\n}} <<'{end}'\n{text}\n"


def _runs(command: str, shell: str) -> dict[str, Any]:
    """Return the keys of a spec that runs a command in a shell."""
    if PurePosixPath(shell).name == "sh":
        return {"shell": f"{AS_TYPED}\n{command}"}  # cron goes on after a failure
    return {"cmd": shell, "args": ["-c", command]}


def _wants_both_days(when: str) -> bool:
    """Return whether a `*` with a step stands beside another day: `1-7 * */7`, the first Sunday."""
    if when.startswith("@"):
        return False
    _, _, day, _, weekday = when.split()
    return "*" not in (day, weekday) and "*" in (day[0], weekday[0])


def _zone(settings: dict[str, str]) -> dict[str, str]:
    zone = settings.get("CRON_TZ")
    jitter = settings.get("RANDOM_DELAY", "")
    found = {"timezone": zone} if zone else {}
    return found | ({"jitter": f"{jitter}m"} if jitter.isdecimal() and int(jitter) else {})


def _name(command: str) -> str:
    """The program that a line runs: its first word that is no more than the way to it."""
    for word in re.split(r"[\s;&|(){}]+", _CONDITION.sub(" ", command)):
        program = PurePosixPath(word).name
        is_way = program in _WRAPPERS or program.isdecimal() or word.startswith("-") or "=" in word
        if program and not is_way:
            return program.rsplit(".", 1)[0] or program
    return "job"
