"""Name the values with which a job runs: the flags of its command, and the leaves of mappings."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, Final

import msgspec

from actors.core.spec.shebang import shown_script
from actors.model.spec import JobSpec

_WORD: Final = re.compile(r"""(?:"[^"]*"|'[^']*'|\S)+""")
_FLAG: Final = re.compile(r"--?([A-Za-z][\w.-]*)")
_ASSIGNMENT: Final = re.compile(r"-{0,2}([A-Za-z][\w.-]*)=(.*)", re.DOTALL)
_EXPANSION: Final = re.compile(r"[$`]")
_NUMBER: Final = re.compile(r"\d+(?:\.\d+)?(?:[eE][-+]?\d+)?")
_DEPTH: Final = 4  # a deeper object is one value


def words_in(script: str) -> list[str]:
    """Split a shell's script into words, which keep their quotes."""
    return _WORD.findall(script)


def words_of(spec: JobSpec) -> list[str]:
    """Return the words of a job's command, whatever its type is."""
    own = (
        word for key in ("entrypoint", "command", "args") for word in spec.backend.get(key) or ()
    )
    argv = [*spec.argv, *own]
    script = shown_script(argv, keeps_shell=spec.type == "container")
    return argv if script is None else words_in(script)


def arguments(words: Iterable[str]) -> Iterator[tuple[str, str]]:
    """Name the values in `--lr 1`, `--lr=1` and `lr=1`. Other words have an empty name."""
    flag = ""
    for word in words:
        begun, assigned = _FLAG.fullmatch(word), _ASSIGNMENT.fullmatch(word)
        if flag and (begun or assigned):
            yield flag, "true"
        if assigned:
            yield assigned[1], assigned[2]
        elif not begun:
            yield flag, word
        flag = begun[1] if begun else ""
    if flag:
        yield flag, "true"


def corrected_by_flags(swept: dict[str, str], words: Iterable[str]) -> dict[str, str]:
    """Return swept values, of which each gives way to a flag of its name that contradicts it.

    Before 0.9.0, a changed copy kept the labels of its original.
    """
    flags = texts_by_name(arguments(words))
    return {
        name: flags[name] if name in flags and _contradicts(flags[name], value) else value
        for name, value in swept.items()
    }


def _contradicts(flag: str, value: str) -> bool:
    """`models/bert.pt` agrees with `bert`, `7b` with `7`, and `$LR` with any value."""
    if _EXPANSION.search(flag) or value in _NUMBER.findall(flag):
        return False
    return not re.search(rf"(?<![^\W_])(?<!\d\.){re.escape(value)}(?![^\W_]|\.\d)", flag)


def leaves(value: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, Any]]:
    """Yield the values inside nested mappings, each with a path such as `input.lr`."""
    if isinstance(value, dict) and len(path) < _DEPTH:
        for key, inner in value.items():
            yield from leaves(inner, (*path, key))
    else:
        yield ".".join(path), value


def texts_by_name(values: Iterable[tuple[str, Any]]) -> dict[str, str]:
    """Return named values as texts. The values of a repeated name are joined."""
    found: dict[str, list[str]] = {}
    for name, value in values:
        text = value if isinstance(value, str) else msgspec.json.encode(value).decode()
        found.setdefault(name, []).append(text)
    return {name: " ".join(texts) for name, texts in found.items()}
