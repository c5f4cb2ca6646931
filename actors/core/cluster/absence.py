"""Nodes that are away: which jobs they could run, and how long their attempts wait for them.

A node that sleeps sends no heartbeats, so its record has a profile of what it offers. Rules:
- An attempt waits for its lost node for the node's `wait_ms` if the job could run on no node that
  is up.
- That wait applies only to jobs with the default `node_lost`. It never shortens a wait.
- A drain in mode `requeue` ends the wait. So does a restore, except for a worker.
- An attempt in a pool is not given up while another node is about to adopt it. Nor is it requeued
  while no node could start it again.
- A job with a checkpoint waits at least `checkpoint.wait`, even if another node could run it,
  unless it is idempotent. This wait also needs the default `node_lost`, and a drain or a restore
  ends it in the same way.

A spec that spells the default `node_lost` out still has the default, because recording the
difference would need a new field in almost every spec. Deciding the wait in the claim would keep
the job from a node that joins later. Waiting for every job would block its concurrency keys and its
schedule, although another node could do the work.

The wait ends when a suitable node comes up, even if the job then fails for lack of retries.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from actors.core.cluster.adoption import awaited_worker
from actors.core.cluster.lacked_sets import LackedSets
from actors.core.cluster.pool_lease import lease_of, standbys, will_be_taken
from actors.core.gpu.admission import card_rooms
from actors.core.placement import NodeCapacity, NodeRoom, Offer, Reason, Slots, feasible
from actors.core.store.view import View
from actors.core.supervisor.isolation import offered
from actors.model import keys
from actors.model.devices import NodeDevices
from actors.model.gpu import Card
from actors.model.job import Attempt
from actors.model.node import NodeProfile, NodeRecord
from actors.model.spec import JobSpec, NodeLost


def profile_of(
    total: NodeCapacity,
    offers: Mapping[str, Offer],
    cards: Iterable[Card],
    job_types: Iterable[str],
    wait_ms: int,
    devices: tuple[str, ...] = (),
    is_on_windows_drive: bool = False,
    machine: str = "",
) -> NodeProfile:
    """Return a node's profile. It leaves out all measurements, so that it rarely changes."""
    return NodeProfile(
        slots=total.slots_total,
        resources=total.total,
        job_types=tuple(sorted(offered(job_types, total.executors))),
        labels=total.labels,
        own_slots={name: offer.slots for name, offer in offers.items()},
        cards=tuple(map(_idle, cards)),
        wait_ms=wait_ms,
        devices=devices,
        is_on_windows_drive=is_on_windows_drive,
        machine=machine,
    )


def _idle(card: Card) -> Card:
    return Card(
        card.uuid,
        card.index,
        card.name,
        card.memory_bytes,
        compute=card.compute,
        driver=card.driver,
        mig=card.mig,
    )


def recorded_room(view: View, node: str) -> NodeRoom | None:
    """Return a node's capacity while it runs nothing, or None if it has recorded no profile."""
    entry = view.get(keys.node(node))
    if entry is None or (profile := entry.record.profile) is None:
        return None
    has = profile.resources
    capacity = NodeCapacity(
        node=node,
        slots_total=profile.slots,
        slots_free=profile.slots,
        cpu_milli_total=has.cpu_milli,
        cpu_milli_free=has.cpu_milli,
        memory_total=has.memory_bytes,
        memory_free=has.memory_bytes,
        executors=frozenset(profile.job_types),
        labels=profile.labels,
        name=entry.record.name,
        cordoned=entry.record.cordoned,
    )
    own_slots = {name: Slots(slots, slots) for name, slots in profile.own_slots.items()}
    return NodeRoom(
        capacity,
        card_rooms(profile.cards, ()),
        own_slots,
        lacked=LackedSets(view, node),
        devices=NodeDevices(profile.devices),
    )


def obstacles(view: View, node: str, spec: JobSpec) -> list[Reason] | None:
    """Return why a node couldn't run a job even while idle, or None if that isn't recorded."""
    room = recorded_room(view, node)
    return None if room is None else feasible(spec, room)


def _awaited(view: View, node: str) -> NodeRecord | None:
    """Return a node's record, unless a drain or a restore has ended the wait for that node."""
    entry = view.get(keys.node(node))
    record = entry.record if entry is not None else awaited_worker(view, node)
    return None if record is None or record.drain == "requeue" else record


def patience_ms(view: View, node: str) -> int:
    """Return how long a node has asked the cluster to wait for it, unless that was ended."""
    record = _awaited(view, node)
    return 0 if record is None or record.profile is None else record.profile.wait_ms


def checkpoint_patience_ms(view: View, node: str, spec: JobSpec) -> int:
    """Return how long a job waits for a lost node because its checkpoint is there."""
    if spec.checkpoint is None or spec.server is not None or spec.idempotent:
        return 0
    return spec.checkpoint.wait_ms if has_default_policy(spec) and _awaited(view, node) else 0


def has_default_policy(spec: JobSpec) -> bool:
    """Return whether a job has no `node_lost` of its own."""
    return spec.node_lost == NodeLost.default(idempotent=spec.idempotent)


def is_waited_for(view: View, node: str) -> bool:
    """Return whether any of a node's attempts may wait beyond its `node_lost.wait`."""
    attempts = (key for key, entry in view.scan(keys.ATTEMPTS) if entry.record.node == node)
    specs = (view.get(keys.spec(keys.attempt_parts(key)[0])) for key in attempts)
    return patience_ms(view, node) > 0 or any(
        spec and checkpoint_patience_ms(view, node, spec.record) for spec in specs
    )


def loss_wait_ms(view: View, node: str, spec: JobSpec) -> int:
    """Return how long an attempt of a job waits for its lost node."""
    own_ms = max(spec.node_lost.wait_ms, checkpoint_patience_ms(view, node, spec))
    away_ms = patience_ms(view, node)
    if away_ms <= own_ms or not has_default_policy(spec):
        return own_ms
    up = (keys.last(key) for key, entry in view.scan(keys.SESSIONS) if entry.record.state == "up")
    # If no node that is up could run the job, giving up would only throw its progress away.
    return own_ms if any(obstacles(view, other, spec) == [] for other in up) else away_ms


def pool_wait_ms(view: View, attempt: Attempt, spec: JobSpec, *, is_stopping: bool) -> int | None:
    """Return how long an attempt waits once its pool's holder is gone; None: without end."""
    lease = lease_of(view, attempt).record
    if will_be_taken(view, attempt.pool, lease):
        return None
    if is_stopping:
        return 0
    holder = view.get(keys.node(lease.node))
    may_return = holder is not None and holder.record.drain != "requeue"
    if not may_return or standbys(view, attempt.pool):
        return spec.node_lost.wait_ms
    # No node could start the attempt again. It is still running, and the holder may return.
    return None if spec.node_lost.then == "requeue" else loss_wait_ms(view, lease.node, spec)
