"""Real nodes refuse a copy of a member's data directory, and keep working."""

import shutil

from tests.cluster.cluster import ClusterNode, running
from tests.integration.node_process import until

DATA_DIRECTORY_STATUS = 73


def copy_data(node, place):
    """Copy the directory as a disk snapshot would, at one instant."""
    node.freeze()
    shutil.copytree(node.data, place, ignore=shutil.ignore_patterns("run"))
    node.thaw()
    return place


def run_a_job(node):
    assert node.ended(node.submit(shell="true"))["state"] == "succeeded"


def assert_refused(node):
    node.launch()
    until(lambda: not node.runs, 30)
    assert node.exit_code() == DATA_DIRECTORY_STATUS
    reason = node.log().rpartition("jobd: ")[2]
    assert "the data directory of node n2 is a copy" in reason, node.log()


def test_a_copy_neither_displaces_the_original_nor_takes_its_place_later(tmp_path):
    with running(tmp_path / f"n{number}" for number in (1, 2, 3)) as cluster:
        first, original, third = cluster.nodes
        clone = ClusterNode("n2", copy_data(original, tmp_path / "clone"), "127.0.0.1")
        clone.environment = original.environment
        snapshot = copy_data(original, tmp_path / "snapshot")
        run_a_job(original)
        try:
            assert_refused(clone)
            assert_refused(clone)
        finally:
            clone.end()

        third.kill()
        run_a_job(original)  # only the first node and the original know of this job
        original.end()
        assert first.stop() == 0
        shutil.rmtree(original.data)
        snapshot.rename(original.data)
        first.launch()
        assert_refused(original)

        third.launch()
        until(first.ready)
        run_a_job(first)
        assert len(first.call("GET", "/jobs")["items"]) == 3
