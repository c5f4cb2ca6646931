"""A hundred runs wait for their own events while a voter dies, and each continues exactly once."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path

from tests.cluster.cluster import running
from tests.cluster.network import Direct
from tests.integration.node_process import until

_RUNS = 100


def test_each_run_continues_exactly_once(tmp_path: Path) -> None:
    (shipped := tmp_path / "shipped").mkdir()
    with running([tmp_path / f"n{number}" for number in (1, 2, 3)], network=Direct()) as cluster:
        first, second, third = cluster.nodes
        ship = {
            "type": "command",
            "shell": f'cp "$JOBD_INPUT" {shipped}/"$JOBD_JOB_ID"',
            "input": {"order": "${inputs.order}"},
            "node_lost": "requeue",
            "trigger": {"event": "order:paid", "filter": {"order": "${inputs.order}"}},
        }
        spec = {"name": "p", "inputs": {"properties": {"order": {}}}, "jobs": {"ship": ship}}
        first.call("PUT", "/pipelines/p", spec)
        for order in range(_RUNS):
            cluster.nodes[order % 3].call(
                "POST", "/pipelines/p/trigger", {"inputs": {"order": order}}
            )

        def steps() -> Counter[str]:
            runs = first.call("GET", "/runs?limit=500")["items"]
            return sum((Counter(run["steps"]) for run in runs), Counter())

        until(lambda: steps() == {"waiting": _RUNS})
        for order in range(_RUNS):
            if order == _RUNS // 2:
                third.kill()
            for node in (first, second):  # the second event must start nothing
                node.call("POST", "/events", {"type": "order:paid", "data": {"order": order}})
        until(lambda: steps() == {"succeeded": _RUNS}, 180)
        third.launch()
        cluster.await_ready()
        assert len(third.call("GET", "/jobs?limit=500")["items"]) == _RUNS
    inputs = [json.loads(file.read_text()) for file in shipped.iterdir()]
    pairs = sorted((each["order"], each["event"]["data"]["order"]) for each in inputs)
    assert pairs == [(order, order) for order in range(_RUNS)]
