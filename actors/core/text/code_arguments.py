"""Find the words of a command line that its program runs as code, such as the one after `-c`."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, Literal, NamedTuple

from actors.core.text.shell_text import SHELLS, is_shell

# A `script` goes to a shell as one word. The words of a `line` are joined for a shell.
Code = Literal["script", "line", "other"]

TEXT_AS_CODE: Final = "text_as_code"  # in `ignore`, it says that inserted text may be code


class _Program(NamedTuple):
    """How a program takes code. The texts are patterns for whole words."""

    name: str
    code_option: str = ""  # the code follows
    value_option: str = ""  # a value follows, which is no operand
    code_operand: int | None = None  # the code, unless an option has given it
    last_operand: int | None = None  # this is a script or a program, which gets the later words
    kind: Code = "other"


_PROGRAMS: Final = (
    _Program("|".join(sorted(SHELLS)), r"-[a-z]*c[a-z]*", r"[-+][a-z]*[oO]", kind="script"),
    _Program("fish|runuser|script|su", r"-[a-z]*c|--command", kind="line"),
    _Program("flock", "-c|--command", "-[Ew]", last_operand=1, kind="line"),
    _Program("ssh", "", r"-[A-Za-z46]*[BDEFIJLOPQRSWbceilmopw]", 1, kind="line"),
    _Program(r"(python|pypy)[0-9.]*", r"-[A-Za-z]*c", r"-[WX]", last_operand=0),
    _Program("bun|node|nodejs", r"-p?e|-p|--eval|--print", "-r|--require|--import", last_operand=0),
    _Program("deno", "eval", last_operand=0),
    _Program("perl|ruby", r"-[0-9a-z]*[eE]", r"-[Ir]", last_operand=0),
    _Program("R|Rscript|julia|lua|osascript", r"-[eE]|--eval", last_operand=0),
    _Program("php", "-r", "-d", last_operand=0),
    _Program("powershell|pwsh", r"(?i:-c|-command)"),
    _Program("psql", r"-[01AEHSWXabenqstwxz]*c|--command"),
    _Program("mariadb|mysql", r"-[BENXnrstv]*e|--execute"),
    _Program("clickhouse-client|mongo|mongosh", "-q|--query|--eval"),
    _Program("duckdb|sqlite3", r"-c|-s|-cmd", r"-init|-newline|-nullvalue|-separator", 1),
    _Program("[gm]?awk", "-e", r"-[Fv]", 0),
    _Program("sed", r"-[Enrs]*e|--expression", "", 0),
    _Program("jq", "", "--indent", 0),
)
# After any other first word, a name such as `jq` may be a mere argument, as in `apt install jq`.
_WRAPPERS: Final = frozenset(
    {"doas", "env", "flock", "ionice", "nice", "nohup", "sshpass", "sudo", "time", "timeout"}
    | {"conda", "docker", "kubectl", "pixi", "podman", "poetry", "uv", "xargs"}
)
_BEFORE_NAMES: Final = frozenset(("--name", "--network", "--rsh", "--user", "-e", "-u"))
_NAME_AND_VALUE: Final = frozenset(("--arg", "--argjson", "--rawfile", "--slurpfile"))  # of jq
_PROGRAM_FILE: Final = frozenset(("-f", "--file", "--from-file"))  # replaces the first operand


def code_words(words: Sequence[str]) -> dict[int, Code]:
    """Return the positions of the words that are code. A wrapper such as `sudo` may come first."""
    names = [
        "" if before in _BEFORE_NAMES and not is_shell(word) else word.rpartition("/")[2]
        for before, word in pairwise(("", *words))
    ]
    found: dict[int, Code] = {}
    for program in _PROGRAMS:
        is_anywhere = program.code_operand is None or not _WRAPPERS.isdisjoint(names[:1])
        for start, name in enumerate(names if is_anywhere else names[:1], 1):
            if re.fullmatch(program.name, name):
                found = dict.fromkeys(_code_of(program, words, start), program.kind) | found
                break
    return found


def has_syntax(text: str) -> bool:
    """Return whether a text has quotes, brackets or a shell's operators."""
    return re.search(r"""['"`()\[\]{}<>|&;]""", text) is not None


def _code_of(program: _Program, words: Sequence[str], position: int) -> Iterator[int]:
    operands, code_operand, expects_code = 0, program.code_operand, False
    while position < len(words):
        word = words[position]
        option, has_value, _ = word.partition("=") if word.startswith("--") else (word, "", "")
        is_code = bool(word) and re.fullmatch(program.code_option, option) is not None
        if word in _NAME_AND_VALUE:
            position += 2
        elif word and re.fullmatch(program.value_option, word):
            position += 1
        elif is_code:
            expects_code, code_operand = not has_value, None
            if has_value:
                yield position
        elif word.startswith("-") and (program.kind == "script" or not expects_code):
            code_operand = None if word in _PROGRAM_FILE and code_operand == 0 else code_operand
            if re.fullmatch(program.code_option, word[:2]):  # as in `mysql -eSELECT`
                yield position
        elif expects_code:
            yield position
            if program.kind == "script":
                return
            expects_code = False
        elif operands == code_operand:
            yield from range(position, len(words) if code_operand else position + 1)
            return
        elif word.endswith(".sh") and program.kind == "script":
            return
        elif program.last_operand != 0 or not _may_be_value(words[position - 1], word):
            if operands == program.last_operand:
                return
            operands += 1
        position += 1


def _may_be_value(before: str, word: str) -> bool:
    """Return whether a word may belong to an unknown option, because it looks like no file."""
    return re.fullmatch(r"--[\w-]+", before) is not None and re.search(r"[./]", word) is None
