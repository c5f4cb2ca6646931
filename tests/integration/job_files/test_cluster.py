"""Files and artifacts travel between real nodes, and survive the loss of one of them."""

from __future__ import annotations

import pytest

from tests.integration.cluster.three import Three
from tests.integration.isolation.conftest import need_isolation
from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.integration.job_files.contents import LARGE
from tests.integration.job_files.pipelines import command, run
from tests.integration.job_files.project import Project
from tests.integration.node_process import until


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    three = Three(tmp_path_factory.mktemp("three"))
    try:
        three.launch(1, 2, 3)
        three.join(4, "worker")
        yield three
    finally:
        three.end()


def test_steps_on_different_nodes_pass_files_and_any_node_serves_the_result(three):
    jobs = {
        "train": command("cp data model", artifacts=["model"], placement={"node": "n4"}),
        "test": command(
            "cat data model > both",
            files=[{"step": "train"}],
            artifacts=["both"],
            placement={"node": "n2"},
        ),
    }
    steps = run(three.nodes[1], "apart", files=[upload(three.nodes[1], {"data": LARGE})], jobs=jobs)
    assert artifacts(three.nodes[3], steps["test"]["job"]) == {"both": LARGE * 2}


@pytest.mark.thorough
def test_a_finished_project_moves_and_gets_the_volume_of_each_node(three, tmp_path):
    need_isolation()  # which gives each node a home of its own
    project = Project(three.nodes[1], tmp_path)
    script = "'echo run | tee -a model >> cache/runs; wc -l < model; wc -l < cache/runs'"
    project.run(f"--name moving --node n4 --isolated --resumable -v runs:cache {script}")
    assert project.jobctl("run --resume moving --node n2").text.split() == ["2", "1"]
    assert project.jobctl("run --resume moving --node n4").text.split() == ["3", "2"]


@pytest.mark.thorough
def test_any_node_reuses_a_result_that_a_worker_has_cached(three):
    spec = command("date +%N >n", artifacts=["n"], placement={"node": "n4"}, cache="1h")
    first = succeeded(three.nodes[2], three.nodes[1].submit(**spec))
    hit = three.nodes[3].ended(three.nodes[2].submit(**spec))
    assert hit["reason"] == "cached"
    assert artifacts(three.nodes[3], hit["id"]) == artifacts(three.nodes[3], first)


def test_an_accepted_job_has_its_files_after_the_node_that_took_them_has_died(three):
    first, worker = three.nodes[1], three.nodes[4]
    worker.stop()
    files = [upload(first, {"data": LARGE[::-1]})]
    job_id = first.submit(cmd="true", files=files, artifacts=["."], placement={"node": "n4"})
    first.end()
    three.launch(4)
    until(lambda: worker.job(job_id)["state"] != "pending")
    assert artifacts(three.nodes[2], succeeded(worker, job_id)) == {"data": LARGE[::-1]}
