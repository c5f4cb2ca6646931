"""Record that other work waits for the GPU of an idle actor, and tell the alerts.

Rules:
- An episode begins once an actor has been idle for `GPU_UNUSED_S`, and work has waited
  `ACTOR_GPU_WAIT_S` for a GPU that it would get without the node's idle actors.
- It lasts until no work waits for that GPU, even if the actor gets calls meanwhile.
- The transaction that begins it also queues the news, so each episode has one message.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

from msgspec.structs import replace

from actors import limits
from actors.core.alert.announce import announce_finding
from actors.core.job.display.idle_actor import idle_actor_notice
from actors.core.job.work import Work, load_job, put
from actors.core.placement import NodeRoom, feasible
from actors.core.scheduling.waiting import Asker
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import KEEPS_GPU, HealthFinding
from actors.model.job import KeptGpu


def record_kept_gpus(
    view: View,
    idle_s: Mapping[str, float],
    queued: Callable[[], Iterable[Asker]],
    room_without: Callable[[Collection[str]], NodeRoom],
    now_ms: int,
) -> Iterator[tuple[str, Txn]]:
    """Yield the actors whose records must change. `idle_s` has a node's actors that hold GPUs."""
    jobs = {attempt: load_job(view, keys.attempt_parts(attempt)[0]) for attempt in idle_s}
    keepers = {
        attempt: actor
        for attempt, actor in jobs.items()
        if actor and (_episode(actor) or idle_s[attempt] >= limits.GPU_UNUSED_S)
    }
    if not keepers:
        return
    room, freed = room_without(()), room_without(keepers)
    could_start = [each for each in queued() if _suits(each, freed)]
    for actor in keepers.values():
        if old := _episode(actor):
            new = _continued(old, [each.work.job_id for each in could_start])
        else:
            new = _begun(actor, could_start, room, now_ms)
        if new != old and (txn := _record(view, actor, new, room.capacity.name, now_ms)):
            yield actor.job_id, txn


def _episode(actor: Work) -> KeptGpu | None:
    kept = actor.job.kept_gpu
    return kept if kept and kept.n == actor.job.n else None


def _suits(asker: Asker, room: NodeRoom) -> bool:
    """Other jobs come and go, so their slots, CPU and memory don't count."""
    lacks = feasible(asker.spec, room)
    return bool(asker.spec.local_gpu) and not any(e.permanent or e.code == "gpu" for e in lacks)


def _begun(actor: Work, queued: Iterable[Asker], room: NodeRoom, now_ms: int) -> KeptGpu | None:
    for work, spec in queued:
        waited_ms = now_ms - max(work.record.since_ms, actor.job.since_ms)
        if waited_ms >= limits.ACTOR_GPU_WAIT_S * 1000 and room.gpus_for(spec) is None:
            return KeptGpu(actor.job.n, work.job_id, is_first=True)
    return None


def _continued(kept: KeptGpu, waiters: list[str]) -> KeptGpu | None:
    if kept.waiter in waiters:
        return kept
    return KeptGpu(kept.n, waiters[0], is_first=False) if waiters else None


def _record(view: View, actor: Work, kept: KeptGpu | None, node: str, now_ms: int) -> Txn | None:
    key, job = keys.job(actor.job_id), replace(actor.job, kept_gpu=kept)
    txn = Txn((at(key, actor.job_revision),), (put(key, job),), now_ms=now_ms)
    notice = idle_actor_notice(view, actor.job_id, job) if kept and kept.is_first else None
    if notice is None or notice.code in actor.spec.ignore:
        return txn
    finding = HealthFinding(KEEPS_GPU, now_ms, notice.message, key, node=node)
    return announce_finding(view, txn, key, finding)
