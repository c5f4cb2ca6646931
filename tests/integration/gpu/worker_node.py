"""Start a real node with one GPU, and look at its calls and workers."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from tests.integration.node_process import NodeProcess, until
from tests.support.nvml.machine import RTX_4090, Machine


def with_gpu(node: NodeProcess, machine: Machine) -> Iterator[NodeProcess]:
    machine.set(RTX_4090)
    node.environment |= machine.environment | {"JOBD_CFG_EXECUTION__GPU__FOREIGN_AFTER": "1s"}
    try:
        node.start()
        until(lambda: node.call("GET", "/gpus")["items"])
        yield node
    finally:
        node.end()


def output(node, job_id):
    assert node.ended(job_id)["state"] == "succeeded", node.logs(job_id)
    return node.call("GET", f"/jobs/{job_id}/output")


def card(node):
    return node.call("GET", "/gpus")["items"][0]


def is_gone(pid):
    return not Path(f"/proc/{pid}").exists()
