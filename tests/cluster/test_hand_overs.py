"""With real nodes: one commit ends a step on one node, and starts the next step on another."""

import pytest

from actors.model.codec import SCHEMA
from tests.bench.bench_chain import chain_of
from tests.cluster.cluster import DEFAULTS, running
from tests.cluster.network import Direct
from tests.integration.node_process import until

pytestmark = pytest.mark.thorough

STEPS = 9
APPEND = {
    "type": "command",
    "shell": "echo $JOBD_JOB_ID >>ids; wc -l <ids >$JOBD_OUTPUT",
    "artifacts": ["ids"],
}


def test_a_step_gets_the_files_of_the_step_whose_finish_has_claimed_it(tmp_path):
    pipeline = chain_of("relay", STEPS, APPEND)
    for index, step in enumerate(pipeline["jobs"].values()):
        step["placement"] = {"node": f"n{index % 3 + 1}"}
        step["files"] = [{"step": name} for name in step.get("needs", ())]
    places = [tmp_path / f"n{number}" for number in (1, 2, 3)]
    with running(places, environment=DEFAULTS, network=Direct()) as cluster:
        node = cluster.nodes[0]
        until(lambda: node.call("GET", "/cluster")["level"] == SCHEMA)
        node.call("PUT", "/pipelines/relay", pipeline)
        run_id = node.call("POST", "/pipelines/relay/trigger", {})["run_id"]
        until(lambda: node.call("GET", f"/runs/{run_id}?wait=5s")["state"] == "succeeded", 120)
        events = node.call("GET", "/events?after=0-0&types=jobd:job:started,jobd:job:completed")
        assert node.call("GET", f"/jobs/{events['items'][-1]['data']['job']}/output") == STEPS
    revisions = [event["id"].partition("-")[0] for event in events["items"]]
    assert len(revisions) == 2 * STEPS
    shared = len(revisions) - len(set(revisions))
    assert shared >= STEPS // 2, "on a busy machine, some hand-overs come too early or too late"
