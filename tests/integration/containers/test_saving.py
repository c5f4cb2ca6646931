"""A container saves however its program was started, also if the node can't signal it."""

from __future__ import annotations

import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.integration.containers.conftest import ENGINE, UNPRIVILEGED
from tests.integration.containers.jobs import ended, lines, submit
from tests.integration.containers.kills import kill_supervisor
from tests.integration.containers.trainer import build, cancelled
from tests.integration.containers.variants import RUNS_ALL, variant
from tests.integration.node_process import NodeProcess, until
from tests.integration.supervisor.launch_lines import LINES, SAVED, argv_of, install


@pytest.fixture(scope="module")
def node(engine, shared, tmp_path_factory):
    node = NodeProcess(tmp_path_factory.mktemp("node") / "data", "--slots=4")
    node.patch(UNPRIVILEGED)
    node.environment |= engine.environment
    node.environment["JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS"] = f"/usr,{shared}"
    try:
        yield node.start()
    finally:
        node.end()


@pytest.fixture(scope="module")
def spec(engine, shared):
    """The keys of a container that has this machine's Python, Bash and `make`."""
    shared.chmod(0o755)
    links = "RUN ln -s usr/lib usr/lib64 / && ln -s /usr/bin/bash /bin && chmod 1777 /tmp"
    return {
        "image": build(engine, "borrower", links),
        "volumes": ["/usr:/usr:ro", f"{shared}:{shared}:ro"],
        "cwd": str(shared),
        "user": "1000",
        "environment": install(shared),
        "checkpoint": {},
    }


def test_every_line_saves(node, spec) -> None:
    table = LINES if RUNS_ALL else LINES[1::5]  # commands run all lines, with the same plans
    with ThreadPoolExecutor(4) as pool:
        said = pool.map(lambda line: (line, cancelled(node, command=argv_of(line), **spec)), table)
    assert [each for each in said if each[1] != ["up", SAVED]] == []


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("line", "has_checkpoint"),
    [
        variant("train fork", False),
        ("train fork | cat; echo next", False),
        ("make -s train", True),
        variant("train fork; echo next", True),
    ],
)
def test_ctrl_c_reaches_a_program_that_handles_only_int(node, spec, line, has_checkpoint) -> None:
    keys = spec | {"environment": spec["environment"] | {"SAVES_ON": "SIGINT"}}
    if not has_checkpoint:
        del keys["checkpoint"]
    assert cancelled(node, "interrupted", command=argv_of(line), **keys) == ["up", SAVED]


@pytest.mark.thorough
def test_a_shell_below_an_entrypoint_stops_promptly(node, spec) -> None:
    keys = {"entrypoint": ["uv", "run"], "command": ["/bin/sh", "-c", "train fork; echo next"]}
    assert cancelled(node, **keys, **spec) == ["up", SAVED]


@pytest.mark.thorough
def test_a_paused_wrapper_ends_without_its_job_supervisor(node, engine, spec) -> None:
    saver = "trap 'echo saving; sleep 2; exit' TERM; echo up; sleep 600 & wait"
    command = ["env", "sh", "-c", 'sh -c "$0"; sleep 600', saver]
    job = {"id": submit(node, command=command, kill_grace="10m", **spec)}
    until(lambda: lines(node, job))
    node.call("POST", f"/jobs/{job['id']}/cancel")
    until(lambda: "saving" in lines(node, job))
    kill_supervisor(node)
    assert node.ended(job["id"])["state"] == "cancelled"


@pytest.mark.thorough
def test_a_shell_that_signals_itself_ends_promptly(node) -> None:
    job = ended(node, "sleep 1; kill $$", checkpoint={}, kill_grace="10m")
    assert job["reason"] == "signal"


@pytest.mark.skipif(ENGINE != "docker", reason="only Docker stops its containers when it stops")
def test_a_program_saves_when_docker_shuts_down(node, engine, spec) -> None:
    engine.halt(signal.SIGTERM)
    engine.start("--live-restore=false")
    line = "cat /checkpoint/log && exit; sleep 1; train fork | tee /checkpoint/log; echo next line"
    job = {"id": submit(node, line, retry={"max_attempts": 2, "delay": "1ms"}, **spec)}
    until(lambda: lines(node, job))
    (name,) = (each for each in engine.containers() if job["id"] in each)
    assert engine.docker("inspect", "--format", "{{.Config.StopTimeout}}", name) == "60"
    engine.halt(signal.SIGTERM)
    engine.start()
    assert node.ended(job["id"])["state"] == "succeeded"
    assert lines(node, job) == ["up", SAVED]
