"""Job placement: filter nodes, rank them and place jobs, by the same pure functions everywhere.

Rules:
- CPU and memory are never overcommitted. A node's free capacity is its total minus the requests of
  its attempts and reservations, regardless of their actual use.
- A job that requests no resources takes one slot and reserves nothing. If an executor offers its
  own slots, its jobs use only those.
- All schedulers compute the same ranking. The node of rank k acts k x 200 ms after the first.
- Jobs are placed best first. A job that fits no node now is skipped, and `explain` reports why.
- A job that has waited long for GPUs reserves capacity on the node that lacks the least, so that
  later jobs can't take what is freed there. It does so in every other period of its wait, each
  twice as long as the last. So finishing jobs make room for it, but a job that never finishes can't
  keep a GPU idle forever.
- Of the nodes that fit, those that hold a job's files rank first. A job never waits for them.
- A job that names a pool fits only on the pool's holder. It takes a slot of the pool, and nothing
  of the node. The pool's free resources are not known: the pool itself makes the job wait.
- A job fits only on a node that holds all of its datasets, and offers all of its devices.
- A server for which a running job waits takes no slot, because its callers may hold them all.
- An actor needs a free slot to start, and then lends it for good. A node bounds its actors instead.
- A call with `reuse` can take over the GPUs of an idle worker of its kind, unless they are booked
  for other work. Nodes that have such a worker rank first.

With reservations, if jobs finish within a time t, a large request starts within about 5t. Behind a
job that never finishes, small requests wait at most half of the time. Planning ahead isn't
possible, because users don't know how long their jobs will run.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Container, Iterable, Mapping
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import astuple, replace

from actors import limits
from actors.core.gpu.admission import CardRoom, beside, choose, keep, lack
from actors.core.python.function_name import caller_of, function_of
from actors.core.python.worker_settings import gpu_worker_kind
from actors.core.supervisor.container_rules import IMAGE_BUILDS, NO_BUILDS
from actors.core.supervisor.isolation import GET_HOST, ISOLATED_JOBS
from actors.core.supervisor.pools.kinds import unfit_for
from actors.model.devices import NodeDevices
from actors.model.gpu import GpuGrant, GpuWorker
from actors.model.resources import Resources
from actors.model.spec import JobSpec, Placement
from actors.model.trigger import ServerJob
from actors.model.wait import Cap, Wait

Shape = tuple[object, ...]

# The conditions of a node that keep jobs off it. `heartbeat.py` has the other conditions.
DISK_FULL: Final = "disk_full"
READ_ONLY: Final = "read_only"  # its writes fail, for example because of a quota
ENGINE_DISK_FULL: Final = "engine_disk_full"  # only containers are affected

_KEEP_AFTER_MS: Final = 60_000


class NodeCapacity(NamedTuple):
    """The capacity in a node's heartbeats. A total of 0 is unknown, and fits no request.

    Released nodes decode exactly these fields, so anything new has to be a field of `Heartbeat`.
    """

    node: str
    slots_total: int
    slots_free: int
    cpu_milli_total: int
    cpu_milli_free: int
    memory_total: int
    memory_free: int
    executors: frozenset[str]  # its job types and pools, `ISOLATED_JOBS` and `IMAGE_BUILDS`
    labels: dict[str, str] = {}
    name: str = ""
    cordoned: bool = False
    ready: bool = True  # False while it may claim nothing: it starts, stops or is cut off

    @property
    def total(self) -> Resources:
        """The node's CPU and memory."""
        return Resources(self.cpu_milli_total, self.memory_total)

    @property
    def free(self) -> Resources:
        """The CPU and memory that no attempt has reserved."""
        return Resources(self.cpu_milli_free, self.memory_free)

    def with_free(self, slots: int, free: Resources) -> NodeCapacity:
        """Return the same node with other amounts free."""
        return self._replace(
            slots_free=slots, cpu_milli_free=free.cpu_milli, memory_free=free.memory_bytes
        )


