"""Read the few facts that JobD needs from a Dockerfile. Only the container engine judges it."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping
from itertools import takewhile
from typing import Final, NamedTuple

_BACKTICK_ESCAPES: Final = re.compile(r"(#.*\n)*#[ \t]*escape[ \t]*=[ \t]*`", re.IGNORECASE)
_VARIABLE: Final = re.compile(r"\$(\w+)|\$\{(\w+)(?::?-([^$}]*))?\}")
_HERE_DOCUMENT: Final = re.compile(r"<<-?[\"']?(\w+)[\"']?")
_WORD: Final = re.compile(r'"([^"]*)"|([^\s\[\],"]+)')  # in the plain form, or in a JSON array
_NAME_CHARS: Final = 512  # more than an image's name can have; variables could double without end


class _Instruction(NamedTuple):
    name: str  # in upper case
    flags: list[str]
    words: list[str]


class Dockerfile:
    """The instructions of a Dockerfile."""

    def __init__(self, data: bytes) -> None:
        self._instructions = list(_instructions(data.decode("utf-8-sig", "replace")))

    def named_paths(self) -> set[str]:
        """Return the paths and patterns that it copies or mounts from its context."""
        sources = [path for instruction in self._instructions for path in _sources(instruction)]
        return {posixpath.normpath(source).lstrip("/") for source in sources}

    def asks_for_host_network(self) -> bool:
        """Return whether it has `RUN --network=host`."""
        return any("--network=host" in instruction.flags for instruction in self._instructions)

    def base_images(self, args: Mapping[str, str]) -> list[str]:
        """Return the images and stages that follow `FROM`, with the build's arguments filled in."""
        values: dict[str, str] = {}
        images: list[str] = []
        for name, _, words in self._instructions:
            if name == "FROM" and words:
                images.append(_expanded(words[0], values))
            elif name == "ARG" and not images:  # later arguments belong to a stage
                for word in words:
                    variable, _, default = word.partition("=")
                    values[variable] = args.get(variable, _expanded(default, values))
        return images


def _expanded(word: str, values: Mapping[str, str]) -> str:
    def value_of(match: re.Match[str]) -> str:
        plain_name, braced_name, default = match.groups("")
        return values.get(plain_name or braced_name) or default

    return _VARIABLE.sub(value_of, _unquoted(word[:_NAME_CHARS]))[:_NAME_CHARS]


def _unquoted(word: str) -> str:
    return re.sub(r"""["'\\]""", "", word)


def _sources(instruction: _Instruction) -> Iterator[str]:
    is_from_stage = any(flag.startswith("--from=") for flag in instruction.flags)
    if instruction.name in ("COPY", "ADD") and not is_from_stage:
        for quoted, plain in _WORD.findall(" ".join(instruction.words))[:-1]:
            yield quoted or plain
    for flag in instruction.flags:
        if flag.startswith("--mount=") and "from=" not in flag:
            yield from re.findall(r"[=,](?:source|src)=([^,]+)", flag)


def _instructions(text: str) -> Iterator[_Instruction]:
    escape = "`" if _BACKTICK_ESCAPES.match(text) else "\\"
    lines = iter(text.split("\n"))
    while words := _next_words(lines, escape):
        if words[0].upper() == "ONBUILD" and len(words) > 1:
            del words[0]
        name, *rest = words
        flags = [_unquoted(flag) for flag in takewhile(lambda word: word.startswith("--"), rest)]
        yield _Instruction(name.upper(), flags, rest[len(flags) :])
        for word in rest:
            if opening := _HERE_DOCUMENT.fullmatch(word):
                _skip_past(lines, opening[1])


def _next_words(lines: Iterator[str], escape: str) -> list[str]:
    """Return the words of the next instruction, which may continue over several lines."""
    parts = []
    for line in map(str.rstrip, lines):
        if not line or line.lstrip().startswith("#"):
            continue
        parts.append(line.removesuffix(escape))
        if not line.endswith(escape):
            break
    return "".join(parts).split()


def _skip_past(lines: Iterator[str], end: str) -> None:
    for line in lines:
        if line.strip() == end:
            return
