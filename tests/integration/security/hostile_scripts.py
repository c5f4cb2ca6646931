"""Load hostile scripts, and run them as a job supervisor does."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from actors.backends.spool.spool import Spool
from actors.core.supervisor.launch import Launch, Script
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.runners.job_supervisor.attempts import Attempts
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.scripts.runner import Scripts
from actors.runners.job_supervisor.shells.shells import Shells

MEMORY = 64 * 1024 * 1024
TIMEOUT_MS = 200
PATIENCE_MS = 60_000  # for what should end by itself, on a machine that has other things to do
AT_A_TIME = 4
NEXT = "function main(ctx) { ctx.setOutput(ctx.job.id) }"


class Ground:
    """What runs scripts in a job supervisor, without the process around it."""

    def __init__(self, data: Path) -> None:
        self._poller, self._children = Poller(), Children()
        self._spool = Spool(data)
        self._ended: dict[str, ExitRecord] = {}
        runner = Scripts(self._poller, self._children)
        self._attempts = Attempts(
            self._spool,
            runner,
            Shells(runner, self._poller),
            on_started=lambda *_: None,
            on_called=lambda _: None,
            on_waiting=lambda *_: None,
            on_wrote=lambda *_: None,
            on_ended=self._ended.__setitem__,
        )

    def run(self, codes: Mapping[str, str]) -> Iterator[tuple[str, ExitRecord]]:
        """Run scripts, some at a time; yield how each has ended."""
        waiting = list(codes)
        names: dict[str, str] = {}
        while waiting or names:
            while waiting and len(names) < AT_A_TIME:
                name = waiting.pop(0)
                key = f"attempt/{len(waiting):026}/00000/0001"
                names[key] = name
                self._spool.register(key, 1, "")
                self._attempts.start(key, launch(codes[name], name))
            self._poller.poll(0.01)
            self._children.reap()
            self._attempts.on_time(time.monotonic())
            while self._ended:
                key, exit_record = self._ended.popitem()
                self._spool.record(key, exit_record)
                self._spool.forget(key)
                yield names.pop(key), exit_record

    def close(self) -> None:
        """End the workers, which have nothing to do."""
        while self._children._handlers:  # one that was killed may end, and be replaced, only now
            self._attempts.on_time(time.monotonic() + 3600)
            self._poller.poll(0.01)
            self._children.reap()


def launch(code: str, name: str) -> Launch:
    return Launch(
        argv=(),
        timeout_ms=PATIENCE_MS if code == NEXT else TIMEOUT_MS,
        memory_bytes=MEMORY,
        script=Script(code="m.js", modules={"m.js": code}, job={"id": name}),
    )


def hostile() -> Iterator[tuple[str, str]]:
    """Yield the scripts of `hostile.js` with their names."""
    return sections(Path(__file__).with_name("hostile.js"))


def sections(file: Path) -> Iterator[tuple[str, str]]:
    """Yield the scripts of a file, each with the name in its `//:` line."""
    _, *parts = file.read_text().split("\n//: ")
    for part in parts:
        name, _, code = part.partition("\n")
        yield name, code
