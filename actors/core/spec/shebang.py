"""Turn a spec's script into a command line, with the interpreter that its `#!` line names.

The interpreter gets the script as a file, which is the only form that every interpreter accepts.
`/bin/sh` writes that file, so the command line works in containers and in pools too. For a script
without such a line, see `strict_shell.py`.
"""

from __future__ import annotations

import re
import shlex
import textwrap
from collections.abc import Sequence
from typing import Final

from actors.model.strict_script import strict_argv

_SHELL: Final = ("/bin/sh", "-c")
AS_TYPED: Final = "#!/bin/sh"  # the first line of a script that `/bin/sh -c` runs
_SHEBANG: Final = re.compile(r"\ufeff?(?:[ \t\r]*\n)*([ \t]*)#!((?:[ \t]*/|\.*/|\w).*)")
# The file beside the output is deleted with the attempt. A container's user may not write there.
_SAVE: Final = (
    'jobd_script=${JOBD_OUTPUT%/*}/script; true 2>/dev/null >"$jobd_script" || '
    'jobd_script=$(mktemp) && printf %s "$1" >"$jobd_script" && shift && '
)


def script_argv(script: str, *, keeps_shell: bool = False) -> tuple[str, ...]:
    """Return the command line that runs a script. It always begins with `/bin/sh`.

    A container needs `keeps_shell`, because its shell gives other processes time to stop.
    """
    found = _SHEBANG.match(script)
    if found is None:
        return strict_argv(script)
    if found[0] == AS_TYPED:
        return (*_SHELL, script)
    indent, line = found.groups()
    script = script[found.start(1) :]
    if line.endswith("\r"):
        script = script.replace("\r\n", "\n")
    if indent:
        script = textwrap.dedent(script)
    start = '"$@" "$jobd_script"' if keeps_shell else 'exec "$@" "$jobd_script"'
    return (*_SHELL, _SAVE + start, "sh", script, *_interpreter(line))


def script_in(argv: Sequence[str], *, keeps_shell: bool = False) -> str | None:
    """Return the script from which `script_argv` makes this command line, if there is one."""
    for word in argv[2:5]:
        if word.strip() and script_argv(word, keeps_shell=keeps_shell) == tuple(argv):
            return word
    return None


def shown_script(argv: Sequence[str], *, keeps_shell: bool = False) -> str | None:
    """Like `script_in`, but also return a line that is given to `/bin/sh -c` as an argument."""
    if tuple(argv[:-1]) == _SHELL and argv[-1].strip() and not _SHEBANG.match(argv[-1]):
        return argv[-1]
    return script_in(argv, keeps_shell=keeps_shell)


def written_script(argv: Sequence[str]) -> str | None:
    """Return a `shell` that has the same meaning as a command line, if there is one."""
    script = shown_script(argv)
    return script if script is None or script_in(argv) else f"{AS_TYPED}\n{script}"


def _interpreter(line: str) -> list[str]:
    """Split a `#!` line into words. Linux doesn't, but macOS and `env -S` do."""
    try:
        words = shlex.split(re.split(r"\s#", line)[0])
    except ValueError:
        words = line.split()
    if words[0].endswith("/env") and words[1:2] == ["-S"]:  # BusyBox lacks the option
        del words[1]
    return words
