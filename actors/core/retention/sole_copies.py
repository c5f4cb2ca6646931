"""Find the data that would be lost with a node, and the nodes that could take it."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Literal, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.absence import obstacles
from actors.core.cluster.node_state import is_draining
from actors.core.files.datasets import dataset_of
from actors.core.files.holders import record_of
from actors.core.files.originals import has_only_original, records_of_set
from actors.core.files.references import holders_of, is_referenced
from actors.core.job.files.checkpoint import custody_of, directory_of, is_kept, node_of_task
from actors.core.job.files.leftovers import own_folder
from actors.core.job.files.moves import earlier_move
from actors.core.job.files.workspace import unfinished_runs, workspace_of
from actors.core.job.kept_files.artifacts import has_record
from actors.core.job.work import Work, load, load_job
from actors.core.placement import Reason
from actors.core.retention.remaining import possible_files
from actors.core.retention.uptime import away_ms
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.job_files import ArtifactRecord
from actors.model.spec import JobSpec

Kind = Literal[
    "artifacts", "dataset", "files", "checkpoint", "abandoned", "folder", "workspace", "logs"
]


class SoleCopy(NamedTuple):
    """`name` is that of a dataset, or else an id. `size_bytes` is 0 if it isn't known."""

    kind: Kind
    name: str = ""
    size_bytes: int = 0
    digest: str = ""  # of a file set
    task: int = 0
    n: int = 0  # the attempt of a folder
    is_output: bool = False  # of artifacts


def of_set(view: View, node: str, digest: str) -> Iterator[SoleCopy]:
    """Yield a set in use, unless a node that stays has it too."""
    if all(other == node or is_draining(view, other) for other in holders_of(view, digest)):
        yield from _held(view, node, digest)


def to_evacuate(view: View, node: str, digest: str) -> Iterator[SoleCopy]:
    """Like `of_set`, but yield an original even if another node has a cache of it."""
    find = _held if has_only_original(view, digest, node) else of_set
    return find(view, node, digest)


def _held(view: View, node: str, digest: str) -> Iterator[SoleCopy]:
    record = record_of(view, digest)
    if record is None or node not in record.holders or not is_referenced(view, digest):
        return
    prefix = keys.file_reference(digest, keys.ARTIFACTS)
    if name := dataset_of(view, digest):
        yield SoleCopy("dataset", name, record.size_bytes, digest)
    elif first := next(iter(view.scan(prefix)), None):
        job_id = keys.job_in(first[0].removeprefix(prefix))
        is_output = first[0].startswith(keys.file_reference(digest, keys.stored_outputs_of(job_id)))
        yield SoleCopy("artifacts", job_id, record.size_bytes, digest, is_output=is_output)
    else:
        yield SoleCopy("files", "", record.size_bytes, digest)


def of_task(view: View, node: str, job_id: str, index: int, now_ms: int) -> Iterator[SoleCopy]:
    """Yield a task's saved state and its folders. Only the nodes know who still has a folder."""
    owner, work = load_job(view, job_id), load(view, job_id, index)
    if owner is None or owner.job.workspace:
        return
    if work is not None and not work.spec.is_resumable:
        yield from _folders(view, work, now_ms)
    custody = custody_of(view, directory := directory_of(job_id, owner.job))
    if owner.spec.checkpoint is None or custody.owner != job_id or node in custody.freed:
        return
    may_continue = is_kept(view, node, directory, index)
    is_result = owner.job.state == "succeeded" and owner.spec.server is None
    if node_of_task(view, owner, index) == node and (may_continue or is_result):
        yield SoleCopy("checkpoint", job_id, task=index)
    if earlier_move(view, job_id, index, node):
        yield SoleCopy("abandoned", job_id, task=index)


def of_workspace(view: View, node: str, workspace_id: str) -> Iterator[SoleCopy]:
    """Yield a workspace if a node has it."""
    if (workspace := workspace_of(view, workspace_id)) and workspace.node == node:
        yield SoleCopy("workspace", workspace_id, workspace.size_bytes)