class Offer(msgspec.Struct, frozen=True):
    """What an executor offers beside the capacity of its node: slots for its own jobs."""

    slots: int


class Slots(msgspec.Struct, frozen=True):
    """A number of slots, and how many of them are free."""

    total: int
    free: int


class _AwaitedServer(ServerJob, frozen=True):
    """Marks a server that takes no slot, as its callers may hold them all. It is never stored."""


def without_slot(spec: JobSpec) -> JobSpec:
    """Return a server's spec as it is placed while a running job waits for the server."""
    assert spec.server is not None, "only a server is awaited"
    return replace(spec, server=_AwaitedServer(*astuple(spec.server)))


def takes_slot(spec: JobSpec) -> bool:
    """Return whether a job counts against the slots of its node."""
    return type(spec.server) is not _AwaitedServer and not spec.is_actor


def most_processes(node: NodeCapacity, per_slot: int) -> int:
    """Return how many processes of one kind a node keeps although they have lent their slots."""
    affordable = node.memory_total // limits.WAITING_CALL_BYTES
    return max(node.slots_total, min(node.slots_total * per_slot, affordable))


class _Among(Placement, frozen=True):
    """Limits a job to the nodes that have its volume. It is never stored."""

    nodes: tuple[str, ...] = ()


def among(spec: JobSpec, nodes: tuple[str, ...]) -> JobSpec:
    """Return the spec of a job without a placement, as it is placed while it needs these nodes."""
    return replace(spec, placement=_Among(nodes=nodes))


class PoolRoom(msgspec.Struct, frozen=True, kw_only=True):
    """A pool as its holder sees it. Of its `used` slots, `waiting` attempts have not started yet.

    `ahead` applies separately to those that are `waiting_for_gpus` and to the others, so that a
    queue for the GPUs doesn't leave the CPUs idle.

    In `largest`, 0 is any amount. With a `problem`, the pool takes no attempts, and `detail` gives
    the cause and the remedy. `version` is that of its engine.
    """

    kind: str
    slots: int
    ahead: int
    largest: Resources = Resources()
    largest_gpus: int | None = None
    used: int = 0
    waiting: int = 0
    problem: str = ""
    detail: str = ""
    version: str = ""
    waiting_for_gpus: int = 0
    needs_images: bool = False  # a job supervisor of 0.9.0 still handles this Kubernetes pool

    @property
    def free(self) -> int:
        """How many more attempts may be handed over now."""
        room = min(self.slots - self.used, sum(map(self._may_wait, (False, True))))
        return 0 if self.problem else max(room, 0)

    def _may_wait(self, has_gpus: bool) -> int:
        waiting = self.waiting_for_gpus if has_gpus else self.waiting - self.waiting_for_gpus
        return max(self.ahead - waiting, 0)

    def less(self, spec: JobSpec, slots: int) -> PoolRoom:
        """Return the room that is left after one more attempt."""
        for_gpus = self.waiting_for_gpus + (0 if spec.gpu is None else slots)
        return replace(
            self, used=self.used + slots, waiting=self.waiting + slots, waiting_for_gpus=for_gpus
        )

    def never_runs(self, spec: JobSpec) -> list[Reason]:
        """Return why a job would wait even if the pool were empty."""
        if text := unfit_for(self.kind, spec):
            return [Reason("type", text, True)]
        if spec.confined and self.kind != "kubernetes":
            text = f"the pool can't isolate jobs, so they need the scope host; {GET_HOST}"
            return [Reason("type", text, True)]
        asked, most = spec.resources, self.largest
        beyond = [
            (f"{asked.text(each)} {each}", most.text(each))
            for each in asked.beyond(most)
            if each in most.kinds
        ]
        gpus = spec.gpu.count if spec.gpu is not None else 0
        if self.largest_gpus is not None and gpus > self.largest_gpus:
            beyond.append((f"{gpus} GPU{'s' if gpus > 1 else ''}", str(self.largest_gpus)))
        text = "the job needs {}, but the pool's `largest` allows {}"
        return [Reason("largest", text.format(*amounts), True) for amounts in beyond]

    def obstacles(self, spec: JobSpec) -> list[Reason]:
        """Return why a job can't be handed over now."""
        reasons = self.never_runs(spec)
        if self.needs_images and spec.type != "container":
            text = "JobD 0.9.0 still handles it; restart its holder while the pool is empty"
            reasons.append(Reason("type", text, False))
        if self.problem:
            reasons.append(Reason("problem", self.detail, False))
        elif self.used >= self.slots:
            reasons.append(Reason("slots", f"all {self.slots} slots are in use", False))
        elif not self._may_wait(spec.gpu is not None):
            text = f"it already has as many waiting attempts as `ahead` allows ({self.ahead})"
            reasons.append(Reason("ahead", text, False))
        return reasons


