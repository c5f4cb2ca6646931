"""Two nodes with an engine each: a container runs on the node that has its named volume."""

import pytest

from tests.cluster.cluster import running
from tests.cluster.volumes import await_report
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.engines import IMAGE, running_engine
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.thorough


@pytest.mark.skipif(ENGINE == "containerd", reason="containerd has no volumes of its own")
def test_a_container_finds_a_volume_that_docker_has_created(engine, tmp_path):
    with (
        running_engine(ENGINE) as other,
        running([tmp_path / "n1"], environment=engine.environment) as cluster,
    ):
        other.docker("volume", "create", "ledger")
        with cluster.worker("pc", environment=other.environment):
            node, jobctl = cluster.nodes[0], Jobctl(tmp_path / "n1", tmp_path)
            line = "--image", IMAGE, "-v", "ledger:/db", "echo $JOBD_NODE >> /db/rows; cat /db/rows"
            await_report(node, lambda: jobctl("run", "-d", *line, code=0).text.strip())
            for count in (2, 3, 4):
                assert jobctl("run", *line, code=0).text.split() == ["pc"] * count

            jobctl("node", "cordon", "pc", code=0)
            waiting = jobctl("run", "-d", *line, code=0).text.strip()
            until(lambda: not other.containers())
            other.docker("volume", "rm", "ledger")
            assert node.ended(waiting)["state"] == "succeeded"
            assert jobctl("logs", waiting, code=0).text.split() == ["n1"]
            until(lambda: not engine.containers())
    engine.docker("volume", "rm", "ledger")
