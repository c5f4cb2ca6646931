"""Run a page's blocks as its reader would: in a shell, in order, in one directory.

"Write an example" in docs/internals/development.md describes the kinds of blocks.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from tests.docs.pages import FILE_NAME, Block
from tests.docs.screens import on_screen, shows
from tests.support.forking.commands import forked
from tests.support.given_warnings import printed_warnings
from tests.support.jobctl import MODULE

INTERPRETERS = {
    "bash": ["bash", "-euo", "pipefail", "-c"],
    "console": ["bash", "-uo", "pipefail", "-c"],
    "python": [sys.executable, "-W", "error", "-c"],
}
# These commands print something only if the step fails.
HIDDEN_STEPS = {
    "run": '{ %s\n} &> ~/.step.log || echo "exit status $?" $(< ~/.step.log)',
    "until": "SECONDS=0; until { %s; } &> /dev/null; do\n"
    "((SECONDS < 120)) || { echo timed out; break; }; sleep 0.$((SECONDS < 2 ? 2 : 7)); done",
}
DOCTEST = """
import doctest
doctest.run_docstring_examples({!r}, globals(), optionflags=doctest.ELLIPSIS)
"""
DEFAULT_URL = "http://127.0.0.1:8080"
BETWEEN = "\x1e"  # printed behind each command of a session
VARYING = (
    (r"\b[0-9a-hjkmnp-tv-z]{26}\b", "ID"),
    (r"\b\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)", "TIME"),
    (r"\b(?:127\.0\.0\.1|localhost):\d+", "ADDRESS"),
    (r"\b\d+[sm] +(\S+) +\d+:\d\d:\d\d\b", r"AGE \1 DURATION"),  # in a list of jobs
    (r"\b\d+(?:\.\d+)?(?:ms|s|m)\b(?! )", "AGE"),
    (r"\s+", " "),
)


class Command(NamedTuple):
    """A command of a session and what the page says that it prints."""

    text: str
    prints: str


def environment(directory: Path) -> dict[str, str]:
    """Return what a block sees: this environment's commands, a home, ports that are free."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    node = {
        "JOBD_CFG_NODE__NAME": "vm",  # as the pages have it, whatever this machine is called
        "JOBD_CFG_HTTP__BIND": "127.0.0.1:0",
        "JOBD_CFG_CLUSTER__BIND": "127.0.0.1:0",
        "JOBD_CFG_TELEMETRY__METRICS": "127.0.0.1:0",
    }
    return {"PATH": path, "HOME": str(directory), "LC_ALL": "C.UTF-8", "TZ": "UTC", **node}


def with_forks(variables: Mapping[str, str], folder: Path) -> dict[str, str]:
    """Put a `jobctl` and a `jobd` that skip their imports into a folder that leads PATH."""
    for name, command in {"jobctl": MODULE, "jobd": (sys.executable, "-m", "jobd")}.items():
        script = folder / name
        script.write_text(f'#!/bin/sh\nexec {shlex.join(forked(command, variables))} "$@"\n')
        script.chmod(0o755)
    return {**variables, "PATH": f"{folder}{os.pathsep}{variables['PATH']}"}


def sessions(blocks: Iterable[Block]) -> Iterator[Block]:
    """Yield a page's blocks: its console blocks that follow one another as one, its Python as one.

    A page's Python is one program, as its reader has one prompt; it runs where it begins.
    """
    runnable = _together([_as_runnable(block) for block in blocks])
    for language, group in groupby(runnable, key=lambda block: block.language):
        if language == "console":
            together = list(group)
            yield Block(together[0].line, language, "".join(b.code for b in together))
        else:
            yield from group


def _as_runnable(block: Block) -> Block:
    """Turn a file, a REPL session or a hidden step into a silent shell command."""
    if name := FILE_NAME.match(block.code):
        path = Path(name[1])
        command = f"mkdir -p {path.parent} && printf %s {shlex.quote(block.code)} > {path}"
    elif block.language == "pycon":
        command = f"printf %s {shlex.quote(DOCTEST.format(block.code))} | jobd repl"
    elif block.language in HIDDEN_STEPS:
        command = HIDDEN_STEPS[block.language] % block.code
    else:
        return block
    return Block(block.line, "console", "$ " + command.replace("\n", "\n> ") + "\n")


def _together(blocks: list[Block]) -> Iterator[Block]:
    """Yield the blocks with all Python in the place of its first block."""
    program = [block for block in blocks if block.language == "python"]
    for block in blocks:
        if block.language != "python":
            yield block
        elif block is program[0]:
            yield block._replace(code="\n".join(each.code for each in program))


def commands(session: str) -> Iterator[Command]:
    """Yield a session's commands. A command continues after a backslash, or at a `>` prompt."""
    for part in re.split(r"^\$ ", session, flags=re.MULTILINE)[1:]:
        text, *lines = part.splitlines()
        while lines and (text.endswith("\\") or lines[0].startswith(">")):
            text += "\n" + re.sub(r"^> ?", "", lines.pop(0))
        yield Command(text, "\n".join(lines))


def agrees(said: str, printed: str) -> bool:
    """Say whether a page's output is what was printed, but for what varies."""
    for pattern, name in VARYING:
        said, printed = re.sub(pattern, name, said), re.sub(pattern, name, printed)
    wanted = ".*".join(re.escape(part.strip()) for part in said.split("…"))
    return re.fullmatch(rf"\s*{wanted}\s*", printed, re.DOTALL) is not None


def run(
    block: Block, directory: Path, variables: Mapping[str, str], *, in_terminal: bool = True
) -> str:
    """Run a block; return what is wrong with it, nothing when it does as the page says."""
    execute, matches = (on_screen, shows) if in_terminal else (_into_file, agrees)
    interpreter = INTERPRETERS[block.language]
    if block.language != "console":
        status, printed = execute([*interpreter, block.code], directory, variables)
        return f"exit status {status}\n{printed}" if status else _unshown_warnings("", printed)
    session = list(commands(block.code))
    script = "\n".join(f"{c.text}\n{{ s=$?; printf '{BETWEEN}'; (exit $s); }}" for c in session)
    _, printed = execute([*interpreter, script], directory, variables)
    parts = printed.split(BETWEEN)
    if len(parts) != len(session) + 1:
        return f"the session ended early:\n{printed}"
    return "\n".join(
        f"$ {command.text}\nthe page says:\n{command.prints}\nit printed:\n{part}"
        for command, part in zip(session, parts, strict=False)
        if not matches(command.prints, part) or _unshown_warnings(command.prints, part)
    )


def _unshown_warnings(said: str, printed: str) -> str:
    """Return the warnings of a command, unless the page shows that the reader gets a warning."""
    return "" if "warning" in said else "\n".join(printed_warnings(printed))


def _into_file(
    command: Sequence[str], directory: Path, variables: Mapping[str, str]
) -> tuple[int, str]:
    """Run a command; its output goes to a file, which what it leaves running may hold open."""
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output:
        done = subprocess.run(
            command,
            cwd=directory,
            env=dict(variables),
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            check=False,
            timeout=240,
        )
        output.seek(0)
        return done.returncode, output.read()
