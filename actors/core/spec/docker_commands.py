"""Warn about a command that starts containers which JobD knows nothing about.

This is a guess, not a shell's parser. It sees the spec, but not the files that the command reads.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath
from typing import Any, Final

from actors.core.docker.flags import keys_for, read_flags
from actors.core.docker.options import TAKES_VALUE
from actors.core.spec.problems import Path
from actors.core.spec.unexpanded_values import command_words
from actors.core.text.shell_text import commands_of, script_of
from actors.model.notice import Notice

_ENGINE: Final = re.compile(r"(docker|podman|nerdctl)(-compose)?")
_QUOTES: Final = re.compile(r"""['"]""")
# These words can precede a program: keywords, wrappers and their arguments, and assignments.
_PREFIX: Final = re.compile(
    r"(if|then|else|do|while|until|!|\{|exec|time|sudo|env|nice|ionice|nohup|timeout|flock|xargs)\Z"
    r"|[-/0-9]|\w+="
)
_ENGINE_FLAGS: Final = {"--debug": False} | dict.fromkeys(
    ("-H", "--host", "-c", "--context", "--config", "-l", "--log-level"), True
)
_COMPOSE_FLAGS: Final = {"--compatibility": False} | dict.fromkeys(
    ("-f", "--file", "--project-directory", "--env-file", "--profile", "--progress", "--ansi"), True
)
_MOST_TOKENS: Final = 2000  # so that a long script doesn't delay the node
_LONGEST_COMMAND: Final = 2000  # in characters; a warning doesn't repeat a longer command
_UNNAMED_PROJECT: Final = Notice(
    "unnamed_compose_project",
    "Compose names a project after its folder, and all jobs' folders have the same name, so this "
    "job may use another project's images and volumes",
    "write `docker compose -p NAME`, unless the Compose file has a `name`",
)


def docker_warnings(job: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield a warning for a command's first `docker run`, and its first unnamed Compose project."""
    key, script = _key_and_script(job)
    if not _ENGINE.search(script):
        return
    has_own_project = _names_project(job, script)
    warnings: dict[str, Notice] = {}
    for typed in commands_of(script, _MOST_TOKENS):
        words = [_QUOTES.sub("", word) for word in typed]
        match _without_engine_flags(words):
            case ["cd" | "pushd", *_]:
                has_own_project = True
            case [engine, "run", *rest] | [engine, "container", "run", *rest] if (
                "run" not in warnings
            ):
                remedy = _remedy(rest, dict(zip(words, typed, strict=True)))
                warnings["run"] = Notice(
                    "unmanaged_container",
                    f"JobD can't stop the container of `{engine} run`, so it may keep running "
                    "after a cancellation, a timeout or a GPU pause",
                    remedy,
                )
            case [_, "compose", *rest] if not has_own_project and _is_named_after_folder(rest):
                warnings["compose"] = _UNNAMED_PROJECT
    for warning in warnings.values():
        yield (key,), warning


def _key_and_script(job: dict[str, Any]) -> tuple[str, str]:
    """Return the key that holds a command job's program, and its command line for a shell."""
    if isinstance(job.get("shell"), str):
        return "shell", job["shell"]
    words = [word for _, word in command_words(job)] if "cmd" in job else []
    if not any(map(_ENGINE.search, words)):
        return "cmd", ""  # most commands needn't be quoted
    if (script := script_of(words)) is not None:
        return "args", script
    return "cmd", shlex.join(words)


def _names_project(job: dict[str, Any], script: str) -> bool:
    if job.get("cwd"):
        return True
    environment = job.get("environment")
    variables = environment if isinstance(environment, dict) else {}
    return "COMPOSE_PROJECT_NAME" in variables or "COMPOSE_PROJECT_NAME" in script


def _without_engine_flags(words: Sequence[str]) -> list[str]:
    """Return an engine's name with its subcommand and arguments, or another program's name."""
    for index, word in enumerate(words):
        if engine := _ENGINE.fullmatch(word.rpartition("/")[2]):
            arguments = words[index + 1 :]
            if engine[2]:
                return [engine[1], "compose", *arguments]
            return [engine[1], *read_flags(arguments, _ENGINE_FLAGS)[1]]
        if not _PREFIX.match(word):
            return [word]
    return []


def _is_named_after_folder(arguments: Sequence[str]) -> bool:
    """Return whether these arguments let Compose name its project after the current folder."""
    flags, rest = read_flags(arguments, _COMPOSE_FLAGS)
    if not rest or rest[0].startswith("-") or rest[0] in ("version", "ls"):
        return False  # it has `-p`, or needs no project
    folders = [PurePosixPath(flag.value) for flag in flags if flag.name == "--project-directory"]
    folders += [PurePosixPath(flag.value).parent for flag in flags if flag.name in ("-f", "--file")]
    return not folders or folders[0] == PurePosixPath()


def _remedy(arguments: Sequence[str], as_typed: dict[str, str]) -> str:
    """Return the advice to replace `docker run`, with the equivalent line if that is certain."""
    general = "use a container job, such as `jobctl run --image IMAGE`"
    if sum(map(len, arguments)) > _LONGEST_COMMAND:
        return general
    flags, rest = read_flags(arguments, TAKES_VALUE)
    if not rest or rest[0].startswith(("-", "$")):  # a variable may hold more flags
        return general
    image, *command = rest
    words, left_out = ["jobctl", "run"], []
    for flag in flags:
        if keys_for(flag) is None:
            left_out.append(" ".join(flag.words))
        elif flag.name != "--rm":
            words += flag.words
    words += ["--image", image]
    if command:
        words += ["--", *command]
    line = " ".join(as_typed.get(word) or shlex.quote(word) for word in words)
    if left_out:
        return f"if you can do without {', '.join(left_out)}, use a container job: `{line}`"
    return f"use a container job: `{line}`"
