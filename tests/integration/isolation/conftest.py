"""A node that runs without root, as a service does, with a shared folder and a secret."""

from __future__ import annotations

import os

import pytest
import yaml

from jobd.node.data.link_keys import LinkKeys
from jobd.node.doctor.isolation import obstacle_to_namespaces
from tests.integration.node_process import NodeProcess
from tests.support.parts import need

# To the node and to bubblewrap, root is then an ordinary user without capabilities.
AS_A_USER = ("unshare", "--map-user=1000", "--map-group=1000") if os.geteuid() == 0 else ()


def need_isolation():
    for _ in range(5):  # the probe also fails if another test's container ends meanwhile
        if (found := obstacle_to_namespaces()) is None:
            break
    need("bubblewrap", found is None, str(found))


def new_node(folder, *, prefix=AS_A_USER, has_keys=True, **execution):
    need_isolation()
    for name in ("shared", "home", "data"):
        (folder / name).mkdir()
    (folder / "home/diary").write_text("private")
    roots = {"volume_roots": ["~", str(folder / "shared")]}
    config = folder / "shared/node.yaml"  # even there, it is hidden
    config.write_text(yaml.safe_dump({"execution": {"container": roots} | execution}))
    node = NodeProcess(folder / "data", "--slots=4", f"--config={config}")
    node.prefix, node.environment = prefix, {"HOME": str(folder / "home")}
    if has_keys:
        node.start().stop()
        LinkKeys(node.data).make()
    return node


@pytest.fixture(scope="package")
def node(tmp_path_factory):
    made = new_node(tmp_path_factory.mktemp("isolating"))
    try:
        made.start()
        for name in ("own", "other"):
            raw = {"Content-Type": "application/octet-stream"}
            made.call("PUT", f"/secrets/{name}", f"{name}-value".encode(), raw)
        yield made
    finally:
        made.end()


@pytest.fixture
def shared(node):
    return node.data.parent / "shared"
