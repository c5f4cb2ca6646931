"""The gate: below the level `FLOOR`, a node decides nothing. It only helps the level to rise.

Rules:
- The gate is closed while the level in the node's own view is below the floor. That holds for a new
  cluster, for the data of an old release, and for a worker that has yet to catch up.
- While it is closed, no scheduler, controller or slot starts (`jobd/node/wiring/gate.py`). Job
  supervisors keep their jobs running meanwhile.
- The level rises by the rules of `store/level.py`, never by force. Until then, the node writes only
  `codec.GATE_RECORDS`, which older nodes can read, so the old release can still take over again.
- The level never falls, so the gate never closes again, and no other code meets a lower level.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.store.level import level_of, older_members
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.upgrade import skipping
from actors.errors import Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.level import FLOOR


def is_open(view: View) -> bool:
    """Return whether the node may decide and serve everything."""
    return level_of(view) >= FLOOR


def awaited(view: View, node: str) -> list[str]:
    """Return the names of the other members that keep the gate closed."""
    older = older_members(view, FLOOR)
    return sorted(record.name for member, record in older.items() if member != node)


def waits_for(names: list[str]) -> str:
    """Return what a node waits for while these members, if any, keep its gate closed."""
    return f"the upgrade of {', '.join(names)}" if names else "the cluster schema version to rise"


def remedy(names: list[str]) -> str:
    """Return what opens a gate that these members keep closed."""
    name = names[0] if len(names) == 1 else "NODE"
    return f"{skipping.steps(names)}; `jobctl cluster remove {name}` gives up a node that is gone"


def remedies(view: View) -> dict[str, str]:
    """Return the remedy, by id, for each member that keeps the gate closed."""
    older = {} if is_open(view) else older_members(view, FLOOR)
    return {member: remedy([record.name]) for member, record in older.items()}


def check_upgrade(view: View, node: str) -> None:
    """Raise Conflict if a node that is upgraded to this release would have to wait at its gate."""
    if not is_open(view) and (names := awaited(view, node)):
        raise skipping.refusal(names)


def refusal(names: list[str]) -> Unavailable:
    """Return the error for a request that a closed gate keeps out."""
    return Unavailable(
        f"the cluster takes no work yet, because it waits for {waits_for(names)}",
        remedy=remedy(names) if names else "`jobctl node list` shows which nodes are up",
    )


def admitted(view: View, removal: Txn, busy: str) -> Txn:
    """Return a node's removal without the records that can't be written at a closed gate.

    Nothing settles attempts before the gate opens, and their loss counts from the end of their
    session. So a node that is still `busy` keeps its session, but no longer holds the level.
    """
    if is_open(view):
        return removal
    level = level_of(view)
    ops = {key: value for key, value in removal.ops if value is None or value[0] <= level}
    if busy and (session := view.get(keys.session(busy))):
        ops[keys.session(busy)] = encode(replace(session.record, former=None))
    return replace(removal, ops=tuple(ops.items()))