class HeldBack(NamedTuple):
    """The functions whose calls stay in the queue, because many calls already wait on a node."""

    functions: frozenset[str] = frozenset()
    has_all: bool = False

    def covers(self, spec: JobSpec) -> bool:
        """Return whether a job is held back."""
        if not self.functions:
            return False
        if self.has_all:
            return bool(function_of(spec))
        return spec.gpu is None and function_of(spec) in self.functions  # GPUs bound their calls


class NodeRoom(NamedTuple):
    """What a node has free, its cards included.

    `own_slots` are by executor, and the `pools` that it holds are by name. Its
    `conditions` are by name too, each with its message. `lacked` has the digests of the file sets
    that only other nodes hold. `cards` counts the grants of the idle `workers` too.
    The free slots include those that the attempts in `waits` have lent. It starts no call of the
    `deferred` functions, and its `caps` hold for all nodes (see `scheduling/call_order.py`).
    """

    capacity: NodeCapacity
    cards: tuple[CardRoom, ...] = ()
    own_slots: Mapping[str, Slots] = {}
    pools: Mapping[str, PoolRoom] = {}
    conditions: Mapping[str, str] = {}
    lacked: Container[str] = ()
    devices: NodeDevices = NodeDevices()
    workers: tuple[GpuWorker, ...] = ()
    waits: tuple[Wait, ...] = ()
    held_back: HeldBack = HeldBack()
    deferred: frozenset[str] = frozenset()
    caps: tuple[Cap, ...] = ()
    actors: int = 0

    @property
    def node(self) -> str:
        """The node's id."""
        return self.capacity.node

    def slots_for(self, spec: JobSpec) -> Slots:
        """Return the slots that a job may take."""
        own = self.own_slots.get(spec.type)
        slots = own or Slots(self.capacity.slots_total, self.capacity.slots_free)
        return slots if spec.server is None or takes_slot(spec) else Slots(slots.total, slots.total)

    @property
    def open_slots(self) -> int:
        """How many attempts may start at most."""
        own = sum([max(slots.free, 0) for slots in self.own_slots.values()])
        in_pools = sum([pool.free for pool in self.pools.values()])
        return max(self.capacity.slots_free, 0) + own + in_pools

    def workers_for(self, spec: JobSpec) -> list[GpuWorker]:
        """Return the idle workers that a job could take over, the most recently used last."""
        kind = self.workers and gpu_worker_kind(spec)
        return [each for each in self.workers if each.kind == kind]

    def gpus_for(self, spec: JobSpec, among: Collection[str] = ()) -> tuple[GpuGrant, ...] | None:
        """Return a job's grants, or None if it must wait. `among` restricts them to some GPUs."""
        if (request := spec.local_gpu) is None:
            return ()
        for worker in reversed(self.workers_for(spec)):
            if not among or all(grant.uuid in among for grant in worker.gpus):
                return worker.gpus
        return choose(request, [e for e in self.cards if not among or e.card.uuid in among])

    def less(self, spec: JobSpec, gpus: Collection[GpuGrant], slots: int = 1) -> NodeRoom:
        """Return the room that is left after one more attempt."""
        if (name := spec.placement.pool) is not None:
            return self._replace(pools={**self.pools, name: self.pools[name].less(spec, slots)})
        now, own = self.capacity, self.own_slots
        if used := own.get(spec.type):
            own, slots = {**own, spec.type: Slots(used.total, used.free - slots)}, 0
        left = now.with_free(now.slots_free - slots, now.free - spec.resources)
        cards, workers = self._beside(spec, gpus)
        return NodeRoom(
            left,
            cards,
            own,
            self.pools,
            self.conditions,
            self.lacked,
            self.devices,
            workers,
            self.waits,
            self.held_back,
            self.deferred,
            self.caps,
            self.actors + spec.is_actor,
        )

    @property
    def is_full_of_actors(self) -> bool:
        """Whether further actors must wait."""
        return 0 < most_processes(self.capacity, limits.ACTORS_PER_SLOT) <= self.actors

    def defers(self, spec: JobSpec) -> bool:
        """Return whether a call must leave the room to the calls that its function awaits."""
        return caller_of(spec) in self.deferred

    def _beside(
        self, spec: JobSpec, gpus: Collection[GpuGrant]
    ) -> tuple[tuple[CardRoom, ...], tuple[GpuWorker, ...]]:
        """Return the GPUs and the available workers that are left after a job's grants."""
        if not gpus:
            return self.cards, self.workers
        for own in reversed(self.workers_for(spec)):
            if own.is_for(own.kind, gpus):
                return self.cards, tuple([each for each in self.workers if each is not own])
        cards = beside(self.cards, gpus)
        needed = {e.card.uuid for e in cards if e.is_overbooked} & {grant.uuid for grant in gpus}
        spared = (e for e in self.workers if needed.isdisjoint(grant.uuid for grant in e.gpus))
        return cards, tuple(spared)


