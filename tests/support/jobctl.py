"""The two ways in which tests call jobctl: in their own process, and as another process.

Both return a `Ran`, and both check the exit code if you pass `code`.
"""

from __future__ import annotations

import io
import os
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from subprocess import DEVNULL, PIPE
from typing import Any, NamedTuple
from unittest.mock import patch

import pytest

from tests.support.forking.commands import NODE, forked

MODULE = (sys.executable, "-m", "jobd.cli")
SCRIPT = (Path(sys.executable).with_name("jobctl"),)
# A `program` that states another machine than that of the nodes.
ELSEWHERE = (
    sys.executable,
    "-c",
    "from jobd.system import machine; machine._machine_id = lambda: b'laptop'\n"
    "from jobd.cli.__main__ import main; main()",
)
_TIMEOUT_S = 120
_LOADING_A_NODE = ("backup", "store")  # these commands import most of its modules


class Ran(NamedTuple):
    code: int
    out: bytes
    err: str

    @property
    def text(self) -> str:
        return self.out.decode()

    @property
    def both(self) -> str:
        return self.text + self.err


class InProcess:
    """jobctl in the test's process, whose environment must name the node or hold a login."""

    def __init__(self, capture: pytest.CaptureFixture[bytes]) -> None:
        self._capture = capture

    def __call__(self, *words: object, code: int | None = None) -> Ran:
        from jobd.cli.__main__ import main
        from jobd.cli.base.suggestions import suggest_options

        self._capture.readouterr()
        with pytest.raises(SystemExit) as ended:
            main([*map(str, words)])
        suggest_options()  # a real process would take them with it
        out, err = self._capture.readouterr()
        return _checked(Ran(ended.value.code, out, err.decode()), words, code)


@contextmanager
def answering(*answers: bool | str) -> Iterator[None]:
    """Give `InProcess` a terminal, at which you answer exactly these questions."""
    keyboard = io.StringIO("".join(f"{ {True: 'y', False: 'n'}.get(it, it) }\n" for it in answers))
    keyboard.isatty = lambda: True
    with patch("sys.stdin", keyboard), patch("jobd.cli.base.stdio._Outlet.isatty", lambda _: True):
        yield
    assert not keyboard.read(), "jobctl has asked fewer questions"


class Jobctl:
    """jobctl as a process that runs in `folder`.

    `target` is a node's data directory, or a whole environment that names the node or holds a
    login. `program` is the command before jobctl's arguments, such as an older release's script.
    """

    def __init__(
        self,
        target: Path | Mapping[str, str],
        folder: Path | None = None,
        program: Sequence[str | Path] = (),
    ) -> None:
        if isinstance(target, Path):
            target = _blank(target.parent) | {"JOBD_DATA": str(target)}
        self._environment, self.folder, self._program = target, folder, program

    @classmethod
    def on(cls, machine: Any) -> Jobctl:
        """Return the jobctl of a machine that has its own user, home and network."""
        return cls(machine.environment, machine.home, (*machine.prefix, "jobctl"))

    def __call__(self, *words: object, code: int | None = None, stdin: bytes | None = None) -> Ran:
        """Run jobctl to its end. Unless you have named a program, the process is a fork."""
        server = NODE if words and words[0] in _LOADING_A_NODE else ""
        program = self._program or forked(MODULE, self._environment, server)
        with self._start([*program, *words], stdin=DEVNULL if stdin is None else PIPE) as process:
            try:
                out, err = process.communicate(stdin, _TIMEOUT_S)
            finally:
                process.kill()
        return _checked(Ran(process.returncode, out, err.decode(errors="replace")), words, code)

    def start(self, *words: object, **options: Any) -> subprocess.Popen[Any]:
        """Start jobctl in the background. Its output goes to pipes, unless you redirect it."""
        return self._start([*(self._program or MODULE), *words], **options)

    def _start(self, words: Sequence[object], **options: Any) -> subprocess.Popen[Any]:
        command = [*map(str, words)]
        options = {"stdout": PIPE, "stderr": PIPE} | options
        return subprocess.Popen(command, env=self._environment, cwd=self.folder, **options)


class Laptop(Jobctl):
    """jobctl as on a machine that has no node: it knows only a URL and a token."""

    def __init__(self, node: Any, folder: Path, program: Sequence[str | Path] = ()) -> None:
        address = {"JOBD_URL": node.url, "JOBD_TOKEN": node.token}
        super().__init__(_blank(node.data.parent / "laptop-home") | address, folder, program)


def _blank(home: Path) -> dict[str, str]:
    return {"PATH": os.environ["PATH"], "HOME": str(home)}


def _checked(ran: Ran, words: Sequence[object], code: int | None) -> Ran:
    assert code in (None, ran.code), (
        f"jobctl {words} exited with {ran.code}, not {code}:\n{ran.out[-2000:]!r}\n{ran.err}"
    )
    return ran
