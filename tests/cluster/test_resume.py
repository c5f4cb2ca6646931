"""Any node can send or resume a checkpoint that another node has."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from tests.cluster.cluster import running
from tests.cluster.network import Direct
from tests.integration.node_process import Refused, until

pytestmark = pytest.mark.thorough


def test_one_of_two_resumes_wins_and_waits_for_the_node_of_the_checkpoint(tmp_path):
    with running([tmp_path / f"n{number}" for number in (1, 2, 3)], network=Direct()) as cluster:
        first = cluster.nodes[0]
        script = "cd $JOBD_CHECKPOINT; test -e epoch9 && exit; touch epoch9; false"
        old = first.ended(first.submit(shell=script, checkpoint={"wait": "1s"}))
        path = f"/jobs/{old['id']}"
        (holder,) = (node for node in cluster.nodes if any(node.data.glob("work/*/checkpoint")))
        others = [node for node in cluster.nodes if node is not holder]
        for node in others:
            node.call("GET", f"{path}?consistency=linearizable")
            files = node.call("GET", f"{path}/folder/files?checkpoint=true")["items"]
            assert [each["path"] for each in files] == ["epoch9"]
        holder.stop()

        def resume(node):
            with suppress(Refused):
                return node.call("POST", f"{path}/retry?resume=true")["id"]

        with ThreadPoolExecutor() as pool:
            (new,) = filter(None, pool.map(resume, others))
        until(lambda: others[0].job(old["id"])["resumed_by"] == new)
        holder.start()
        ended = others[0].ended(new)
        assert ended["state"] == "succeeded"
