"""Tell clients which nodes listen on a local network, and which requests belong at those nodes."""

from __future__ import annotations

from collections.abc import Mapping

from actors import limits
from actors.core.cluster.lacked_sets import is_member
from actors.core.cluster.node_names import name_of
from actors.core.files.datasets import contents_of
from actors.core.files.references import holders_of
from actors.core.server.status import find_server
from actors.core.store.view import View
from actors.model import keys
from actors.model.certificate import fingerprint_of
from jobd.api.base.exchange import PREFIX
from jobd.api.base.local_listeners import (
    LISTENERS_HEADER,
    NO_LISTENERS,
    LocalListener,
    format_listeners,
)


def listeners_header(view: View) -> dict[str, str]:
    """Return the header that lists the local listeners, if any node serves TLS."""
    if not view.count("certificate"):
        return {}
    listeners = []
    for key, entry in view.scan(keys.CERTIFICATES):
        node, request = keys.last(key), entry.record.request
        if request.local and entry.record.issued and is_member(view, node):
            digest = fingerprint_of(request.public_key).hex()
            listeners.append(LocalListener(node, name_of(view, node), digest, request.local))
    text = format_listeners(listeners[: limits.LOCAL_LISTENERS])
    return {LISTENERS_HEADER: text or NO_LISTENERS}


def nodes_with_subject(view: View, path: str, params: Mapping[str, str]) -> set[str]:
    """Return the nodes that are known to have the job, dataset or server of a request."""
    match path.removeprefix(f"{PREFIX}/").partition("/")[0], dict(params):
        case ("datasets", {"node": node}) | ("nodes", {"id": node}):
            return {node}
        case "datasets", {"name": name}:
            return set(holders_of(view, contents_of(view, name)))
        case "jobs", {"id": job_id}:
            return _nodes_of_job(view, job_id)
        case "triggers", {"name": name} if (server := find_server(view, name)) and server.work:
            return _nodes_of_job(view, server.work.job_id)
    return set()


def _nodes_of_job(view: View, job_id: str) -> set[str]:
    nodes = {entry.record.node for _, entry in view.scan(keys.attempts_of(job_id))}
    nodes |= {entry.record.node for _, entry in view.scan(keys.artifacts_of(job_id))}
    job = view.get(keys.job(job_id))
    return nodes | {attempt.node for attempt in (job.record.last if job else ())}