class Reason(NamedTuple):
    """Why a node can't start a job. It is `permanent` if waiting for other jobs won't help."""

    code: str
    message: str
    permanent: bool


class Candidate(msgspec.Struct, frozen=True):
    """A pending job or task with its spec. `keeps_room` is set while it reserves capacity."""

    job_id: str
    task_index: int
    spec: JobSpec
    keeps_room: bool = False
    near: frozenset[str] = frozenset()  # the nodes that hold its files


class Placed(msgspec.Struct, frozen=True):
    """The nodes on which a candidate can start now, best first, and its GPUs on the best one."""

    job_id: str
    task_index: int
    nodes: tuple[str, ...]
    gpus: tuple[GpuGrant, ...] = ()


def feasible(spec: JobSpec, room: NodeRoom) -> list[Reason]:
    """Return the reasons why a node can't start a job now. The list is empty if it can."""
    node = room.capacity
    reasons = _wrong_node(spec, node) + _out_of_space(spec, room) + _without_data(spec, room)
    if (name := spec.placement.pool) is not None:
        if (pool := room.pools.get(name)) is None:
            return [Reason("executor", f"does not hold pool {name}", True)]
        return pool.obstacles(spec) or reasons
    reasons += _without_devices(spec, room)
    asked = spec.resources
    slots = room.slots_for(spec)
    if slots.free <= 0:
        text = f"all {slots.total} slots are in use"
        reasons.append(Reason("slots", text, slots.total == 0))
    if room.held_back.covers(spec):
        text = "too many jobs on the node already wait for their calls (WAITING_CALLS)"
        reasons.append(Reason("waiting_calls", text, False))
    elif room.defers(spec):
        text = "the job's function must leave room for the calls that it waits for"
        reasons.append(Reason("waiting_calls", text, False))
    if spec.is_actor and room.is_full_of_actors:
        text = f"the node already has {room.actors} actors, and takes no more (ACTORS_PER_SLOT)"
        reasons.append(Reason("actors", text, False))
    free = node.free
    for kind in asked.beyond(free):
        text = f"needs {asked.text(kind)} {kind}, {free.text(kind)} free"
        reasons.append(Reason(kind, text, kind in asked.beyond(node.total)))
    lacking = lack(spec.gpu, room.cards) if spec.gpu is not None else None
    if lacking is not None and not room.workers_for(spec):
        reasons.append(Reason("gpu", lacking.text, lacking.permanent))
    return reasons


