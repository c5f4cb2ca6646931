"""Define stream triggers on a real node, feed them, and read their results."""

from __future__ import annotations

from typing import Any

from tests.integration.node_process import NodeProcess, until

FAILS_ON_BAD = """
export async function run(ctx) {
  const isFixed = await jobd.store.get(`fixed/${ctx.job.name}`);
  const values = ctx.input.events.map((each) => each.data);
  if (!isFixed && values.includes("bad")) throw new Error("it is bad");
  return values;
}
"""
QUICK = {"max_attempts": 2, "delay_ms": 1}


def produce(node: NodeProcess, topic: str, *values: Any, **settings: Any) -> None:
    node.call("PUT", f"/streams/{topic}", settings)
    if values:
        node.call("POST", f"/streams/{topic}/records", {"records": [{"data": v} for v in values]})


def consume(node: NodeProcess, name: str, stream: dict[str, Any], **spec: Any) -> None:
    """Define a trigger, by default for the topic of its name."""
    stream = {"topic": name, "start_from": "earliest", "batch_timeout": "0s", **stream}
    type_ = "js" if "code" in spec else "command"
    whole = {"name": name, "type": type_, "retry": QUICK, "trigger": {"stream": stream}, **spec}
    if node.has_trigger(name):
        whole["ignore"] = [*whole.get("ignore", ()), "replaced_work"]
    assert node.call("POST", "/jobs", whole)["defined"] == f"trigger/{name}"


def jobs(node: NodeProcess, name: str, state: str = "") -> list[dict[str, Any]]:
    query = f"name={name}&limit=500" + (f"&state={state}" if state else "")
    items: list[dict[str, Any]] = node.call("GET", f"/jobs?{query}")["items"]
    return sorted(items, key=lambda job: (job["submitted_at"], job["revision"]))


def processed(node: NodeProcess, name: str, count: int) -> list[Any]:
    """Return the outputs of the jobs that have succeeded, joined, once they have so many items."""

    def enough() -> list[Any]:
        made = [node.call("GET", f"/jobs/{j['id']}/output") for j in jobs(node, name, "succeeded")]
        items = [item for each in made for item in each]
        return items if len(items) >= count else []

    found: list[Any] = until(enough)
    return found


def events(node: NodeProcess, word: str, topic: str, count: int = 1) -> list[dict[str, Any]]:
    def enough() -> list[dict[str, Any]]:
        items = node.call("GET", f"/events?types=jobd:stream:{word}&limit=500")["items"]
        found = [each["data"] for each in items if each["data"]["topic"] == topic]
        return found if len(found) >= count else []

    told: list[dict[str, Any]] = until(enough)
    return told
