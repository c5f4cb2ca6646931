"""A definition keeps its image however rarely it runs, or its job says that it got another."""

from __future__ import annotations

import json
import os

import pytest

from actors.backends.reports.defined_images import DefinedImages
from actors.runners.job_supervisor.containers.images import Images
from actors.runners.job_supervisor.containers.open_engine import open_engine
from tests.integration.containers.builds import RANDOM, printed, project
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import ended
from tests.integration.containers.variants import variant
from tests.integration.node_process import until
from tests.support.jobctl import Laptop

pytestmark = [
    pytest.mark.skipif(ENGINE == "containerd", reason="containerd builds no images"),
    pytest.mark.sampled,
]
PUBLISHED = "127.0.0.1:5000/monthly:1"
JOB = {"type": "container", "registry_auth": "secret/monthly", "command": ["cat", "/made"]}
BUILT = JOB | {"build": {"context": ".", "args": {"A": 1.5}}}
TAGGED = {
    "inputs": {"type": "object", "properties": {"tag": {"default": "1"}}},
    "jobs": {"step": JOB | {"image": "127.0.0.1:5000/monthly:${inputs.tag}"}},
}


class Monthly:
    """A saved job or a pipeline on a node where weeks pass between its runs."""

    def __init__(self, engine, node, folder):
        self.engine, self.node, self.folder = engine, node, folder
        self.jobctl, self.records = Laptop(node, folder), node.data / "containers/images"
        node.call(
            "PUT", "/secrets/monthly", b"jobd:secret", {"Content-Type": "application/octet-stream"}
        )

    def publish(self, version):
        recipe = project(self.folder / "base", f"RUN echo {version} {self.folder.name} >/made")
        self.engine.build(PUBLISHED, recipe)
        self.engine.move_to_registry(PUBLISHED)

    def define(self, spec):
        self.is_pipeline = "jobs" in spec
        (self.folder / "spec.json").write_text(json.dumps(spec | {"name": "monthly"}))
        self.jobctl("apply", "-f", "spec.json", code=0)
        until(DefinedImages(self.records).read)

    def delete(self):
        self.node.call("DELETE", f"/{'pipelines' if self.is_pipeline else 'schedules'}/monthly")
        until(lambda: not DefinedImages(self.records).read())

    def run(self):
        """Return the output and the warnings of a run."""
        self.jobctl("start", "monthly", "--wait", code=0)
        job = self.node.ended(self.node.call("GET", "/jobs?limit=1")["items"][0]["id"])
        until(lambda: all(name.endswith(".folder") for name in self.engine.containers()))
        return printed(self.node, job["id"]), {n["code"]: n["text"] for n in job["notices"]}

    def wait_for_weeks(self):
        for kind in ("images", "tags", "builds"):
            for file in self.records.with_name(kind).glob("*"):
                os.utime(file, (0, 0))
        Images(open_engine(self.engine.host, "tests", self.folder), self.records).remove_unused()

    def prune(self):
        self.jobctl("node", "prune", self.node.call("GET", "/nodes")["items"][0]["name"], code=0)


@pytest.mark.parametrize(
    ("spec", "said"),
    [
        variant(JOB | {"image": PUBLISHED}, f"registry has another {PUBLISHED}", id="pulled"),
        pytest.param(BUILT, f"build has another {PUBLISHED}", id="built"),
        variant({"jobs": {"step": BUILT}}, f"build has another {PUBLISHED}", id="a step"),
        variant(TAGGED, f"registry has another {PUBLISHED}", id="an input"),
    ],
)
def test_an_image_stays_for_its_definition_or_is_replaced_aloud(engine, node, tmp_path, spec, said):
    monthly = Monthly(engine, node, tmp_path)
    monthly.publish(1)
    project(tmp_path, f"RUN {RANDOM} >>/made", base=PUBLISHED)
    monthly.define(spec if "jobs" in spec else spec | {"trigger": {"cron": "0 3 29 2 *"}})
    first, notices = monthly.run()
    images = set(engine.images())
    monthly.wait_for_weeks()
    assert set(engine.images()) == images
    assert monthly.run() == (first, {}) == (first, notices)

    monthly.prune()
    monthly.wait_for_weeks()
    monthly.publish(2)
    second, notices = monthly.run()
    assert second != first and said in notices["replaced_image"]
    assert monthly.run() == (second, {})

    monthly.delete()
    monthly.prune()
    monthly.publish(3)
    by_hand = ended(node, image=PUBLISHED, registry_auth="secret/monthly", command=["true"])
    assert by_hand["notices"] == [], "no definition names the image any more"
    until(lambda: all(name.endswith(".folder") for name in engine.containers()))
    monthly.wait_for_weeks()
    assert PUBLISHED not in engine.images()
