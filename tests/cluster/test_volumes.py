"""With real nodes: a job with a named volume runs on the node that has that volume."""

import shutil

import pytest

from tests.cluster.cluster import running
from tests.cluster.volumes import await_report, home_of, rows, run, submit, volume_at
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("volumes")


@pytest.fixture(scope="module")
def node(folder):
    """The voter n1. The worker pc has the volume `old` from before it joined."""
    n1, pc = home_of(folder, "n1"), home_of(folder, "pc")
    volume_at(folder, "pc", "old").mkdir(parents=True)
    with (
        running([folder / "n1"], "--slots=2", environment=n1) as cluster,
        cluster.worker("pc", "--slots=2", environment=pc),
    ):
        yield cluster.nodes[0]


def test_jobs_that_are_submitted_together_share_one_new_volume(node, folder):
    run(node, "new", 10)
    assert rows(folder, "new") in ([["n1"] * 10], [["pc"] * 10])


def test_a_job_waits_for_the_node_of_its_volume_until_that_is_deleted(node, folder):
    jobctl = Jobctl(node.data, folder)
    await_report(node, lambda: submit(node, "old"))
    run(node, "old", 6)
    assert rows(folder, "old") == [["pc"] * 7]

    jobctl("node", "cordon", "pc", code=0)
    waiting = submit(node, "old")
    why = " ".join(jobctl("job", "why", waiting, code=0).text.split())
    assert "node pc, which has its volume old and is drained or cordoned" in why
    assert f"jobctl job update {waiting} --node NODE" in why
    assert "for node pc, which has its volume old" in jobctl("ps", code=0).text

    shutil.rmtree(volume_at(folder, "pc", "old"))
    assert node.ended(waiting)["state"] == "succeeded"
    assert rows(folder, "old") == [["n1"]]
    jobctl("node", "uncordon", "pc", code=0)
