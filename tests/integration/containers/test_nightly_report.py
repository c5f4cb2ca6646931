"""The pipeline of the reference page runs as written: scripts, a container and a command."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.docs.pages import ROOT
from tests.integration.containers.engines import Engine
from tests.integration.containers.variants import variant
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl, Laptop

FILES = {
    "modules/fetch_data.js": "export const run = () => ({ rows: ['a', 'b'] })",
    "publish_report.js": "export const run = () => 'published'",
    "validate.sh": "#!/bin/sh\necho true > $JOBD_OUTPUT",
}


@pytest.mark.parametrize("has_node", [variant(True), False])
def test_it_runs_from_a_machine_with_or_without_a_node(
    engine: Engine, node: NodeProcess, jobctl: Jobctl, tmp_path: Path, has_node: bool
) -> None:
    jobctl = jobctl if has_node else Laptop(node, tmp_path)
    image = tmp_path / "image"
    image.mkdir()
    (image / "Dockerfile").write_text(
        "FROM busybox:test\nCMD tr ab AB <$JOBD_INPUT >$JOBD_OUTPUT\n"
    )
    engine.build("transformer:latest", image)
    page = (ROOT / "docs" / "reference" / "pipeline-spec.md").read_text()
    pipeline = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)[0]
    (tmp_path / "modules").mkdir()
    for name, text in (FILES | {"nightly.yaml": pipeline}).items():
        (tmp_path / name).write_text(text)
    (tmp_path / "validate.sh").chmod(0o755)
    for command in (
        ("apply", "-f", str(tmp_path / "nightly.yaml")),
        ("pipeline", "trigger", "nightly-report", "--wait"),
    ):
        ran = jobctl(*command, code=0)
        if command[0] == "apply":
            assert ("./validate.sh: sent 1 file" in ran.err) != has_node
    jobs = node.call("GET", "/jobs?limit=4")["items"]
    assert {job["name"]: node.call("GET", f"/jobs/{job['id']}/output") for job in jobs} == {
        "fetch": {"rows": ["a", "b"]},
        "transform": {"rows": ["A", "B"]},
        "validate": True,
        "publish": "published",
    }
    until(lambda: not engine.containers())  # they are removed after their jobs have ended
    engine.remove_image("transformer:latest")
