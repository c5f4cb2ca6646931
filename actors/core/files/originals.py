"""Tell the original of a job's artifacts from the copies on other nodes.

The node that made the artifacts has the *original*. Another node's copy is a *cache* while that
node is up and holds the original. Only a cache may be deleted because another node has the files,
so two nodes never rely on each other. An evacuation makes another node's copy the original.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from actors.core.cluster.node_state import is_draining
from actors.core.files.references import holders_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from actors.model.keys import Key

_MOST_RECORDS: Final = 64  # thousands of jobs may leave the same files


def makers_of(view: View, digest: str) -> set[str]:
    """Return the nodes on which jobs have left a set as artifacts, or that have taken it over."""
    entries = map(view.get, records_of_set(view, digest))
    return {entry.record.node for entry in entries if entry is not None}


def is_cache(view: View, digest: str, node: str) -> bool:
    """Return whether a node's copy of a set is a cache."""
    if node in makers_of(view, digest):
        return False
    sessions = (view.get(keys.session(keeper)) for keeper in keepers_of(view, digest))
    return any(session is not None and session.record.state == "up" for session in sessions)


def lasting_holders(view: View, digest: str) -> Sequence[str]:
    """Return the holders of a set whose copy isn't a cache, even while all of them are up."""
    holders = holders_of(view, digest)
    if not keepers_of(view, digest):
        return holders
    return sorted(makers_of(view, digest).intersection(holders))


def keepers_of(view: View, digest: str) -> list[str]:
    """Return the nodes whose original is safe enough to make all other copies optional."""
    entry = view.get(keys.file_set(digest))
    if entry is None or entry.record.copies == "majority":  # a user has sent these files
        return []
    job_ids = (keys.task_parts(key)[0] for key in records_of_set(view, digest))
    if any(_may_lose_its_machine(view, job_id) for job_id in job_ids):
        return []
    holding = makers_of(view, digest).intersection(holders_of(view, digest))
    return [node for node in holding if not is_draining(view, node)]


def has_only_original(view: View, digest: str, node: str) -> bool:
    """Return whether a node has the original of a set, and no node that stays has one."""
    entry = view.get(keys.file_set(digest))
    if entry is None or entry.record.copies == "majority":  # the voters keep these files anyway
        return False
    holding = makers_of(view, digest).intersection(holders_of(view, digest))
    return node in holding and all(is_draining(view, other) for other in holding - {node})


def _may_lose_its_machine(view: View, job_id: str) -> bool:
    entry = view.get(keys.spec(job_id))
    if entry is None:
        return False
    spec = entry.record
    if spec.placement.pool:
        return True
    return spec.checkpoint is not None and bool(spec.checkpoint.copy_every_ms)


def records_of_set(view: View, digest: str) -> Iterator[Key[ArtifactRecord]]:
    """Yield the keys of the first results that are a set."""
    prefix = keys.file_references_of(digest)
    references = view.scan(keys.file_reference(digest, keys.ARTIFACTS))
    for key, _ in islice(references, _MOST_RECORDS):
        if keys.is_under(owner := key.removeprefix(prefix), keys.ARTIFACTS):
            yield owner
