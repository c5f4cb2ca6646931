"""A cached job runs again if a job that it has started would read other data."""

from __future__ import annotations

import pytest

from jobd import Call
from jobd.client import Client

_CODE = """
from jobd.client import Client
def through_jobs(steps):
    client = Client()
    jobs = [client.submit(step | {"name": name}) for name, step in steps.items()]
    return [client.output(client.wait(job)) for job in jobs]
def through_a_run(steps):
    client = Client()
    run = client.runs.wait(client.pipelines.trigger("readers"))
    return [run.outputs[name] for name in steps]
"""


@pytest.mark.parametrize("function", ["through_jobs", "through_a_run"])
def test_a_push_outdates_the_result_of_a_submitter(function, node, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    read = {"type": "command", "shell": "cat d/n > $JOBD_OUTPUT"}
    steps = {name: read | {"files": [{"dataset": name, "target": "d"}]} for name in ("da", "db")}
    outputs = {name: f"${{steps.{name}.output}}" for name in steps}
    spec = {"name": "a", "type": "python", "code": _CODE, "function": function, "cache": "1h"}

    def push(name, number):
        (tmp_path / "n").write_text(str(number))
        client.datasets.push(name, tmp_path)

    def outcome():
        call = Call(client.submit(spec | {"input": {"steps": steps}}), client)
        return call.result(60), client.get_job(call).reason

    with Client() as client:
        push("da", 1)
        push("db", 1)
        client.pipelines.put("readers", {"name": "readers", "jobs": steps, "outputs": outputs})
        assert [outcome(), outcome()] == [([1, 1], "exit"), ([1, 1], "cached")]
        push("da", 20)
        assert outcome() == ([20, 1], "exit")
        push("db", 30)
        assert outcome() == ([20, 30], "exit")
