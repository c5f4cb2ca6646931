"""Wait for the data that is leaving a node, and list the data that only that node has."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

from actors.core.text.amounts import count
from actors.core.text.sizes import size_text
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import MovedWorkspaceJson, SoleCopiesJson, SoleCopyJson


_LOOK_S: Final = 1.0
_STALLED_S: Final = 45.0  # a voter retries a copy every 30 s
_SHOWN: Final = 20
_SILENT: Final = "the node doesn't respond; waiting for it, but you can also repeat this later"


def await_transfers(session: Session, node: str) -> SoleCopiesJson:
    """Return a node's sole copies once no transfer makes progress."""
    read = Ops.get_sole_copies(node)
    found, progress, since_s, told = session.client.call(read), None, 0.0, ""
    while True:
        if found["progress"] != progress:
            progress, since_s = found["progress"], time.monotonic()
        is_alive = progress is not None and time.monotonic() - since_s < _STALLED_S
        going = [each for each in found["data"] if each["copying"] and is_alive]
        if found["evacuating"]:
            going = [each for each in found["data"] if not each["problem"]]
        elif not going:
            return found
        if going and told != (step := _SILENT if progress is None else _step(going[0])):
            note(told := step)
        time.sleep(_LOOK_S)
        found = session.client.persist(read)


def note_sole_copies(name: str, found: SoleCopiesJson) -> bool:
    """List the data that only a node has, and return whether there is any."""
    if not found["data"]:
        return False
    shown = found["data"][:_SHOWN]
    lines = [": ".join(filter(None, (_described(each), each["problem"]))) for each in shown]
    if more := len(found["data"]) - len(shown) + found["omitted"]:
        lines.append(f"and {more:,} more")
    note(f"Only node {name} has:", *(f"  {line}" for line in lines))
    if not all(each["problem"] for each in found["data"]):
        has_workspace = any(each.get("moves") for each in found["data"])
        does = "copies data and moves workspaces" if has_workspace else "copies data"
        note(f"While it is up, `jobctl node drain {name} --evacuate` {does} to other nodes.")
    return True


def note_moved(found: SoleCopiesJson) -> None:
    """Name the node to which an evacuation has moved each workspace."""
    for each in found["moved"]:
        note(f"moved {_described(each)} to node {each['node']}")
        if each["problem"]:
            note(
                f"  That node can't run its jobs: {each['problem']}",
                "  To move the workspace again, add `--node NODE` to its next run.",
            )


def note_stranded(name: str, found: SoleCopiesJson) -> None:
    """Print the command that moves each job that only a node can run, if another node fits it."""
    stranded = found["stranded"]
    if lines := [f"  jobctl job update {job} --node {to}" for job, to in stranded.items() if to]:
        note(f"Some jobs can run only on node {name}. To move them:", *lines)
    if unfit := len(stranded) - len(lines):
        note(f"No other node fits {count(unfit, 'job')} of node {name}.")


def _step(item: SoleCopyJson) -> str:
    return f"{'moving' if item.get('moves') else 'copying'} {_described(item)}"


def _described(item: SoleCopyJson | MovedWorkspaceJson) -> str:
    size = f" ({size_text(item['size_bytes'])})" if item["size_bytes"] else ""
    return f"{item['description']}{size}"
