"""Store a secret on a real node, and run jobs with it."""

from __future__ import annotations

from typing import Any

from tests.integration.node_process import NodeProcess

SECRET = "kD9/zq+Rw7 ünique"
BYTES = {"Content-Type": "application/octet-stream"}


def put(node: NodeProcess, name: str, value: str = SECRET, **headers: str) -> Any:
    named = {key.replace("_", "-"): text for key, text in headers.items()}
    return node.call("PUT", f"/secrets/{name}", value.encode(), BYTES | named)


def with_secret(node: NodeProcess, shell: str, **spec: Any) -> str:
    return node.submit(shell=shell, environment={"TOKEN": {"secret": "db"}}, **spec)


def log_of(node: NodeProcess, job_id: str) -> str:
    return "".join(record["text"] for record in node.logs(job_id))
