"""Run a script without a `#!` line as CI does: in Bash, with `-e` and `pipefail`.

A spec stores such a script as `/bin/sh -ec SCRIPT jobd-script`, which every reader of shell lines
understands. Only the place where the job runs knows whether it has Bash, so `in_strict_shell`
turns that form into a command line that looks for Bash there.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from actors.model.failed_line import FailedLine
from actors.model.strict_script import is_strict

# The settings for Bash share the script's first line, which keeps the numbers of the lines.
_FIND_SHELL: Final = (
    "for jobd_bash in bash /bin/bash; do command -v $jobd_bash >/dev/null && "
    'exec $jobd_bash --norc -eo pipefail -c "$2; $1" bash; done; '
    '(set -o pipefail) 2>/dev/null && exec /bin/sh -eo pipefail -c "$1"; exec /bin/sh -ec "$1"'
)
# A script may redirect its stderr, so descriptor 47 keeps the job's own. It copies the backup that
# Bash makes in descriptor 10, because no program inherits such a copy.
_KEEP_STDERR: Final = "{ exec 47>&10; } 10>&- 2>/dev/null || :"
# `reports/failed_lines.py` reads what this trap writes. The trap leaves no trace under `set -x`,
# and is silent after `set +e` and in a subshell, whose output may be captured.
_REPORT: Final = (
    "trap '{ case $?/$BASH_SUBSHELL/$- in */0/*e*) "
    'printf "\\036status %s in line %s of %s\\036\\n" $? $LINENO "${BASH_SOURCE-bash}" >&47;; '
    "esac; } 2>/dev/null || :' ERR"
)
_OWN_TRAP: Final = re.compile(r"\bERR\b")
# After these signals, Bash would go on to the next line once its program has exited cleanly.
_SURVIVED: Final = {"INT": 130, "QUIT": 131}
_SCRIPT_ITSELF: Final = ("bash", "main", "environment")  # as the versions of Bash name it
_WITHIN_A_COMMAND: Final = re.compile(r"""\\.|'[^']*'|"(?:\\.|[^"\\])*"|[<>]&|&>""", re.DOTALL)
_SEVERAL_COMMANDS: Final = re.compile(r"[\n;|&]")
_NAMED_LINE: Final = re.compile(r"line \d+ (of .+ )?failed")
_CLOSED_PIPE: Final = 141
_PIPE_REMEDY: Final = (
    "a program wrote to a closed pipe, as after `| head`; to allow that, write "
    "`{ PROGRAM || [ $? = 141 ]; } | head`, or begin the script with `set +o pipefail`"
)
_QUOTED_CHARS: Final = 80


def in_strict_shell(argv: Sequence[str], kill_signal: str = "TERM") -> tuple[str, ...]:
    """Return the command line that runs a stored one. Only a `strict_argv` changes."""
    if not is_strict(argv):
        return tuple(argv)
    script, settings = argv[2], f"{_KEEP_STDERR}; {_REPORT}"
    if not _OWN_TRAP.search(script):  # this would change when the script's own trap runs
        settings += "; set -E"
    if kill_signal in _SURVIVED:
        settings += f"; trap 'exit {_SURVIVED[kill_signal]}' {kill_signal}"
    return ("/bin/sh", "-c", _FIND_SHELL, "sh", script, settings)


def script_failure(argv: Sequence[str], code: int | None, line: FailedLine | None) -> str:
    """Return where and why a stored script has failed with an exit code, or "" if it is unknown."""
    if not is_strict(argv):
        return ""
    script = argv[2].rstrip()
    why = _PIPE_REMEDY if code == _CLOSED_PIPE else ""
    where = _named(line, script) if line is not None and line.status == code else ""
    return "; ".join(filter(None, (where, why)))


def is_script_failure(detail: str) -> bool:
    """Return whether a job's detail begins with a `script_failure`, which its log doesn't show."""
    return detail.startswith(_PIPE_REMEDY) or _NAMED_LINE.match(detail) is not None


def _named(line: FailedLine, script: str) -> str:
    if line.file not in _SCRIPT_ITSELF:
        return f"line {line.number} of {line.file} failed"
    if not _SEVERAL_COMMANDS.search(_WITHIN_A_COMMAND.sub("", script)):
        return ""
    lines, first = script.split("\n"), line.number
    # Bash names the last line of a pipe, in which an earlier program may have failed.
    while 1 < first <= len(lines) and lines[first - 2].rstrip().endswith(("|", "\\")):
        first -= 1
    text = " ".join(each.strip(" \t\\") for each in lines[first - 1 : line.number])
    if len(text) > _QUOTED_CHARS:
        text = f"{text[:_QUOTED_CHARS]}…"
    return f"line {first} failed: {text}" if text else ""
