"""Draw nodes on a terminal."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from actors.core.text.sizes import size_text
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, next_step, sections, summary, warnings
from jobd.cli.base.drawing.layout import Layout
from jobd.cli.base.drawing.values import value_text
from jobd.cli.base.drawing.words import count, relative, state_label, when, words
from jobd.cli.base.output import age

if TYPE_CHECKING:
    from jobd.client.json_views import NodeJson


NODES: Final[Layout[NodeJson]] = Layout(
    cells={"ID": cells.short_id(), "STATE": lambda node: state_label(node_state(node))},
    titles={"CPU": "FREE CPU", "MEMORY": "FREE MEMORY"},
    drop=("ID", "CPU", "VERSION", "ROLE", "MEMORY", "SINCE"),
    shorten=("CONDITIONS",),
)


def node_state(item: NodeJson) -> str:
    """Return how a node stands: its session's state, and whether it takes work."""
    if item["state"] != "up" or not item["cordoned"]:
        return str(item["state"])
    if item["drain"] is None:
        return "cordoned"
    return "draining" if item["drain"]["running"] else "drained"


def node_screen(node: NodeJson) -> list[str]:
    """Return a node's state, its problems and its resources."""
    cpu = f"{node['cpu_milli_free'] / 1000:g} of {node['cpu_milli_total'] / 1000:g}"
    memory = f"{size_text(node['memory_bytes_free'])} of {size_text(node['memory_bytes_total'])}"
    uncordon = next_step("To give it jobs again", f"jobctl node uncordon {node['name']}")
    change = node.get("last_change")
    return sections(
        summary(node_state(node), node["name"], _standing(node)),
        warnings(condition["message"] for condition in node["conditions"]),
        facts(
            {
                "Slots": f"{node['slots_free']} of {node['slots_total']} free",
                "CPU": f"{cpu} free",
                "Memory": f"{memory} free",
                "Runs": ", ".join(node["executors"]),
                "Labels": value_text(node["labels"]),
                "Role": node["role"],
                "Version": node["version"],
                "Last change": change and f"{change['kind']}, {words(change['state'])}",
                "Listens": [f"{address} ({use})" for use, address in node["addresses"].items()],
                "Id": node["id"],
            }
        ),
        uncordon if node["cordoned"] else [],
    )


def _standing(node: NodeJson) -> str:
    state = node_state(node)
    if state == "left":
        return f"left {relative(node['since'])}"
    if state == "draining" and (drain := node["drain"]):
        deadline = drain["deadline"]
        until = f" until {when(deadline)}" if deadline else ""
        return f"is draining{until}, and still runs {count(drain['running'], 'job')}"
    if state in ("cordoned", "drained"):
        return f"is {state}, and takes no new jobs"
    return f"has been {state} for {age(node['since'])}"
