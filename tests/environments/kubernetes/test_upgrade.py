"""Pods of an earlier release finish their jobs after their holder has been upgraded."""

import os
import sysconfig

import pytest

from tests.docs.pages import ROOT
from tests.environments.pools.engine import in_network
from tests.environments.pools.pool_node import POOL, PoolNode
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.job_files.conftest import artifacts, kept_files, succeeded, upload
from tests.integration.node_process import until


@pytest.mark.timeout(900)  # it may have to install the release first
@pytest.mark.parametrize("replaces_supervisor", [False, True])
def test_pods_outlast_an_upgrade(cluster, tmp_path, replaces_supervisor):
    with in_network(os.getppid()):  # the cluster's has no route to the packages
        installation = Installation(tmp_path / "python", checkout_of("0.9.0"))
    (packages,) = tmp_path.glob("python/lib/*/site-packages")
    (packages / "the-extra.pth").write_text(sysconfig.get_path("purelib"))
    node = PoolNode(tmp_path / "data", cluster, cluster.settings())
    node.use_python(installation.python)
    go_on = cluster.shared / tmp_path.name
    line = f"echo 1 >model; echo ready; until [ -e {go_on} ]; do sleep 0.2; done; echo 2 >>model"
    try:
        files = [upload(node.start(), {"code": b""})]
        kinds = ({"artifacts": ["model"]}, {"checkpoint": {"folder": True}}, {"checkpoint": {}}, {})
        named, resumable, costly, plain = jobs = [node.run(line, files=files, **e) for e in kinds]
        for job in jobs:
            node.await_line(job, b"ready")
        supervisor = node.pool_supervisor()
        node.stop()
        if replaces_supervisor:
            node.kill_supervisor()
        installation.install(ROOT)
        new = node.start().run("echo new")
        assert node.written(succeeded(node, new)) == b"new\n"
        assert (node.pool_supervisor() != supervisor) == replaces_supervisor
        if not replaces_supervisor:  # it would crash on a command
            command = node.submit(type="command", cmd="true", placement={"pool": POOL})
            until(lambda: "restart its holder while the pool is empty" in node.why(command))
        go_on.touch()
        for job in jobs:
            assert node.written(succeeded(node, job)) == b"ready\n"
            assert node.job(job)["attempt"] == 1
        assert artifacts(node, named) == {"model": b"1\n2\n"}
        assert kept_files(node, resumable)["model"] == b"1\n2\n"
        assert node.job(plain)["notices"] == []
        assert kept_files(node, costly)["model"] == b"1\n2\n"
        assert node.job(costly)["notices"] == []
        until(lambda: not cluster.objects(), 90)
    finally:
        node.end()
