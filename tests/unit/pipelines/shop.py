"""Runs that wait for the payment of their orders, on a node with its controllers."""

from __future__ import annotations

import hashlib
import hmac
import json
from typing import Any

from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level

PAID = {"event": "order:paid", "filter": {"order": "${inputs.order}"}}


class Shop:
    """The pipeline `p`, whose input is an order's number."""

    def __init__(self, node: Any) -> None:
        self.node = node
        node.do(node.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
        node.call("PUT", "/secrets/key", b"sesame")

    def define(self, jobs: dict[str, Any], name: str = "p", **more: Any) -> Any:
        spec = {"name": name, "inputs": {"properties": {"order": {}}}, "jobs": jobs}
        return self.node.call("PUT", f"/pipelines/{name}", spec | more)

    def post(self, path: str, body: Any) -> Any:
        answer = self.node.call("POST", path, body)
        self.node.pass_time(0)
        return answer

    def start(self, order: Any = 42) -> str:
        return self.post("/pipelines/p/trigger", {"inputs": {"order": order}})["run_id"]

    def emit(self, order: Any = 42, type_: str = "order:paid", **data: Any) -> None:
        self.post("/events", {"type": type_, "data": {"order": order, **data}})

    def send(self, order: int, secret: bytes = b"sesame", **more: str) -> int:
        body = json.dumps({"order": order}).encode()
        signature = "sha256=" + hmac.digest(secret, body, hashlib.sha256).hex()
        headers = {"Content-Type": "application/json", "X-Hub-Signature-256": signature, **more}
        status = self.node.api("POST", "/webhooks/pay", body, headers=headers).status
        self.node.pass_time(0)
        return status

    def run(self, run_id: str) -> dict[str, Any]:
        return self.node.call("GET", f"/runs/{run_id}")

    def step(self, run_id: str, name: str = "b") -> dict[str, Any]:
        return next(step for step in self.run(run_id)["graph"] if step["name"] == name)

    def input(self, run_id: str) -> Any:
        return self.node.call("GET", f"/jobs/{self.step(run_id)['job']}")["spec"].get("input")

    def work(self, code: int = 0) -> None:
        self.node.run_pending(code)
        self.node.pass_time(0)
