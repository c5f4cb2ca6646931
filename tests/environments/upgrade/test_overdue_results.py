"""Beside a worker with 0.7.0, an upgraded voter deletes no last copy early."""

import sys

import pytest

from tests.cluster.home import ANSWERS, MIB, home_with
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first

MODEL_BYTES = 8 * MIB


def test_the_voter_keeps_the_results_that_an_older_worker_drops(tmp_path):
    with home_with(tmp_path, cloud=200, pc=400) as home:
        for name, machine in home.machines.items():
            machine.use_jobd_of(checkout_of("0.7.0") / ".venv")
            home.install(name)
        models = [home.train(MODEL_BYTES) for _ in range(8)]
        home.cloud.stop()
        home.machines["cloud"].use_jobd_of(sys.prefix)
        home.cloud.start()
        batches = [home.run_batch(node) for node in ("pc", "cloud")]
        nodes = home.cloud.call("GET", "/nodes")["items"]
        assert [node["name"] for node in nodes if node["version"] == "0.7.0"] == ["pc"]
        home.await_upkeep()  # the worker copies its output meanwhile

        home.calendar.jump(9, 12)
        # The worker still leaves overdue results only a tenth of its disk.
        until(lambda: sum("pc" in home.holders(model) for model in models) < 5)
        home.jobctl("node", "prune", "cloud", code=0)
        home.jobctl("node", "drain", "pc", "--wait", code=0)
        assert "upgrade" in home.jobctl("cluster", "retention", "--artifacts", "8d").err
        home.await_upkeep()
        assert home.has_models(models, MODEL_BYTES)
        assert [home.output(batch) for batch in batches] == [ANSWERS] * 2
