"""A new node stops the containers that an earlier node left at its path, and no others."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.integration.containers.engines import Engine
from tests.integration.containers.jobs import ended
from tests.integration.containers.kills import kill_supervisor, running_job
from tests.integration.node_process import running

pytestmark = pytest.mark.slow


def test_only_a_container_without_a_node_is_stopped(engine: Engine, tmp_path: Path) -> None:
    data, moved = tmp_path / "data", tmp_path / "moved"
    with running(data, environment=engine.environment) as first:
        running_job(first, "echo up; sleep 600")
        (kept,) = engine.containers()
        first.kill()
        first.data = data.rename(moved)
        first.start()
        with running(data, environment=engine.environment) as second:
            running_job(second, "trap 'sleep 1; exit 7' TERM; echo up; sleep 600 & wait")
            (left,) = set(engine.containers()) - {kept}
            kill_supervisor(second)
            second.kill()
        shutil.rmtree(data)
        assert engine.exit_code(left) is None
        with running(data, environment=engine.environment) as third:
            assert ended(third, "true")["state"] == "succeeded"
            assert (engine.exit_code(left), engine.exit_code(kept)) == (7, None)
