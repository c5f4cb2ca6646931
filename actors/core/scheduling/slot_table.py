"""The slots of this node: which attempt or claim holds each slot, and how many slots are free.

Rules:
1. A slot actor has one holder at a time: an attempt, or a job or task that is being claimed.
2. An executor that offers slots of its own uses only those. All other executors share the node's.
3. An attempt's capacity counts as free while its finish is committing (see `job/claim.py`), but
   the attempt keeps its slot actor. At most as many attempts are in this state as the node has
   shared slots.
4. An attempt in a pool takes a slot of that pool, and counts against its `ahead` until it starts.
   No question about the node's own capacity takes longer because of these attempts.
5. Slot actors are added when all have a holder, and are then kept.

After a restart, every attempt in a pool counts as waiting until the job supervisor has listed it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping

from msgspec.structs import replace

from actors.core.placement import Offer, PoolRoom
from actors.core.scheduling.lending import OwnSlots
from actors.core.scheduling.room import Taken
from actors.model.spec import pool_executor
from actors.model.wait import Wait


class SlotTable:
    """The holders of the slot actors, on a node with `shared` slots and these `offers`.

    There are `actors` slot actors at first. `add_actor` starts the one with the given number.
    """

    def __init__(
        self,
        actors: int,
        shared: int,
        offers: Mapping[str, Offer],
        add_actor: Callable[[int], object],
    ) -> None:
        self.holders: list[str | None] = [None] * actors
        self.ending: set[str] = set()  # attempts whose room counts as free
        self.waiting: frozenset[str] = frozenset()  # the scripts that lend their slots
        self.reported_waits: tuple[Wait, ...] = ()
        self._shared = shared
        self._offers = offers
        self._held: dict[str, tuple[int, Taken, str]] = {}  # slot, reservation, an attempt's job
        self._add_actor = add_actor
        self._local: dict[str, Taken] = {}  # the reservations of the holders that are in no pool
        self._pools: dict[str, PoolRoom] = {}  # as they were offered, without their attempts
        # The holders that wait in a pool, by that pool and by whether they need GPUs.
        self._unstarted: defaultdict[tuple[str, bool], set[str]] = defaultdict(set)
        self._of_job: dict[str, dict[str, int]] = {}
        self._used = Counter[str]()  # by pool's or offer's executor; "": the shared slots

    def __contains__(self, holder: object) -> bool:
        return holder in self._held

    def __iter__(self) -> Iterator[str]:
        return iter(self._held)

    def __len__(self) -> int:
        return len(self._held)

    @property
    def next_slot(self) -> int:
        """The first slot actor without a holder, which may have to be added."""
        return (
            len(self.holders) if len(self._held) == len(self.holders) else self.holders.index(None)
        )

    def slot_for(self, wanted: int) -> int:
        """Return the slot actor that an attempt's record names, or another if that one is taken."""
        is_taken = wanted < len(self.holders) and self.holders[wanted] is not None
        return self.next_slot if is_taken else wanted

    def slot_of(self, holder: str) -> int:
        """Return the slot actor of a holder."""
        return self._held[holder][0]

    def attempts_of(self, job_id: str) -> Mapping[str, int]:
        """Return the attempts of a job, each with its slot actor."""
        return self._of_job.get(job_id, {})

    @property
    def taken(self) -> dict[str, Taken]:
        """The reservations that use up the node's room, by holder."""
        return {key: taken for key, taken in self._local.items() if key not in self.ending}

    @property
    def pools(self) -> dict[str, PoolRoom]:
        """The pools that the node holds, with their attempts counted."""
        return {
            name: replace(
                pool,
                used=self._used[pool_executor(name)],
                waiting=len(self._unstarted[name, False]) + len(self._unstarted[name, True]),
                waiting_for_gpus=len(self._unstarted[name, True]),
            )
            for name, pool in self._pools.items()
        }

    @property
    def is_in_use(self) -> bool:
        """Whether any slot has a holder, other than an attempt in a pool that the node has lost."""
        return bool(self._local) or any(pool.used for pool in self.pools.values())

    def offer_pool(self, name: str, pool: PoolRoom | None) -> None:
        """Note a pool's limits and state, or with None that the node doesn't hold the pool."""
        if pool is None:
            self._pools.pop(name, None)
        else:
            self._pools[name] = pool

    def started(self, attempt: str) -> None:
        """Note that an attempt no longer waits in its pool."""
        if attempt in self._held and (taken := self._held[attempt][1]).pool is not None:
            self._unstarted[taken.pool, taken.has_pool_gpus].discard(attempt)

    @property
    def offers(self) -> Mapping[str, Offer]:
        """The executors' own slots, including lent slots."""
        if not self.waiting:
            return self._offers
        return {name: Offer(self._own(name).total) for name in self._offers}

    @property
    def waits(self) -> list[Wait]:
        """The waits of the attempts that still use the node's room."""
        if not self.reported_waits:
            return []
        held = [wait for wait in self.reported_waits if wait.attempt in self._local]
        return [wait for wait in held if wait.attempt not in self.ending]

    def free_for(self, executors: Iterable[str]) -> int:
        """Return how many attempts of these executors may start now."""
        offers, free = self.offers, 0
        shared = self._shared + len([wait for wait in self.waits if wait.function])
        in_pools = {pool_executor(name): pool.free for name, pool in self.pools.items()}
        for name in {name if name in offers or name in in_pools else "" for name in executors}:
            if name in in_pools:
                free += in_pools[name]
                continue
            free += max((offers[name].slots if name else shared) - self._used[name], 0)
        return free

    @property
    def lenders(self) -> list[str]:
        """The executors that can start a child job in a lent slot now."""
        return [name for name in self._offers if self._own(name).has_loan]

    def take(self, slot: int, holder: str, taken: Taken, job_id: str = "") -> None:
        """Give a slot actor to a claim, or to an attempt of the job `job_id`."""
        while len(self.holders) <= slot:
            self._add_actor(len(self.holders))
            self.holders.append(None)
        assert self.holders[slot] is None, "a slot holds one attempt"
        self.holders[slot] = holder
        self._held[holder] = (slot, taken, job_id)
        self._count(holder, 1)
        if taken.pool is None:
            self._local[holder] = taken
        else:
            self._unstarted[taken.pool, taken.has_pool_gpus].add(holder)
        if job_id:
            self._of_job.setdefault(job_id, {})[holder] = slot

    def reserve(self, holder: str, taken: Taken) -> None:
        """Replace what a holder reserves beside its slot."""
        slot, _, job_id = self._held[holder]
        self._held[holder] = (slot, taken, job_id)
        if taken.pool is None:
            self._local[holder] = taken

    def free(self, holder: str) -> None:
        """Free the slot actor and the room of a holder, if it has them."""
        if holder not in self._held:
            return
        if holder not in self.ending:
            self._count(holder, -1)
        self.ending.discard(holder)
        self.started(holder)
        self._local.pop(holder, None)
        slot, _, job_id = self._held.pop(holder)
        self.holders[slot] = None
        if job_id:
            del self._of_job[job_id][holder]
            if not self._of_job[job_id]:
                del self._of_job[job_id]

    def free_early(self, attempt: str) -> bool:
        """Count the room of an attempt as free if rule 3 allows it; return whether it was."""
        if attempt not in self._held or attempt in self.ending or len(self.ending) >= self._shared:
            return False
        self.ending.add(attempt)
        self._count(attempt, -1)
        return True

    def take_back(self, is_open: Callable[[str], object]) -> None:
        """Count the room of ending attempts as used again if they are still open in the store."""
        for attempt in list(filter(is_open, self.ending)):
            self.ending.remove(attempt)
            self._count(attempt, 1)

    def _count(self, holder: str, change: int) -> None:
        taken = self._held[holder][1]
        is_own = taken.pool is not None or taken.executor in self._offers
        self._used[taken.executor if is_own else ""] += change * taken.slots

    def _own(self, executor: str) -> OwnSlots:
        lending = (self.waiting & self._held.keys()) - self.ending
        waiting = sum([self._held[attempt][1].executor == executor for attempt in lending])
        return OwnSlots(self._offers[executor].slots, self._used[executor], waiting)
