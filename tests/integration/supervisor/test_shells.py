"""A client's command in a running attempt: its surroundings, its streams and its end."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest

from actors import limits
from actors.core.supervisor import shell_frames as frames
from actors.core.supervisor.launch import Launch, SecretValues
from actors.core.supervisor.shell_frames import ShellReader, shell_frame
from actors.core.supervisor.supervisor_protocol import Exec, Kill, Start, Terminal
from actors.runners.job_supervisor.client import connect_shell
from actors.runners.job_supervisor.containers.placeholder import placeholder
from tests.integration.node_process import until
from tests.integration.supervisor.node import (
    WAIT_S,
    Node,
    attempt,
    is_alive,
    run,
    serves,
    shell,
    text_of,
    wait_gone,
)
from tests.support.parts import open_to_others

pytestmark = pytest.mark.usefixtures("forked_helpers")

SLEEP = Launch(argv=("sleep", "600"))
TERMINAL = Terminal("vt220", 24, 80)
IMPATIENT = """
import sys
from pathlib import Path
from actors import limits
from actors.runners.job_supervisor.__main__ import serve
limits.SHELL_WAIT_S, limits.SHELLS = 0.5, 2
serve(Path(sys.argv[1]))
"""


WRITERS = []  # of the current scenario


class Client:
    """Speaks a shell's frames, and reports nothing as taken."""

    def __init__(self, reader, writer):
        self._reader, self.writer, self._frames = reader, writer, ShellReader()
        self.got = dict.fromkeys(range(8))

    def send(self, kind, payload=b""):
        self.writer.write(shell_frame(kind, payload))

    async def until(self, kind, text=b""):
        """Read until the payloads of a kind contain a text, and return them."""
        async with asyncio.timeout(WAIT_S):
            while self.got[kind] is None or text not in self.got[kind]:
                data = await self._reader.read(2**20)
                assert data, self.got
                for each, payload in self._frames.feed(data):
                    self.got[each] = (self.got[each] or b"") + payload
        return self.got[kind]

    async def pid(self):
        return int((await self.until(frames.STDOUT, b"\n")).split()[0])

    async def code(self):
        exited = await self.until(frames.EXITED)
        self.writer.close()
        return exited[0]

    async def refusal(self):
        text = await self.until(frames.REFUSED)
        self.writer.close()
        return text.decode()

    async def until_dropped(self):
        with suppress(ConnectionError):
            await asyncio.wait_for(self._reader.read(), WAIT_S)
        self.writer.close()


async def enter(node, script="", terminal=None, name="j", argv=None):
    argv = argv or (("sh", "-c", script) if script else ())
    connection = await connect_shell(node.data, Exec(attempt(name), argv, terminal))
    client = Client(*await asyncio.open_unix_connection(sock=connection))
    WRITERS.append(client.writer)
    return client


async def tidily(scenario, node):
    """Run a scenario, and close its connections, even those with unsent data."""
    try:
        await scenario(node)
    finally:
        while WRITERS:
            transport = WRITERS.pop().transport
            if transport.get_write_buffer_size() or not transport.is_closing():
                transport.abort()  # Python 3.11 can't abort one that has closed after draining
        await asyncio.sleep(0)


@pytest.fixture(scope="module")
def play(tmp_path_factory):
    """Runs scenarios with one supervisor, in which the attempt `j` sleeps."""

    async def end():
        node.client.send(Kill(attempt("j"), "", 0))
        await node.ended()
        await node.end()

    with asyncio.Runner() as runner:
        node = runner.run(Node(tmp_path_factory.mktemp("shells")).connect())
        runner.run(node.start(SLEEP))
        yield lambda scenario: runner.run(tidily(scenario, node))
        runner.run(end())


