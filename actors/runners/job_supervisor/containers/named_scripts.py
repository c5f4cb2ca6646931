"""Find the programs and scripts that a command names by a relative path."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

from actors.core.text.shell_text import words_of
from actors.runners.job_supervisor.containers.shell import runs_line

_INTERPRETER: Final = re.compile(r"(.*/)?((ba|da|a|z)?sh|python[0-9.]*|node|ruby|perl|php|source)")
_SCRIPT: Final = re.compile(r".+\.(awk|bash|dll|ipynb|jar|jl|[cm]?[jt]s|lua|php|pl|py|[Rr]|rb|sh)")
_BEFORE_PROGRAM: Final = (";", "&&", "||", "|", "&", "(", "exec", "--")
_READ_CHARS: Final = 4096  # of a shell line


def named_scripts(argv: Sequence[str], *, with_modules: bool) -> list[str]:
    """Return the paths that may be a command's programs. `with_modules` includes `python -m`."""
    paths = []
    for before, word in pairwise([";", *_words(argv)]):
        if word == "cd":  # the rest doesn't depend on where the command starts
            break
        if before == "-m" and with_modules:
            module = word.replace(".", "/")
            paths += [f"{module}.py", f"{module}/__main__.py"]
        elif _may_be_script(before, word):
            paths.append(word)
    relative = (path for path in paths if not path.startswith(("/", "-")))
    return list(dict.fromkeys(map(posixpath.normpath, relative)))


def _may_be_script(before: str, word: str) -> bool:
    if before in _BEFORE_PROGRAM:
        return "/" in word  # a bare name is looked up in PATH
    if word.startswith(("./", "bin/")):  # behind a wrapper, such as an entry script
        return True
    return bool(_SCRIPT.fullmatch(word) or _INTERPRETER.fullmatch(before))


def _words(argv: Sequence[str]) -> Iterator[str]:
    """Yield the words of a command, including those of the line that it gives to a shell."""
    for index, word in enumerate(argv):
        if runs_line(argv[index : index + 3]):
            yield ";"
            yield from words_of(argv[index + 2][:_READ_CHARS])
            return
        yield word