def _folders(view: View, work: Work, now_ms: int) -> Iterator[SoleCopy]:
    """Yield the folders with files of costly work, or with artifacts that weren't collected."""
    record, since_ms = work.record, now_ms - limits.UNCOLLECTED_KEEP_S * 1000
    failed = (e.n for e in record.last if e.reason == "artifacts" and e.ended_ms > since_ms)
    attempt_of = partial(keys.attempt, work.job_id, work.task_index)
    sizes = {n: 0 for n in failed if not has_record(view, attempt_of(n))}
    known = possible_files(view, work)
    sizes |= {left.attempt: left.size_bytes for left in known if left.place == "folder"}
    for n, size_bytes in sizes.items():
        yield SoleCopy("folder", work.job_id, size_bytes, task=work.task_index, n=n)


def may_have_folder(view: View, node: str, item: SoleCopy, now_ms: int) -> bool:
    """Return whether a node that can't be asked probably has a folder."""
    if (work := load(view, item.name, item.task)) is None:
        return False
    if left := own_folder(view, keys.attempt(item.name, item.task, item.n)):
        return left.node == node and (left.stays_longer or left.until_ms > now_ms)
    return any((each.n, each.node) == (item.n, node) for each in work.record.last)


def takers(
    view: View, item: SoleCopy, nodes: Iterable[str], voters: Container[str]
) -> Sequence[str]:
    """Return the nodes to try. Those that could continue the job come first, in their given order.

    Sent files and datasets go to the voters first.
    """
    order = list(nodes)
    if item.digest:
        return sorted(order, key=lambda node: (node not in voters, node))
    if item.kind == "workspace":
        spec = _next_spec(view, item.name)
        return sorted(order, key=lambda node: _unfitness(view, node, spec))
    if item.kind not in ("checkpoint", "abandoned") or (work := load_job(view, item.name)) is None:
        return order
    freed = custody_of(view, directory_of(item.name, work.job)).freed
    able = (node for node in order if node not in freed)
    return sorted(able, key=lambda node: _unfitness(view, node, work.spec))


def _unfitness(view: View, node: str, spec: JobSpec) -> int:
    """Return 0 if a node could run a job, 1 if only its cordon is in the way, and otherwise 2."""
    reasons = obstacles(view, node, spec)
    if reasons is None or _without_cordon(reasons):
        return 2
    return 1 if reasons else 0


def _without_cordon(reasons: Iterable[Reason]) -> list[Reason]:
    return [reason for reason in reasons if reason.code != "cordoned"]


def why_unfit(view: View, workspace_id: str, node: str) -> str:
    """Return why a node couldn't run a workspace's next or last job, or ""."""
    reasons = obstacles(view, node, _next_spec(view, workspace_id)) or ()
    return "; ".join(reason.message for reason in _without_cordon(reasons))


def _next_spec(view: View, workspace_id: str) -> JobSpec:
    """Return the spec of a workspace's next run, or else of its last one, for any node."""
    workspace = workspace_of(view, workspace_id)
    job_id = next(unfinished_runs(view, workspace), workspace.owner) if workspace else ""
    if (work := load_job(view, job_id)) is None:
        return JobSpec(name="", type="command")
    return replace(work.spec, placement=replace(work.spec.placement, node=None))


def by_room(view: View, item: SoleCopy, rooms: Mapping[str, int]) -> list[str]:
    """Return the nodes from the most room to the least. A holder needs no room for its copy."""
    holders = holders_of(view, item.digest)

    def room_left(node: str) -> int:
        return rooms[node] if node in holders else rooms[node] - item.size_bytes

    return sorted(sorted(rooms), key=room_left, reverse=True)


def hand_over(
    view: View, digest: str, taker: str, earlier: Sequence[str], now_ms: int
) -> Txn | None:
    """Return the transaction that makes a holder's copy the original, or None if it is that.

    The `earlier` holders had the set before the evacuation.
    """

    def taken(record: ArtifactRecord) -> ArtifactRecord:
        # The taker may have been up while nobody could fetch the set, which uses up no promise.
        return replace(record, node=taker, away_ms=away_ms(view, record, earlier, now_ms))

    ops = tuple(
        (key, encode(taken(entry.record)))
        for key in records_of_set(view, digest)
        if (entry := view.get(key)) is not None and entry.record.node != taker
    )
    if not ops or taker not in holders_of(view, digest):
        return None
    checks = (as_read(view, keys.file_set(digest)), *(as_read(view, key) for key, _ in ops))
    return Txn(checks, ops, now_ms=now_ms)