def fits(spec: JobSpec, room: NodeRoom) -> bool:
    """Return whether this node can start the job now: whether `feasible` has no reason."""
    if spec.placement.pool is not None:
        return not feasible(spec, room)
    node = room.capacity
    if (
        room.slots_for(spec).free <= 0
        or spec.resources.beyond(node.free)
        or _wrong_node(spec, node)
    ):
        return False
    if (room.waits and room.held_back.covers(spec)) or (room.deferred and room.defers(spec)):
        return False
    # Each of these is rare, so a cheap test comes before the call.
    if (
        (spec.files and _without_data(spec, room))
        or (spec.devices and _without_devices(spec, room))
        or (room.actors and spec.is_actor and room.is_full_of_actors)
        or (room.conditions and _out_of_space(spec, room))
    ):
        return False
    return spec.gpu is None or room.gpus_for(spec) is not None


def rank(spec: JobSpec, nodes: Iterable[NodeRoom], tie: str) -> list[NodeRoom]:
    """Order the feasible nodes, best first.

    A job that reserves GPUs, CPU or memory prefers the node with the least of it free, so that
    large requests still find room. A job that reserves nothing, or asks to be spread, prefers the
    node with the largest share of free slots. Ties are broken by a rendezvous hash of `tie`, the
    job's id, which spreads many jobs over many nodes.
    """
    spread = spec.placement.spread or not (spec.resources.kinds or spec.gpu)

    def key(room: NodeRoom) -> tuple[float, bytes]:
        node, slots = room.capacity, room.slots_for(spec)
        if spread:
            free = -slots.free / max(slots.total, 1)
        elif spec.gpu is not None:
            free = sum([card.free_bytes for card in room.cards])
        else:
            free = node.free.share_of(node.total)
        return free, _rendezvous(tie, node.node)

    return sorted(nodes, key=key)


def place(
    pending: Iterable[Candidate],
    nodes: Iterable[NodeRoom],
    limit: int,
    hopeless: set[Shape] | None = None,
) -> list[Placed]:
    """Place at most `limit` candidates, best first.

    Each placement takes its capacity from its best node before the next candidate is considered.
    Placing stops when no slot is free anywhere. The shape of a request that finds no room is added
    to `hopeless`, and is not tried again.
    """
    hopeless = set() if hopeless is None else hopeless
    free = {room.node: room for room in nodes}
    open_slots = sum(room.open_slots for room in free.values() if not room.capacity.cordoned)
    placed: list[Placed] = []
    for candidate in pending:
        shape = shape_of(candidate.spec)
        if len(placed) >= limit or open_slots <= 0:
            hopeless.add(shape)
            break
        if shape in hopeless:
            continue
        fitting = [room for room in free.values() if fits(candidate.spec, room)]
        if not fitting:
            hopeless.add(shape)
            if candidate.keeps_room and (kept := _keep(candidate.spec, free.values())) is not None:
                free[kept.node] = kept
            continue
        ranked = rank(candidate.spec, fitting, candidate.job_id) if len(fitting) > 1 else fitting
        if near := candidate.near:
            ranked.sort(key=lambda room: room.node not in near)
        if (asked := candidate.spec).gpu is not None:
            ranked.sort(key=lambda room: not room.workers_for(asked))
        best = ranked[0]
        gpus = best.gpus_for(asked) or ()
        free[best.node] = best.less(asked, gpus)
        open_slots -= 1
        names = tuple([room.node for room in ranked])
        placed.append(Placed(candidate.job_id, candidate.task_index, names, gpus))
    return placed


