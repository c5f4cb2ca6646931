"""On a node with one slot and no tokens, the tasks of a fan-out wait through the client library."""

from tests.integration.node_process import running

_CODE = """
from jobd.client import Client

def run():
    with Client() as client:
        job = client.wait(client.submit({"name": "child", "type": "command", "cmd": "true"}))
        run = client.runs.wait(client.pipelines.trigger("steps"))
        assert job.state == run.state == "succeeded"
"""


def test_tasks_lend_their_slot_to_a_command_and_to_a_pipeline(tmp_path):
    with running(tmp_path / "data", "--slots=1", "--insecure-no-auth") as node:
        node.call(
            "PUT",
            "/pipelines/steps",
            {"name": "steps", "jobs": {"only": {"type": "command", "cmd": "true"}}},
        )
        parent = node.ended(node.submit(type="python", code=_CODE, tasks=2))
        assert parent["state"] == "succeeded", node.logs(parent["id"])
