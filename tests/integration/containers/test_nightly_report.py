"""The pipeline of the reference page runs as written: scripts, a container and a command.

On three voters, so do the other first examples, and their schedules outlast any one voter.
"""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Any

import pytest

from tests.cluster.cluster import running
from tests.cluster.network import Direct
from tests.docs.pages import ROOT
from tests.integration.consumers.stream_triggers import produce
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.engines import IMAGE, Docker, Engine
from tests.integration.containers.variants import variant
from tests.integration.node_process import NodeProcess, until
from tests.integration.scripts.jobs import outputs
from tests.support.first_examples import METRICS, ONLY_REGISTERS, ORDER_PROCESSOR, SEED_EXAMPLES
from tests.support.jobctl import ELSEWHERE, Jobctl, Laptop

FILES = {
    "modules/fetch_data.js": "export const run = () => ({ rows: ['a', 'b'] })",
    "publish_report.js": "export const run = () => 'published'",
    "validate.sh": "#!/bin/sh\necho true > $JOBD_OUTPUT",
}
OUTPUTS = {
    "fetch": {"rows": ["a", "b"]},
    "transform": {"rows": ["A", "B"]},
    "validate": True,
    "publish": "published",
}
# A tick each second, so that the test needn't wait for minutes.
TICKER = """
const context = { message: "Tick!" };
jobd.register({ name: "ticker", function: "onTick", cron: "* * * * * *", context });
function onTick(ctx) { return ctx.context.message }
"""


def write_project(engine: Engine, folder: Path) -> None:
    """Write the pipeline and its files, and build its image."""
    image = folder / "image"
    image.mkdir()
    (image / "Dockerfile").write_text(
        "FROM busybox:test\nCMD tr ab AB <$JOBD_INPUT >$JOBD_OUTPUT\n"
    )
    engine.build("transformer:latest", image)
    page = (ROOT / "docs" / "reference" / "pipeline-spec.md").read_text()
    pipeline = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)[0]
    (folder / "modules").mkdir()
    for name, text in (FILES | {"nightly.yaml": pipeline}).items():
        (folder / name).write_text(text)
    (folder / "validate.sh").chmod(0o755)


def outputs_of(node: NodeProcess, query: str) -> dict[str, Any]:
    jobs = node.call("GET", f"/jobs?{query}")["items"]
    return {job["name"]: node.call("GET", f"/jobs/{job['id']}/output") for job in jobs}


@pytest.mark.sampled
@pytest.mark.parametrize("has_node", [variant(True), False])
def test_it_runs_from_a_machine_with_or_without_a_node(
    engine: Engine, node: NodeProcess, jobctl: Jobctl, tmp_path: Path, has_node: bool
) -> None:
    jobctl = jobctl if has_node else Laptop(node, tmp_path)
    write_project(engine, tmp_path)
    for command in (
        ("apply", "-f", str(tmp_path / "nightly.yaml")),
        ("pipeline", "trigger", "nightly-report", "--wait"),
    ):
        ran = jobctl(*command, code=0)
        if command[0] == "apply":
            assert ("./validate.sh: sent 1 file" in ran.err) != has_node
    assert outputs_of(node, "limit=4") == OUTPUTS
    until(lambda: not engine.containers())  # they are removed after their jobs have ended
    engine.remove_image("transformer:latest")


def play_examples(laptop: Jobctl, node: NodeProcess, folder: Path) -> None:
    """Without a terminal, a question would be a refusal, and so another exit code."""
    files = {
        "src/Dockerfile": f"FROM {IMAGE}",
        "process_data.js": "export const run = () => ({ status: 'processed' })",
        "register.js": ONLY_REGISTERS,
        "orders.js": ORDER_PROCESSOR,
        "ticker.js": TICKER,
    }
    (folder / "src").mkdir()
    for name, text in (files | {f"{key}.yaml": it for key, it in SEED_EXAMPLES.items()}).items():
        (folder / name).write_text(text)
    for words in (
        *(("-f", f"{type_}.yaml") for type_ in SEED_EXAMPLES),
        ("my-job", "-t", "command", "echo 'Hello, World!'"),
        ("build-app", "-t", "container", "alpine:latest"),
        *(
            (f"load-{name}", "-t", "js", "--module", f"{name}.js")
            for name in ("register", "orders", "ticker")
        ),
    ):
        laptop("job", "create", "--wait", *words, code=0)
    produce(node, "orders.created", *[{"orderId": n} for n in range(10)])
    assert outputs(node, "order-processor", 1) == [{"processed": 10}]
    assert len(node.call("POST", "/broadcast", METRICS)["result"]) == 3
    assert "nightly-report runs on any node" in laptop("apply", "-f", "nightly.yaml", code=0).err


def check_schedules(node: NodeProcess) -> None:
    """The night's run succeeds, and so does a tick that is created after its start."""
    run = node.call("POST", "/schedules/nightly-report/fire", {})["id"]
    until(lambda: node.call("GET", f"/runs/{run}")["state"] in ("succeeded", "failed"), 90)
    assert outputs_of(node, f"run={run}") == OUTPUTS
    ticks = "/jobs?name=ticker&state=succeeded&limit=1"
    until(lambda: any(tick["id"] > run for tick in node.call("GET", ticks)["items"]), 90)


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.skipif(ENGINE != "docker", reason="one engine is enough")
def test_the_examples_run_on_three_voters_and_outlast_any_one(
    engine: Docker, tmp_path: Path
) -> None:
    (project := tmp_path / "project").mkdir()
    write_project(engine, project)
    engine.build_client_image("docker:latest")
    engine.tag(IMAGE, "alpine:latest")
    (programs := tmp_path / "bin").mkdir()
    (programs / "pg_dump").symlink_to("/bin/true")
    environment = engine.environment | {
        "PATH": f"{programs}:{os.environ['PATH']}",
        "JOBD_CFG_EXECUTION__CONTAINER__ENGINE_SOCKET": "docker",
    }
    places = [tmp_path / f"n{number}" for number in (1, 2, 3)]
    with running(places, environment=environment, network=Direct()) as cluster:
        nodes = cluster.nodes
        play_examples(Laptop(nodes[0], project, ELSEWHERE), nodes[0], project)
        for lost, survivor in zip(nodes, (*nodes[1:], nodes[0]), strict=True):
            cluster.recover()
            lost.lose_power()
            check_schedules(survivor)
    engine.remove_image("transformer:latest")
