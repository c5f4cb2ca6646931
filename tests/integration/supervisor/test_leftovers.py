"""The end of a job's first process is not the end of its work: what it leaves gets its time."""

from __future__ import annotations

import shlex
import signal
import sys
from pathlib import Path

import pytest

from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import ExitRecord, Kill
from tests.integration.supervisor.node import (
    Node,
    attempt,
    is_alive,
    records_of,
    run,
    shell,
    text_of,
)

pytestmark = pytest.mark.usefixtures("forked_helpers")

# Takes a moment to save its state when it is told to end. A signal that comes during a `print` may
# not print itself, hence `os.write`.
SAVING = (
    f"{sys.executable} -S -c '"
    "import os, signal, sys, time\n"
    "def save(*_):\n"
    '    time.sleep(0.5); open("saved", "w").close(); os.write(1, b"saved\\n"); sys.exit()\n'
    "signal.signal(signal.SIGTERM, save)\n"
    'open("up", "w").close(); os.write(1, b"up\\n")\n'
    "while True: time.sleep(0.05)'"
)
IS_UP = "until [ -e up ]; do sleep 0.05; done"


def notes(data: Path, name: str = "j") -> str:
    """What the supervisor itself says in the log."""
    return text_of(data, name, stream=0).decode()


def test_the_grace_belongs_to_every_process(tmp_path: Path) -> None:
    """Each shell dies at TERM; what it waits for goes on saving, in whatever group it is."""

    async def ended(node: Node, name: str, script: str) -> ExitRecord:
        await node.start(shell(script), name)
        await node.wrote(name)
        node.client.send(Kill(attempt(name), "cancelled", 10_000))
        return await node.ended(name)

    async def scenario(node: Node) -> None:
        for name, script in (
            ("group", f"{SAVING}; echo end"),
            ("session", f"setsid -w {SAVING}; echo end"),
            ("own", f"timeout 60 {SAVING}; echo end"),
            ("nested", f"setsid -w sh -c {shlex.quote(SAVING + '; echo end')}; echo end"),
        ):
            end = await ended(node, name, script)
            assert (end.reason, end.signal, end.kill_reason) == ("killed", 15, "cancelled"), name
            assert text_of(tmp_path, name, stream=1) == b"up\nsaved\n", name

    run(scenario, tmp_path)


def test_a_shell_that_waits_for_another_group_does_not_keep_the_signal(tmp_path: Path) -> None:
    """Its trap runs once `timeout` has ended, which is in a group of its own."""

    async def scenario(node: Node) -> None:
        await node.start(shell(f"trap 'echo cleaned; exit 7' TERM; timeout 60 {SAVING}"))
        await node.wrote("j")
        node.client.send(Kill(attempt("j"), "cancelled", 8_000))
        assert (await node.ended()).code == 7
        assert text_of(tmp_path, stream=1) == b"up\nsaved\ncleaned\n"

    run(scenario, tmp_path)


def test_a_timeout_gives_the_same_grace(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        end = await node.run(shell(f"{SAVING}; echo end", timeout_ms=3000))
        assert (end.reason, end.detail) == ("timeout", "")
        assert text_of(tmp_path, stream=1) == b"up\nsaved\n"

    run(scenario, tmp_path)


@pytest.mark.limits("LEFT_RUNNING_S")
def test_what_outlives_the_grace_is_killed_and_told(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        stubborn = "(trap '' TERM; echo up; sleep 60; sleep 61); echo end"
        await node.start(shell(stubborn))
        await node.wrote("j")
        node.client.send(Kill(attempt("j"), "cancelled", 300))
        end = await node.ended()
        assert end.reason == "killed"
        assert "were still running after the grace period and were killed: " in end.detail
        assert end.detail.partition("; ")[2] in notes(tmp_path)

    run(scenario, tmp_path)


def test_the_last_lines_come_through_a_tee(tmp_path: Path) -> None:
    """`exec > >(tee …)` leaves a `tee` behind that has yet to write what the script wrote."""
    script = "exec > >(sleep 0.3; tee -a log) 2>&1; echo first; echo last; exit 3"

    async def scenario(node: Node) -> None:
        end = await node.run(Launch(argv=("/bin/bash", "-c", script), cwd=str(tmp_path)))
        assert (end.reason, end.code, end.detail) == ("exit", 3, "")
        assert text_of(tmp_path) == b"first\nlast\n"
        assert (tmp_path / "log").read_text() == "first\nlast\n"

    run(scenario, tmp_path)


def test_what_stays_is_ended_and_told(tmp_path: Path) -> None:
    """First its time to finish, then TERM and the grace; the result is the first process's."""

    async def scenario(node: Node) -> None:
        end = await node.run(shell(f"{SAVING} & {IS_UP}; exit 4"))
        assert (end.reason, end.code) == ("exit", 4)
        assert "left processes running, which were stopped: python" in end.detail
        assert end.detail in notes(tmp_path)
        assert text_of(tmp_path, stream=1) == b"up\nsaved\n"

    run(scenario, tmp_path)


def test_the_timeout_bounds_what_was_left_too(tmp_path: Path) -> None:
    """The job ended in time, so its result stands; what ignores TERM is killed."""
    left = "trap '' TERM; sleep 60 & echo $!; exit 6"

    async def scenario(node: Node) -> None:
        end = await node.run(shell(left, timeout_ms=1000, kill_grace_ms=200))
        assert (end.reason, end.code) == ("exit", 6)
        ended, killed = end.detail.split("; ")
        assert ended == "the job left processes running, which were stopped: sleep"
        assert (
            killed == "processes were still running after the grace period and were killed: sleep"
        )
        assert not is_alive(int(text_of(tmp_path, stream=1)))

    run(scenario, tmp_path)


def test_a_cancel_does_not_wait_for_what_was_left(tmp_path: Path) -> None:
    """It came after the job's own end, which stands."""

    async def scenario(node: Node) -> None:
        await node.start(shell("trap '' TERM; sleep 60 & echo $!; exit 5", kill_grace_ms=60_000))
        await node.wrote("j")
        node.client.send(Kill(attempt("j"), "cancelled", 0))
        end = await node.ended()
        assert (end.reason, end.code) == ("exit", 5)
        assert not is_alive(int(text_of(tmp_path, stream=1)))

    run(scenario, tmp_path)


def test_a_daemon_that_holds_nothing_is_ended_at_once(tmp_path: Path) -> None:
    """It has the grace, but nobody waits for it to finish first."""
    daemon = f"setsid {SAVING} >/dev/null 2>&1 </dev/null &"

    async def scenario(node: Node) -> None:
        end = await node.run(shell(f"{daemon} {IS_UP}", cwd=str(tmp_path), timeout_ms=60_000))
        assert end.code == 0
        assert "were stopped: python" in end.detail
        assert (tmp_path / "saved").exists()

    run(scenario, tmp_path)


def test_the_signal_has_a_name(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        end = await node.run(shell("kill -SEGV $$"))
        assert (end.signal, end.detail) == (signal.SIGSEGV, "ended by SIGSEGV")
        assert records_of(tmp_path) == []

    run(scenario, tmp_path)


def test_the_node_gets_the_files_of_any_attempt(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        for key, ending in {"s": "true", "f": "false", "k": "kill -KILL $$"}.items():
            end = await node.run(shell(f"touch .cache; {ending}"), key)
            assert Path(end.left_in, ".cache").exists()
        assert not (await node.run(shell("true"), "e")).left_in
        assert not (await node.run(shell("touch shop.sql", cwd=str(tmp_path)), "c")).left_in

    run(scenario, tmp_path)
