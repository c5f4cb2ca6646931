"""Read the text of shell scripts. These readers are approximate, and accept malformed text.

The modules that choose a container's directory or signals have their own lists of shells, so a
change here can't affect how a running job is stopped.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterator, Sequence
from itertools import islice
from typing import Final, Literal

SHELLS: Final = frozenset({"ash", "bash", "dash", "ksh", "sh", "zsh"})
Quotes = Literal["none", "single", "double", "literal"]

# The patterns are compiled on first use, because every `jobctl run` loads this module.
_SHELL_WITH_SCRIPT: Final = r"(.*/)?(ba|da|z)?sh"
# A quote may end with the script, so that an unclosed quote is scanned only once.
_WORD_OR_END: Final = r"""(?sx)
      \#[^\n]*+ | \\\n | [0-9]?[<>]++ &? [ ]? [^\s;&|()]*+ | \w++=\$(?=\()
    | (?P<end> [\n;&|()] )
    | (?P<word> (?: \$\([^)]*+\)? | [^\s;&|()<>'"\\] | \\[^\n] | '[^']*+'?
                  | "(?:[^"\\]|\\.)*+"? )++ )
"""
_QUOTED: Final = r"""(?msx)
      \\.
    | (?P<single> '[^']*')
    | (?P<double> "(?:[^"\\]|\\.)*")
    | (?<!\S)\#[^\n]*
    | <<-?[ \t]*(?:(?P<literal>['"\\])?(?P<end>\w+))[^\n]*\n .*? ^\t*(?P=end)$
"""


def is_shell(program: str) -> bool:
    """Return whether a name or a path is that of a shell."""
    return program.rpartition("/")[2] in SHELLS


def mentions_shell(line: str, shells: Collection[str] = SHELLS) -> bool:
    """Return whether a `#!` line has the name of one of these shells as a word."""
    return any(word in shells for word in re.findall(r"\w+", line))


def script_of(argv: Sequence[str]) -> str | None:
    """Return the script of a command such as `bash -ec SCRIPT`, or None for other commands."""
    if len(argv) > 2 and re.fullmatch(_SHELL_WITH_SCRIPT, argv[0]) and argv[1].endswith("c"):
        return argv[2]
    return None


def words_of(line: str) -> list[str]:
    """Split a line into its operators and its words, without their quotes."""
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    try:
        return list(lexer)
    except ValueError:  # an unclosed quote
        return line.split()


def commands_of(script: str, most_tokens: int) -> Iterator[list[str]]:
    """Yield the words of each command with their quotes, but without comments and redirections."""
    words: list[str] = []
    for token in islice(re.finditer(_WORD_OR_END, f"{script}\n"), most_tokens):
        if token["word"]:
            words.append(token["word"])
        elif token["end"] and words:
            yield words
            words = []


def quotes_at(script: str, position: int) -> Quotes:
    """Return the quotes around a position; `literal` is where no variable can be written."""
    for token in re.finditer(_QUOTED, script):
        if token.start() <= position < token.end():
            _, command, inner = script[token.start() : position].rpartition("$(")
            if token["literal"] or (command and inner.count("'") % 2):
                return "literal"
            return "single" if token["single"] else "double"
    return "none"