def keeps_until_ms(waited_ms: int) -> int | None:
    """Return the wait at which a job stops reserving capacity, or None if it reserves none."""
    span = (waited_ms // _KEEP_AFTER_MS).bit_length()
    return _KEEP_AFTER_MS << span if span % 2 else None


def _keep(spec: JobSpec, rooms: Iterable[NodeRoom]) -> NodeRoom | None:
    """Choose the node on which a job reserves capacity, and return the room that is left there."""
    found = []
    for room in rooms:
        if spec.gpu is None or any(reason.permanent for reason in feasible(spec, room)):
            continue
        kept = keep(spec.gpu, room.cards)
        if kept is not None and not _out_of_space(spec, room) and not room.defers(spec):
            found.append((kept.lacking_bytes, room.node, room.less(spec, kept.grants, 0)))
    return min(found)[2] if found else None


def _wrong_node(spec: JobSpec, node: NodeCapacity) -> list[Reason]:
    reasons = []
    has_executor = spec.executor in node.executors
    if not has_executor and spec.placement.pool is None:
        reasons.append(Reason("executor", f"the node can't run {spec.type} jobs", True))
    elif spec.is_isolated and ISOLATED_JOBS not in node.executors:
        text = "the node can't isolate jobs; `jobctl node doctor` says why"
        reasons.append(Reason("isolation", text, True))
    elif spec.build is not None and IMAGE_BUILDS not in node.executors:
        reasons.append(Reason("build", NO_BUILDS, True))
    if not node.ready or not (has_executor or reasons):
        reasons.append(Reason("not_ready", "the node is not ready to run jobs", False))
    if node.cordoned:
        reasons.append(Reason("cordoned", "cordoned: the node takes no new jobs", True))
    if spec.placement.node not in (None, node.node, node.name):
        text = f"the job is pinned to node {spec.placement.node}"
        reasons.append(Reason("node", text, True))
    if type(spec.placement) is _Among and node.node not in spec.placement.nodes:
        reasons.append(Reason("volume", "the node doesn't have the job's volume", True))
    for label, wanted in sorted(spec.placement.labels.items()):
        if node.labels.get(label) != wanted:
            text = f"needs label {label}={wanted}, has {node.labels.get(label, 'none')}"
            reasons.append(Reason("label", text, True))
    return reasons


def _out_of_space(spec: JobSpec, room: NodeRoom) -> list[Reason]:
    message = room.conditions.get(DISK_FULL) or room.conditions.get(READ_ONLY)
    if not message and spec.executor == "container":
        message = room.conditions.get(ENGINE_DISK_FULL)
    return [Reason(DISK_FULL, message, False)] if message else []


def _without_data(spec: JobSpec, room: NodeRoom) -> list[Reason]:
    names = [source.dataset for source in spec.datasets if source.set in room.lacked]
    return [Reason("dataset", f"the node doesn't have the dataset {name}", True) for name in names]


def _without_devices(spec: JobSpec, room: NodeRoom) -> list[Reason]:
    return [Reason("device", why, True) for why in map(room.devices.obstacle, spec.devices) if why]


def shape_of(spec: JobSpec) -> Shape:
    """Return all of a spec that `feasible` looks at, and whether it preempts or gives way."""
    labels = tuple(sorted(spec.placement.labels.items()))
    where = spec.placement.node, labels, spec.placement.pool, spec.datasets, spec.devices
    return (
        spec.type,
        spec.resources,
        spec.gpu,
        type(spec.server),
        spec.is_actor,
        spec.preempt and spec.priority,
        spec.checkpoint is None,
        spec.isolated,
        spec.confined,
        spec.placement.pool and spec.limits,
        spec.build is None,
        spec.gpu and gpu_worker_kind(spec),
        caller_of(spec),
        type(spec.placement) is _Among and spec.placement.nodes,
        *where,
    )


def _rendezvous(tie: str, node: str) -> bytes:
    return hashlib.blake2b(f"{tie}\0{node}".encode(), digest_size=8).digest()
