"""A node with a stand-in GPU, whose jobs install their packages and download their models."""

import os

import yaml

from tests.environments.recipes.reader import Reader
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import NodeProcess, until
from tests.support.nvml.machine import RTX_4090, Machine


def without_packages(tmp_path):
    """Return the flag and the variables of such a node."""
    (machine := Machine(tmp_path)).set(RTX_4090)
    settings = REACH | {"HF_HUB_DISABLE_TELEMETRY": "1"}
    settings |= {"UV_FIND_LINKS": links} if (links := os.environ.get("PIP_FIND_LINKS")) else {}
    inherited = [f"{name}={value}" for name, value in settings.items()]
    (config := tmp_path / "node.yaml").write_text(
        yaml.dump({"execution": {"inherit_env": inherited}})
    )
    variables = machine.environment | {"PATH": "/usr/bin:/bin", "HOME": str(tmp_path)}
    return f"--config={config}", variables


def reader_without_packages(tmp_path):
    flag, variables = without_packages(tmp_path)
    node = NodeProcess(tmp_path / "data", flag)
    node.environment = variables
    try:
        node.start()
        until(lambda: node.call("GET", "/gpus")["items"])
        yield Reader(node, tmp_path / "laptop")
    finally:
        node.end()
