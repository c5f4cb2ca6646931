"""A Pod's job also saves while JobD is away, so that its sidecar has no plan."""

import os
import shutil
import signal
import subprocess
from contextlib import suppress

import pytest

from actors.runners.job_supervisor.pools.kubernetes.script import SCRIPT
from tests.integration.node_process import until
from tests.integration.supervisor.launch_lines import LINES, SAVED, argv_of, install

pytestmark = [
    pytest.mark.skipif(not shutil.which("busybox"), reason="no BusyBox"),
    pytest.mark.sampled,
]
NEED_A_PLAN = {"driver waits", "translates.sh"}


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    directory = tmp_path_factory.mktemp("programs")
    return {"cwd": directory, "env": install(directory) | {"PYTHONUNBUFFERED": "1"}}


@pytest.mark.parametrize(
    "line",
    [*(line for line in LINES if line not in NEED_A_PLAN), "echo | xargs train fork"],
)
def test_every_line_saves(tmp_path, place, line):
    log = tmp_path / "log"
    with log.open("w") as file:
        job = subprocess.Popen(argv_of(line), stdout=file, start_new_session=True, **place)
    try:
        until(log.read_text)
        stop = ["busybox", "sh", "-c", SCRIPT, "jobd", "stop_without_plan", str(job.pid), "15"]
        with subprocess.Popen(stop, stderr=subprocess.DEVNULL) as sidecar:
            until(lambda: job.poll() is not None)
            said = log.read_text()  # a container ends with its first process
            sidecar.kill()
    finally:
        with suppress(ProcessLookupError):
            os.killpg(job.pid, signal.SIGKILL)
    assert said.splitlines() == ["up", SAVED]
