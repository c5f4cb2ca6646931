"""A user at a terminal, who follows JobD's advice exactly as it is printed."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NamedTuple

from tests.docs.screens import on_screen
from tests.docs.session import environment, with_forks

STEPS = 2
# A command on a line of its own, or anything between backticks.
_PRINTED = re.compile(r"^  (jobctl .*)$|`([^`]+)`", re.MULTILINE)
_WARNING = re.compile(r"warning: .*?\[([a-z0-9_]+)\]$", re.MULTILINE | re.DOTALL)
_VERB = re.compile(r"jobctl (?:run|start|job create|broadcast run)\b")


class Screen(NamedTuple):
    """A line for the shell, and its result."""

    line: str
    status: int
    text: str

    @property
    def warnings(self) -> set[str]:
        """The codes of the warnings."""
        return set(_WARNING.findall(self.text))

    @property
    def printed(self) -> list[str]:
        """The commands and settings that you could copy."""
        return [line or quoted for line, quoted in _PRINTED.findall(self.text)]

    def advice(self, start: str) -> str:
        """Return the first command or setting that begins with this text."""
        found = [each for each in self.printed if each.startswith(start)]
        assert found, f"no advice begins with {start!r}:\n{self}"
        return found[0]

    def __str__(self) -> str:
        return f"$ {self.line}\n{self.text}[exit code {self.status}]\n"


Step = Callable[["Reader", Screen], Screen]


class Reader:
    """A shell in the empty folder `home/shop`, whose jobctl uses the node of `data`."""

    def __init__(self, data: Path, home: Path) -> None:
        self.folder, programs = home / "shop", home / "bin"
        self.folder.mkdir()
        programs.mkdir()
        self.variables = with_forks(environment(home) | {"JOBD_DATA": str(data)}, programs)

    def write(self, files: Mapping[str, str]) -> None:
        """Create files. Those that begin with `#!` are executable."""
        for name, text in files.items():
            (path := self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            if text.startswith("#!"):
                path.chmod(0o755)

    def type(self, line: str) -> Screen:
        """Run a line. Nobody answers questions."""
        shell = ["sh", "-c", f"exec < /dev/null; {line}"]
        return Screen(line, *on_screen(shell, self.folder, self.variables, columns=1000))

    def follow(self, line: str, *steps: Step, warning: str = "") -> Screen:
        """Type a line that fails or gives this warning, and check that the steps end its problem.

        Returns the last screen.
        """
        assert 0 < len(steps) <= STEPS
        screens = [first := self.type(line)]
        if first.status and f"`ignore: [{warning}]`" in first.text:
            warning = ""  # this is a refusal
        assert warning in first.warnings if warning else first.status, f"no problem:\n{first}"
        for step in steps:
            screens.append(step(self, screens[-1]))
        story = "".join(map(str, screens))
        assert all(screen.warnings <= first.warnings for screen in screens), story
        assert screens[-1].status == 0 and not screens[-1].warnings, story
        return screens[-1]


def command(start: str = "jobctl ", *, then: str = "") -> Step:
    """Run the printed command. If it only prepares something, `then` is the line that needed it."""

    def step(reader: Reader, screen: Screen) -> Screen:
        advice = screen.advice(start)
        return reader.type(f"{advice} && {then}" if then else advice)

    return step


def flags(start: str = "-", *, instead_of: str = "") -> Step:
    """Repeat the line with the printed flags."""

    def step(reader: Reader, screen: Screen) -> Screen:
        assert instead_of in screen.line
        *_, verb = _VERB.finditer(line := screen.line.replace(instead_of, ""))
        return reader.type(f"{line[: verb.end()]} {screen.advice(start)}{line[verb.end() :]}")

    return step


def setting(start: str, file: str = "job.yaml") -> Step:
    """Add the printed line to a file, such as a spec, and repeat the command."""

    def step(reader: Reader, screen: Screen) -> Screen:
        with (reader.folder / file).open("a") as opened:
            opened.write(f"\n{screen.advice(start)}\n")
        return reader.type(screen.line)

    return step


def edit(said: str, old: str, new: str, file: str = "job.yaml") -> Step:
    """Follow advice that leaves a value to you. The change applies to the line and to a file."""

    def step(reader: Reader, screen: Screen) -> Screen:
        assert said in " ".join(screen.text.split()), screen
        if (path := reader.folder / file).exists():
            path.write_text(path.read_text().replace(old, new))
        return reader.type(screen.line.replace(old, new))

    return step
