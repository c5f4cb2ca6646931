"""Find the variables and arguments that look as if a shell should expand them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.spec.problems import Path
from actors.core.text.code_arguments import code_words
from actors.model.notice import Notice, Refusal

_EXPANSION: Final = re.compile(
    r"""
      (?<!\$) \$\{ (?!item\}) [A-Za-z_]\w{0,60} (?: [-:%\#/] [ -|]{0,60} )? \}
    | (?<!\$) \$[A-Z_][A-Z0-9_]{0,60} \b
    | (?<![\w$]) \$[a-z_]\w{0,60} (?=[/:]|$)
    | \$\( [a-z/][\w/-]{0,60} (?: [ ] [ -(*-~]{0,60} )? \)
    | `(?:date|pwd|hostname|whoami|cat)\b [ -_a-~]{0,60} `
    | (?<![^:=]) ~ (?=/|$)
    """,
    re.VERBOSE | re.ASCII,
)
_SIGN: Final = re.compile(r"[$`~]")
_OF_JOBD: Final = re.compile(r"(?<!\$)\$(JOBD_\w{1,60}|\{JOBD_\w{1,60}\})")
# A password, a pattern or a format has none of these by chance.
_CERTAIN: Final = re.compile(
    rf"""
      {_OF_JOBD.pattern}
    | (?<!\$) \$ (?: HOME | PWD | \{{(?:HOME|PWD)\}} ) (?=/)
    | \$\(date\b [ -(*-~]{{0,60}} \) | `date\b [ -_a-~]{{0,60}} `
    """,
    re.VERBOSE | re.ASCII,
)
# These programs and options take code, or pass their arguments to a shell.
_TAKES_CODE: Final = re.compile(r"(.*/)?(\w{0,3}sh|.?awk|jq|envsubst|rsync|scp)|-[a-z]{0,3}[ce]")
# These programs expand any argument, by themselves or in a shell.
_EXPANDS: Final = re.compile(
    r"(.*/)?(\w{1,4}ssh|ansible|concurrently|envsubst|hyperfine|make|parallel|screen|tmux|watch)"
)
_BEFORE_LINE: Final = re.compile(r"-[a-z]{0,3}[cex]|--(cmd|command|exec|run|wrap)(=.*)?", re.DOTALL)
_BEFORE_SSH_FILE: Final = ("-F", "-S", "-i")  # OpenSSH expands the `~` in these paths
_OPTION: Final = re.compile(r"^[\w-]+=")
# Readers see warnings, so this one quotes no part of the variable's value.
_IN_VALUE: Final = "$NAME, $(command) or ~ in the value"
_EXPORT: Final = "export the variable in a shell script"
_USE_SHELL: Final = "run the command in a shell"


def unexpanded_values(job: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield the values in which `$NAME`, `$(command)` or `~` will reach the program unchanged."""
    environment = job.get("environment")
    for name, value in environment.items() if isinstance(environment, dict) else ():
        if isinstance(value, str) and _EXPANSION.search(value):
            # A program may run a variable with several words as a command line.
            certain = _CERTAIN.search(value) if " " not in _CERTAIN.sub("", value) else None
            extends_itself = not {f"${name}", f"${{{name}}}"}.isdisjoint(value.split(":"))
            kind = Refusal if certain or extends_itself else Notice
            yield ("environment", name), _notice(kind, _IN_VALUE, _EXPORT)
    words = command_words(job)
    if any(_SIGN.search(word) for _, word in words):
        yield from _in_command(words)


def _in_command(placed: list[tuple[Path, str]]) -> Iterator[tuple[Path, Notice]]:
    words = [word for _, word in placed]
    code, may_be_code = code_words(words), False
    uses_ssh = any(word.rpartition("/")[2] in ("scp", "sftp", "ssh") for word in words)
    for position, (path, word) in enumerate(placed):
        if _EXPANDS.fullmatch(word):
            return
        before = words[position - 1] if position else ""
        is_line = " " in word and any(map(_BEFORE_LINE.fullmatch, (before, word)))
        if position in code or is_line:
            if code.get(position) == "other" and (found := _OF_JOBD.search(word)):
                yield path, _notice(Notice, found[0], _USE_SHELL)
        elif found := _CERTAIN.search(word):
            may_be_line = " " in word and "script" in code.values()  # which the script may run
            yield path, _notice(Notice if may_be_line else Refusal, found[0], _USE_SHELL)
        elif word.startswith("~/") and not (uses_ssh and before in _BEFORE_SSH_FILE):
            yield path, _notice(Refusal, "~", _USE_SHELL)
        elif not may_be_code and (found := _EXPANSION.match(_OPTION.sub("", word))):
            yield path, _notice(Notice, found[0], _USE_SHELL)
        may_be_code |= _TAKES_CODE.fullmatch(word) is not None


def command_words(job: dict[str, Any]) -> list[tuple[Path, str]]:
    """Return the words of a job's command line, each with its path in the spec."""
    words: list[tuple[Path, Any]] = [(("cmd",), job.get("cmd"))]
    for key in ("entrypoint", "command", "args"):
        given = job.get(key)
        words += [((key, i), word) for i, word in enumerate(given if type(given) is list else ())]
    return [(path, word) for path, word in words if type(word) is str]


def _notice(kind: type[Notice], text: str, remedy: str) -> Notice:
    return kind(
        "unexpanded_variable", f"{text} is not expanded here", f"write the full value, or {remedy}"
    )
