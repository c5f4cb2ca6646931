"""Find the node from which work is saved."""

from __future__ import annotations

from actors.core.store.view import View
from actors.model import keys
from actors.model.saved_place import NO_SAVER, Saver


def saver_on(view: View, machine: str, receiver: str) -> Saver:
    """Return the saver of a request that states its machine, or "", to the node `receiver`.

    The address of a request says nothing, since a proxy or a tunnel makes any client look local.
    """
    local = [
        keys.last(key)
        for key, entry in view.scan(keys.NODES)
        if machine and entry.record.profile and entry.record.profile.machine == machine
    ]
    if len(local) == 1:
        return Saver(local[0], is_on_machine=True)
    return Saver(receiver, is_on_machine=receiver in local)


def saver_in(view: View, job_id: str) -> Saver:
    """Return the saver of a definition that a running job saves."""
    attempts = (entry.record for _, entry in view.scan(keys.attempts_of(job_id)))
    return next((Saver(each.node, is_on_machine=not each.pool) for each in attempts), NO_SAVER)
