"""Read the few facts that JobD needs from a Dockerfile. Only the container engine judges it."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping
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
    has_here_document: bool

    def option(self, name: str) -> str:
        """Return the value of a flag such as `--from`, or ""."""
        values = (flag.partition("=") for flag in self.flags)
        return next((value for flag, _, value in values if flag == name), "")

    def mounts(self) -> Iterator[dict[str, str]]:
        """Yield the options of each `--mount`."""
        for flag in self.flags:
            if flag.startswith("--mount="):
                options = flag.removeprefix("--mount=").split(",")
                yield dict(option.partition("=")[::2] for option in options)


class _Stage(NamedTuple):
    name: str  # in lower case, or ""
    base: str
    platform: str
    sources: list[str]  # the stages and images from which it copies or mounts


class Dockerfile:
    """The instructions of a Dockerfile."""

    def __init__(self, data: bytes) -> None:
        # The engine reads only UTF-8, and our checks must see the same instructions.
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
        return [stage.base for stage in self._stages(args, {})]

    def needed_images(self, args: Mapping[str, str], target: str, processor: str) -> list[str]:
        """Return the images for this processor that a stage needs, by itself or through others."""
        platform = {"PLATFORM": f"linux/{processor}", "OS": "linux", "ARCH": processor}
        given = {side + key: platform[key] for side in ("BUILD", "TARGET") for key in platform}
        stages = self._stages(args, given)
        places = {stage.name: place for place, stage in enumerate(stages) if stage.name}
        places |= {str(place): place for place in range(len(stages))}
        needed, images = {places.get(target.lower(), len(stages) - 1)}, set()
        for place, stage in reversed(list(enumerate(stages))):
            if place not in needed:
                continue
            is_native = stage.platform in ("", platform["PLATFORM"])
            for name in (stage.base, *stage.sources):
                # A stage may have the name of its base, as in `FROM python AS python`.
                if (other := places.get(name.lower(), place)) < place:
                    needed.add(other)
                elif is_native and (name == stage.base or name.lower() not in places):
                    images.add(name)
        return sorted(image for image in images - {"", "scratch"} if "$" not in image)

    def secret_ids(self, args: Mapping[str, str]) -> set[str]:
        """Return the ids of the secrets that it mounts."""
        values: dict[str, str] = {}
        ids: set[str] = set()
        for instruction in self._instructions:
            if instruction.name == "ARG":
                _declare(instruction.words, values, args, values)
            secrets = (mount for mount in instruction.mounts() if mount.get("type") == "secret")
            ids.update(_expanded(_secret_id(mount), values) for mount in secrets)
        return ids

    def has_here_document(self) -> bool:
        """Return whether an instruction has a here-document, as in `RUN <<EOF`."""
        return any(instruction.has_here_document for instruction in self._instructions)

    def _stages(self, args: Mapping[str, str], predefined: Mapping[str, str]) -> list[_Stage]:
        values = dict(predefined)
        stages: list[_Stage] = []
        for instruction in self._instructions:
            words = instruction.words
            if instruction.name == "FROM" and words:
                name = words[2].lower() if len(words) > 2 else ""
                platform = _expanded(instruction.option("--platform"), values)
                stages.append(_Stage(name, _expanded(words[0], values), platform, []))
            elif stages:
                stages[-1].sources.append(instruction.option("--from"))
                stages[-1].sources.extend(mount.get("from", "") for mount in instruction.mounts())
            elif instruction.name == "ARG":  # later arguments belong to a stage
                _declare(words, values, args, predefined)
        return stages


def _declare(
    words: Iterable[str], values: dict[str, str], args: Mapping[str, str], usual: Mapping[str, str]
) -> None:
    """Add the variables of an `ARG` to `values`. One without a default gets its `usual` value."""
    for word in words:
        variable, _, default = word.partition("=")
        values[variable] = args.get(variable, _expanded(default, values) or usual.get(variable, ""))


def _secret_id(mount: Mapping[str, str]) -> str:
    """Without an id, a secret has the name of its target."""
    names = ("source", "src", "id", "target", "dst", "destination")
    return posixpath.basename(next(filter(None, map(mount.get, names)), ""))


def _expanded(word: str, values: Mapping[str, str]) -> str:
    def value_of(match: re.Match[str]) -> str:
        plain_name, braced_name, default = match.groups("")
        return values.get(plain_name or braced_name) or default

    return _VARIABLE.sub(value_of, _unquoted(word[:_NAME_CHARS]))[:_NAME_CHARS]


def _unquoted(word: str) -> str:
    return re.sub(r"""["'\\]""", "", word)


def _sources(instruction: _Instruction) -> Iterator[str]:
    if instruction.name in ("COPY", "ADD") and not instruction.option("--from"):
        for quoted, plain in _WORD.findall(" ".join(instruction.words))[:-1]:
            yield quoted or plain
    for mount in instruction.mounts():
        if "from" not in mount:
            yield from filter(None, (mount.get("source"), mount.get("src")))


def _instructions(text: str) -> Iterator[_Instruction]:
    escape = "`" if _BACKTICK_ESCAPES.match(text) else "\\"
    lines = iter(text.split("\n"))
    ends = set(map(str.strip, text.split("\n")))
    while words := _next_words(lines, escape):
        if words[0].upper() == "ONBUILD" and len(words) > 1:
            del words[0]
        name, *rest = words
        flags = [_unquoted(flag) for flag in takewhile(lambda word: word.startswith("--"), rest)]
        # Without a line that ends it, such a word is only a shift, as in `print(1 <<8 )`.
        openings = filter(None, map(_HERE_DOCUMENT.fullmatch, rest))
        documents = [opening[1] for opening in openings if opening[1] in ends]
        yield _Instruction(name.upper(), flags, rest[len(flags) :], bool(documents))
        for end in documents:
            _skip_past(lines, end)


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
