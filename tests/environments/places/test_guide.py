"""The training of the Kubernetes guide runs as written, with a local image and a pretended GPU."""

import json
import shlex
import subprocess
from pathlib import Path

import pytest

from tests.docs.pages import ROOT, files
from tests.environments.pools.engine import started
from tests.environments.pools.kubernetes_engine import Kubernetes
from tests.environments.pools.pool_node import pool_node
from tests.environments.recipes.reader import example
from tests.environments.recipes.training import IMAGE, training_python
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image
from tests.support.jobctl import Laptop

GUIDE = "docs/guides/kubernetes.md"


@pytest.mark.timeout(1800)
def test_the_training_returns_its_model(tmp_path):
    (folder := tmp_path / "project").mkdir()
    (folder / "train.py").write_text(files((ROOT / GUIDE).read_text())["train.py"])
    with running_engine("docker") as engine:
        import_image(engine, IMAGE, python=Path(training_python()))
        save = ["docker", "save", "--output", tmp_path / "image.tar", IMAGE]
        subprocess.run(save, env=engine.client_environment, check=True)
    with started(Kubernetes()) as cluster, pool_node(tmp_path / "data", cluster) as node:
        cluster.images("import", tmp_path / "image.tar")
        (tmp_path / "image.tar").unlink()
        gpus = json.dumps({"status": {"capacity": {"nvidia.com/gpu": "1"}}})
        cluster.kubectl("patch", "node/127.0.0.1", "--subresource=status", "-p", gpus)
        cluster.kubectl("taint", "nodes", "127.0.0.1", "nvidia.com/gpu=present:NoSchedule")
        _, *words = shlex.split(example(GUIDE, "--resumable").replace("\\\n", ""))
        Laptop(node, folder)(*words, code=0)
    assert (folder / "model/last.pt").exists()