@pytest.mark.parametrize("is_confined", [False, True])
def test_a_command_has_the_surroundings_of_its_attempt(play, is_confined):
    look = "id; pwd; umask; env | sort; cat /proc/self/cgroup /proc/self/limits"
    name = f"look{is_confined:d}"
    confined = {"memory_bytes": 2**28, "user": "nobody" if os.geteuid() == 0 else None}

    async def scenario(node):
        if is_confined and os.geteuid() == 0:
            open_to_others(node.data)
        fields = {"environment": {"A": "b"}, "nofile": 99, **(confined if is_confined else {})}
        launch = shell(f"until [ -e .seen ]; do sleep 0.01; done; {look}", umask=0o027, **fields)
        await node.start(launch, name)
        client = await enter(node, f"{look}; exec touch .seen", name=name)
        await client.code()
        assert (await node.ended(name)).code == 0
        assert b"A=b" in client.got[frames.STDOUT]
        assert client.got[frames.STDOUT] == text_of(node.data, name)

    play(scenario)


def test_output_is_neither_logged_nor_masked(play):
    async def scenario(node):
        await node.start(Launch(argv=SLEEP.argv, secrets=SecretValues({"S": "sesame-1"})), "secret")
        client = await enter(node, "echo $S; cat >&2; exit 3", name="secret")
        await client.until(frames.STARTED)
        client.send(frames.STDIN, b"\0\xff\r\n")
        client.send(frames.STDIN)
        assert await client.code() == 3
        assert (client.got[frames.STDOUT], client.got[frames.STDERR]) == (
            b"sesame-1\n",
            b"\0\xff\r\n",
        )
        node.client.send(Kill(attempt("secret"), "", 0))
        await node.ended("secret")
        assert text_of(node.data, "secret") == b""

    play(scenario)


def test_a_terminal_has_a_size_a_name_and_keys_for_signals(play):
    async def scenario(node):
        script = "trap 'stty size' WINCH; echo $TERM $(stty size); while :; do sleep 0.02; done"
        client = await enter(node, script, TERMINAL)
        await client.until(frames.STDOUT, b"vt220 24 80\r\n")
        client.send(frames.RESIZED, frames.SIZE.pack(50, 132))
        await client.until(frames.STDOUT, b"50 132\r\n")
        client.send(frames.STDIN, b"\x03")
        assert await client.code() == 130

    play(scenario)


