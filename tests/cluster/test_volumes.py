"""With real nodes: a job with a named volume runs on the node that has that volume."""

import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.cluster.cluster import running
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("volumes")


def volume_at(folder, node, name):
    return folder / f"home-{node}" / ".cache" / f"jobd-volume-{name}"


@pytest.fixture(scope="module")
def node(folder):
    """The voter n1. The worker pc has the volume `old` from before it joined."""
    (folder / "home-n1").mkdir()
    volume_at(folder, "pc", "old").mkdir(parents=True)
    n1, pc = ({"HOME": str(folder / f"home-{name}")} for name in ("n1", "pc"))
    with (
        running([folder / "n1"], "--slots=2", environment=n1) as cluster,
        cluster.worker("pc", "--slots=2", environment=pc),
    ):
        yield cluster.nodes[0]


def submit(node, volume, **spec):
    return node.submit(shell="echo $JOBD_NODE >> db/rows", volumes=[f"{volume}:db"], **spec)


def rows(folder, name):
    """Return the rows in each node's volume of a name."""
    files = (volume_at(folder, node, name) / "rows" for node in ("n1", "pc"))
    return [file.read_text().split() for file in files if file.exists()]


def run(node, volume, count=1, **spec):
    with ThreadPoolExecutor(count) as pool:
        ids = list(pool.map(lambda _: submit(node, volume, **spec), range(count)))
    assert {node.ended(id_)["state"] for id_ in ids} == {"succeeded"}


def test_jobs_that_are_submitted_together_share_one_new_volume(node, folder):
    run(node, "new", 10)
    assert rows(folder, "new") in ([["n1"] * 10], [["pc"] * 10])


def test_a_job_waits_for_the_node_of_its_volume_until_that_is_deleted(node, folder):
    jobctl = Jobctl(node.data, folder)
    for name in ("n1", "pc"):
        jobctl("node", "cordon", name, code=0)
    first = submit(node, "old")
    until(lambda: "has its volume" in jobctl("job", "why", first, code=0).text)
    for name in ("n1", "pc"):
        jobctl("node", "uncordon", name, code=0)
    node.ended(first)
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
