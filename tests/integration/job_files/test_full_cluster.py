"""A real node whose cluster has no room for another file set."""

from __future__ import annotations

import pytest

from tests.integration.job_files.conftest import upload, work_directories
from tests.integration.node_process import NodeProcess, until


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    node = NodeProcess(tmp_path_factory.mktemp("node") / "data", "--slots=1")
    node.lower(FILE_SETS=1)
    try:
        upload(node.start(), {"only": b""})
        yield node
    finally:
        node.end()


def waiting_job(node):
    job_id = node.submit(shell="echo w > model", artifacts=["model"])
    until(lambda: any(job_id in line and "waits" in line for line in node.log().splitlines()))
    return job_id


def test_a_cancel_ends_the_wait_and_the_artifacts_stay_on_the_node(node):
    job_id = waiting_job(node)
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    assert node.ended(node.submit(cmd="true"))["state"] == "succeeded"  # it needs the slot
    assert node.job(job_id)["state"] == "cancelled"
    (directory,) = work_directories(node, job_id)
    assert (directory / "files/model").read_text() == "w\n"
    (attempt,) = node.call("GET", f"/jobs/{job_id}/attempts")["items"]
    assert "(FILE_SETS)" in attempt["detail"] and "gets them from its node" in attempt["detail"]


def test_the_wait_is_explained(node):
    (reason,) = node.call("GET", f"/jobs/{waiting_job(node)}/explain")["reasons"]
    assert reason["code"] == "file_sets" and "(FILE_SETS)" in reason["message"]
