"""A real node hands jobs to a real Kubernetes cluster. The stage `kubernetes` has more tests.

A Pod takes seconds to start, so CI runs some scenarios only on Ray.
"""

import pytest

from tests.environments.pools import scenarios
from tests.environments.pools.engine import started
from tests.environments.pools.kubernetes_engine import Kubernetes
from tests.environments.pools.pool_node import POOL, pool_node
from tests.integration.containers.volume_scenarios import VolumeScenarios
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(600)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    data = tmp_path_factory.mktemp("node") / "data"
    with started(Kubernetes()) as engine, pool_node(data, engine) as running:
        yield running


class TestJobs(scenarios.Jobs):
    @pytest.mark.thorough
    def test_the_artifacts_of_a_held_attempt_are_kept(self, node):
        super().test_the_artifacts_of_a_held_attempt_are_kept(node)

    @pytest.mark.thorough
    def test_a_scheduled_pipeline_passes_outputs_and_retries(self, node):
        super().test_a_scheduled_pipeline_passes_outputs_and_retries(node)


@pytest.mark.thorough  # unit/kubernetes/test_volumes.py runs the sidecar's script
class TestRelativeVolumes(VolumeScenarios):
    placement = "--pool", POOL


class TestFaults(scenarios.Faults):
    @pytest.mark.thorough
    def test_a_resume_can_choose_the_older_of_two_copies(self, node):
        super().test_a_resume_can_choose_the_older_of_two_copies(node)


def test_a_job_whose_pod_is_deleted_before_its_start_runs_once(node):
    node.engine.kubectl("cordon", "127.0.0.1")
    try:
        job = node.run("true")
        until(lambda: "unschedulable" in node.why(job), 120)
        node.engine.lose_worker()
    finally:
        node.engine.kubectl("uncordon", "127.0.0.1")
    assert node.ended(job)["state"] == "succeeded"
    assert [each for each in node.starts() if each[0] == job] == [(job, 2)]


class TestLeftovers(scenarios.Leftovers):
    pass