@pytest.mark.parametrize("terminal", [None, TERMINAL])
def test_a_command_that_reads_nothing_is_hung_up_on_when_its_client_leaves(play, terminal):
    async def scenario(node):
        client = await enter(node, "sleep 600 & echo $!; wait", terminal)
        pid = await client.pid()
        for _ in range(limits.SHELL_WINDOW_BYTES // frames.PAYLOAD_BYTES):
            client.send(frames.STDIN, b"a\n" * (frames.PAYLOAD_BYTES // 2))
        client.writer.close()
        await client.writer.wait_closed()
        wait_gone(pid)

    play(scenario)


@pytest.mark.limits("SHELL_WINDOW_BYTES")
def test_output_waits_for_the_client_and_input_beyond_the_window_ends_the_shell(play):
    async def scenario(node):
        size = limits.SHELL_WINDOW_BYTES
        client = await enter(node, f"head -c {size} /dev/zero; echo more; exit 5")
        await client.until(frames.STDOUT, bytes(size))
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.until(frames.STDOUT, b"more"), 0.1)
        client.send(frames.TAKEN, frames.COUNT.pack(size))
        assert await client.code() == 5
        assert client.got[frames.STDOUT] == bytes(size) + b"more\n"

        client = await enter(node, "echo $$; exec sleep 600")
        pid = await client.pid()
        for _ in range(2 * size // frames.PAYLOAD_BYTES):
            client.send(frames.STDIN, bytes(frames.PAYLOAD_BYTES))
        await client.until_dropped()
        wait_gone(pid)

    play(scenario)


def test_a_frame_of_the_wrong_size_only_ends_its_shell(play):
    async def scenario(node):
        client = await enter(node, "cat")
        await client.until(frames.STARTED)
        client.send(frames.RESIZED, b"1")
        await client.until_dropped()
        assert await (await enter(node, "exit 7")).code() == 7

    play(scenario)


def test_a_process_in_the_background_does_not_hold_up_the_exit_code(play):
    async def scenario(node):
        client = await enter(node, "trap '' HUP; sleep 600 & echo $!; exit 4", TERMINAL)
        assert await client.code() == 4
        assert is_alive(await client.pid())

    play(scenario)


@pytest.mark.parametrize(
    ("name", "script", "terminal", "code"),
    [
        ("piped", "", None, 143),
        ("typed", "trap '' TERM;", TERMINAL, 129),
        ("deaf", "trap '' TERM HUP;", None, 137),
    ],
)
def test_a_command_ends_with_its_attempt(play, name, script, terminal, code):
    async def scenario(node):
        await node.start(SLEEP, name)
        client = await enter(node, f"{script} echo $$; exec sleep 600", terminal, name)
        pid = await client.pid()
        node.client.send(Kill(attempt(name), "", 200 if code == 137 else 60_000))
        await node.ended(name)
        assert not is_alive(pid)
        assert await client.code() == code
        assert client.got[frames.EXITED][1:] == b"the job has ended"

    play(scenario)


def test_what_cannot_run_is_refused(play):
    async def scenario(node):
        assert "'nosuch' was not found" in await (await enter(node, argv=("nosuch",))).refusal()
        assert "null" in await (await enter(node, argv=("echo", "a\0b"))).refusal()
        assert "not interactive" in await (await enter(node)).refusal()
        early = await enter(node, "true", name="broken")
        await node.run(Launch(argv=("nosuch",)), "broken")
        assert await early.refusal() == "the job has ended"

    play(scenario)


def test_a_refusal_may_be_cut_within_a_character(play):
    async def scenario(node):
        for name in ("ü" * 3_000, "a" + "ü" * 3_000):
            assert "üü" in await (await enter(node, terminal=TERMINAL, argv=(name,))).refusal()

    play(scenario)


def test_an_interactive_attempt_runs_its_command_once_and_ends_with_it(play):
    async def scenario(node):
        client = await enter(node, name="own")
        node.client.send(Start(attempt("own"), 1, shell("cat; exit 9", interactive=True)))
        await client.until(frames.STARTED)
        assert "already been started" in await (await enter(node, name="own")).refusal()
        assert await (await enter(node, "exit 1", name="own")).code() == 1
        client.send(frames.STDIN)
        assert await client.code() == 9
        ended = await node.ended("own")
        assert (ended.reason, ended.code, ended.signal, ended.detail) == ("exit", 9, None, "")

        await node.start(Launch(argv=("nosuch",), interactive=True), "missing")
        refusal = await (await enter(node, name="missing")).refusal()
        ended = await node.ended("missing")
        assert (ended.reason, ended.code, ended.detail) == ("spawn", None, refusal)

    play(scenario)


@pytest.mark.limits("SHELLS", "SHELL_WAIT_S")
def test_shells_are_counted_and_an_interactive_attempt_ends_without_any(tmp_path: Path):
    async def scenario(node):
        own, other = await enter(node), await enter(node, "cat")
        await node.start(shell("cat", interactive=True))
        refusal = await (await enter(node, "true")).refusal()
        assert "has 2 shells in jobs of this type (SHELLS); close one" in refusal
        await own.until(frames.STARTED)
        own.writer.close()
        await asyncio.sleep(0.7)
        assert (await node.held())[attempt("j")].state == "running"
        assert await (await enter(node, "true")).code() == 0
        other.writer.close()
        for ended in (await node.ended(), await node.run(shell("cat", interactive=True), "never")):
            assert (ended.reason, ended.kill_reason, ended.code) == ("killed", "abandoned", None)
            assert "SHELL_WAIT_S" in ended.detail

    with subprocess.Popen([sys.executable, "-c", IMPATIENT, tmp_path]):
        until(lambda: serves(tmp_path))
        run(partial(tidily, scenario), tmp_path)


def test_the_placeholder_of_containers_sleeps_until_it_gets_a_signal(tmp_path: Path):
    program = tmp_path / "placeholder"
    program.write_bytes(placeholder())
    program.chmod(0o755)
    with subprocess.Popen([program]) as process:
        until(lambda: ") S " in Path(f"/proc/{process.pid}/stat").read_text())
        process.terminate()
    assert process.returncode == -15
