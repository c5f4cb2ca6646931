"""Choose a definition's usual node when it is saved, from the machine that saves it."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.cluster.node_names import name_of
from actors.core.places.parts import signed_parts
from actors.core.store.view import View
from actors.model import keys
from actors.model.usual_node import Saver, UsualNode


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


def saver_in(view: View, job_id: str) -> Saver | None:
    """Return the saver of a definition that a running job saves."""
    attempts = (entry.record for _, entry in view.scan(keys.attempts_of(job_id)))
    return next((Saver(each.node, is_on_machine=not each.pool) for each in attempts), None)


def with_chosen_node(view: View, subject: str, usual: UsualNode, saver: Saver | None) -> UsualNode:
    """Choose among the nodes that fit the most parts with a sign: the saver's, or the oldest."""
    signed = list(signed_parts(view, subject))
    nodes = [keys.last(key) for key, _ in view.scan(keys.NODES)]
    fitting = {node: sum(part.fits(view, node) for part in signed) for node in nodes}
    if not nodes or (len(nodes) > 1 and not any(fitting.values())):
        return usual  # a fitting node has yet to join
    own = saver.node if saver else ""
    node = min(nodes, key=lambda node: (-fitting[node], node != own, node))
    is_on_machine, doubt = saver is not None and saver.is_on_machine, ""
    has_choice = sum(count > 0 for count in fitting.values()) > 1
    if has_choice and is_on_machine and node != own:
        doubt = f"doesn't fit on {name_of(view, own)}, so it got the oldest node that fits"
    elif has_choice and not is_on_machine:
        which = "the node that received the request" if node == own else "the oldest node that fits"
        doubt = f"JobD knows no node on the machine that saved it, so it got {which}"
    name = name_of(view, node)
    return replace(usual, node=node, name=name, is_settled=fitting[node] > 0, doubt=doubt)
