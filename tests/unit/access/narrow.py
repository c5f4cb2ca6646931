"""A node in memory with two pipelines and a saved job, and a narrow token for one pipeline."""

from __future__ import annotations

from typing import Any

from tests.integration.node_process import until
from tests.unit.limits.node import ControlledNode

HIDDEN = "hunter2"  # occurs only in the specs of steps
STEP = {"type": "command", "cmd": "embed", "args": [HIDDEN], "environment": {"KEY": HIDDEN}}
INPUTS = {"type": "object", "properties": {"text": {"type": "string", "default": ""}}}


class Shop(ControlledNode):
    """`narrow` has the grants `pipeline/embed` and `trigger/ollama`."""

    def __init__(self) -> None:
        super().__init__()
        self.define("embed")
        self.define("payroll")
        function = {"name": "f", "type": "python", "code": HIDDEN, "function": "f"}
        self.call("PUT", "/apps/site", {"bases": [function], "functions": {"site": {}}})
        self.save("ship")
        self.narrow = self.mint("pipeline/embed", "trigger/ollama")

    def define(self, name: str, token: str = "", **steps: Any) -> Any:
        spec = {"name": name, "inputs": INPUTS, "jobs": steps or {"a": STEP}}
        return self.call("PUT", f"/pipelines/{name}", spec, token=token)

    def save(self, name: str, token: str = "", **keys: Any) -> None:
        saved = {"name": name, "trigger": "manual", "input": {"key": HIDDEN}}
        self.call("PUT", f"/definitions/{name}", STEP | saved | keys, token=token)

    def start(self, token: str, **body: Any) -> str:
        return self.call("POST", "/triggers/ship/fire", body, token=token)["id"]

    def mint(self, *grants: str) -> str:
        return self.call("POST", "/tokens", {"name": "shop", "only": grants})["token"]

    def trigger(self, token: str, name: str = "embed", **more: Any) -> str:
        return self.call("POST", f"/pipelines/{name}/trigger", {}, token=token, **more)["run_id"]

    def call_by_name(self, token: str) -> str:
        return self.call("POST", "/apps/site/functions/site", {"delay": "1h"}, token=token)["id"]

    def finished_run(self, token: str) -> dict[str, Any]:
        """Start `embed`, run its jobs, and return the run as its caller sees it."""
        run_id = self.trigger(token)

        def finished() -> dict[str, Any] | None:
            self.run_pending()
            run = self.call("GET", f"/runs/{run_id}", token=token)
            return run if run["finished_at"] else None

        return until(finished)


UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "A" * 22 + "==",
}
