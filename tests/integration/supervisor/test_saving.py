"""A job with a checkpoint keeps the processes that it needs to save, and still stops promptly."""

from __future__ import annotations

import shlex
import sys
from pathlib import Path

import pytest

from actors.core.job.stopping.stop_reasons import CANCELLED, eviction
from actors.core.supervisor.supervisor_protocol import CTRL_C, Kill
from actors.model.end_cause import Interruption
from tests.integration.supervisor import trainer
from tests.integration.supervisor.launch_lines import CTRL_C_LINES, LINES, SAVED, argv_of, install
from tests.integration.supervisor.node import Node, attempt, run, shell, text_of

pytestmark = [pytest.mark.usefixtures("forked_helpers"), pytest.mark.sampled]

TRAIN = f"{sys.executable} {trainer.__file__}"


def stopped(
    data: Path,
    line: str,
    grace_ms: int = 600_000,
    *,
    has_checkpoint: bool = True,
    why: str = "cancelled",
) -> str:
    """Stop a job once it is up, and return what it printed after that."""
    path = str(data / "checkpoints/j/0") if has_checkpoint else ""

    async def scenario(node: Node) -> None:
        await node.start(shell(line, checkpoint=path, kill_grace_ms=grace_ms))
        await node.wrote("j")
        node.client.send(Kill(attempt("j"), why, grace_ms))
        await node.ended()

    run(scenario, data)
    return text_of(data, stream=1).decode().removeprefix("up").strip()


@pytest.fixture(scope="module")
def prefix(tmp_path_factory: pytest.TempPathFactory) -> str:
    directory = tmp_path_factory.mktemp("programs")
    return f"cd {directory}; exec env {shlex.join(map('='.join, install(directory).items()))} "


@pytest.mark.parametrize("line", LINES)
def test_every_line_saves(tmp_path: Path, prefix: str, line: str) -> None:
    assert stopped(tmp_path, prefix + shlex.join(argv_of(line))) == SAVED


@pytest.mark.parametrize("line", CTRL_C_LINES)
def test_ctrl_c_reaches_a_program_that_handles_only_int(
    tmp_path: Path, prefix: str, line: str
) -> None:
    line = f"{prefix} SAVES_ON=SIGINT {shlex.join(argv_of(line))}"
    assert stopped(tmp_path, line, has_checkpoint=False, why=CTRL_C) == SAVED


@pytest.mark.parametrize("line", ["train spawn starting", "driver dies", "forwards.sh"])
def test_ctrl_c_sends_term_to_a_program_that_handles_it(
    tmp_path: Path, prefix: str, line: str
) -> None:
    assert stopped(tmp_path, prefix + line, why=CTRL_C) == SAVED


@pytest.mark.parametrize("why", [eviction(Interruption("hold")), CANCELLED + "by me", "stop"])
def test_no_other_stop_sends_int(tmp_path: Path, prefix: str, why: str) -> None:
    assert not stopped(tmp_path, f"{prefix} SAVES_ON=SIGINT train fork", why=why)


@pytest.mark.parametrize("method", ["spawn", "fork"])
def test_other_workers_get_the_signal_in_time(tmp_path: Path, method: str) -> None:
    assert stopped(tmp_path, f"{TRAIN} {method} awaited", 2000) == "signals=1 worker=False"


def test_without_a_checkpoint_the_whole_group_gets_the_signal(tmp_path: Path) -> None:
    said = stopped(tmp_path, f"{TRAIN} spawn awaited", has_checkpoint=False)
    assert said == "signals=1 worker=False"


def test_helpers_do_not_outlive_the_grace_period(tmp_path: Path) -> None:
    assert not stopped(tmp_path, "(trap : TERM; echo up; while :; do sleep 1; done) | cat", 200)
