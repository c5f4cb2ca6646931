"""An unexpected exception, on the loop or in a thread, fails only one container's attempt."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from actors.core.supervisor.launch import Container, Launch
from actors.runners.job_supervisor.__main__ import _containers
from tests.integration.containers.engines import IMAGE
from tests.integration.supervisor.faulty import COMMON, check


def runner(poller, children):
    return _containers(os.environ["ENGINE_HOST"], "n1.1", Path(sys.argv[1]), poller, children)


def test_containers(engine, tmp_path, monkeypatch):
    def check_ended(_):
        assert len(engine.containers()) == 1

    monkeypatch.setenv("ENGINE_HOST", engine.host)
    faults = COMMON | {
        "containers.runner:Containers.starting": "run",  # the thread waits for its answer
        "containers.container:Container._follow": "run",
    }
    launches = (
        Launch(argv=(), container=Container(image=IMAGE, command=("sh", "-c", e), network="none"))
        for e in ("true", "echo; sleep 600")
    )
    check(tmp_path, f"{__name__}:runner", faults, *launches, check_ended)
