"""The gate: below the level `FLOOR`, a node decides nothing. It only helps the level to rise.

Rules:
- The gate is closed while the level in the node's own view is below the floor. That holds for a new
  cluster, for the data of an old release, and for a worker that has yet to catch up.
- While it is closed, no scheduler, controller or slot starts (`jobd/node/wiring/gate.py`). Job
  supervisors keep their jobs running meanwhile.
- The level rises by the rules of `store/level.py`, never by force. Until then, the node writes only
  `codec.GATE_RECORDS`, which older nodes can read, so the old release can still take over again.
- A restore leaves the level as it is, so an old worker can follow it and be upgraded remotely.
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
    return sorted(name for member, name in _too_old(view).items() if member != node)


def _too_old(view: View) -> dict[str, str]:
    older = {} if is_open(view) else older_members(view, FLOOR)
    return {member: record.name for member, record in older.items()}


def waits_for(names: list[str]) -> str:
    """Return what a node waits for while these members, if any, keep its gate closed."""
    return f"the upgrade of {', '.join(names)}" if names else "the cluster schema version to rise"


def remedies(view: View) -> dict[str, str]:
    """Return the remedy, by id, for each member that keeps the gate closed."""
    return {member: _remedy(view, [name]) for member, name in _too_old(view).items()}


def _remedy(view: View, names: list[str]) -> str:
    name = names[0] if len(names) == 1 else "NODE"
    steps = f"{skipping.steps(names)}; `jobctl cluster remove {name}` gives up a node that is gone"
    sessions = (view.get(keys.session(member)) for member in _too_old(view))
    if any(each and each.record.former and not each.record.former.is_adopted for each in sessions):
        return f"bring each worker back with `jobctl cluster adopt {name}`; then {steps}"
    return steps


def check_upgrade(view: View, node: str) -> None:
    """Raise Conflict if a node that is upgraded to this release would have to wait at its gate."""
    if names := awaited(view, node):
        raise skipping.refusal(names)


def refusal(view: View, names: list[str]) -> Unavailable:
    """Return the error for a request that a closed gate keeps out."""
    return Unavailable(
        f"the cluster takes no work yet, because it waits for {waits_for(names)}",
        remedy=_remedy(view, names) if names else "`jobctl node list` shows which nodes are up",
    )


def warning(view: View, node: str) -> str:
    """Return a sentence about the members that keep the gate closed, or an empty string."""
    if not (names := awaited(view, node)):
        return ""
    error = refusal(view, names)
    return f"{error.message}: {error.remedy}"


def admitted(view: View, txn: Txn) -> Txn:
    """Return a restore's, an adoption's or a removal's transaction in a form that all members read.

    Behind a closed gate, these only change what an old release has stored. That release skips the
    fields that it doesn't know, so the records get the cluster's schema instead of the floor.
    """
    if is_open(view):
        return txn
    level = level_of(view)
    ops = ((key, value and bytes([min(value[0], level)]) + value[1:]) for key, value in txn.ops)
    return replace(txn, ops=tuple(ops))


def with_session_kept(view: View, removal: Txn, node: str) -> Txn:
    """Return the removal of a node that still has attempts, which only a closed gate allows.

    Nothing settles attempts before the gate opens, and their loss counts from the end of their
    session. So the node keeps its session, but no longer holds the level.
    """
    ops = dict(removal.ops)
    if session := view.get(keys.session(node)):
        ops[keys.session(node)] = encode(replace(session.record, former=None))
    return replace(removal, ops=tuple(ops.items()))
