"""Decide whether a GPU yields to other programs, from their use, the policy and past evictions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal, NamedTuple

from actors.core.gpu.eviction import SelfEvictions
from actors.core.gpu.foreign import UNSEEN, Foreign, Thresholds, Use, visible_use
from actors.core.gpu.idle_workers import IdleWorkerUse
from actors.core.gpu.measurement import Reading
from actors.core.gpu.memory import Shares
from actors.core.gpu.unseen import Unseen
from actors.model.gpu import GpuGrant

ForeignPolicy = Literal["wait", "share", "evict"]


class Running(NamedTuple):
    """An attempt on this node, with its grants on any of the node's GPUs."""

    job_id: str
    grants: tuple[GpuGrant, ...]
    has_checkpoint: bool = False
    last_call: str = ""  # if it is an idle worker

    def bytes_on(self, reading: Reading) -> int:
        """Return the memory that it may use of a GPU. An exclusive grant is all of it."""
        own = [grant for grant in self.grants if grant.uuid == reading.uuid]
        return sum([reading.memory_bytes if g.exclusive else g.memory_bytes for g in own])


class Claim(NamedTuple):
    """`reason` is why the GPU yields to its owner, or empty. `verdict` explains the decision."""

    reason: str
    evicts: bool
    verdict: str


class Owner:
    """Follows the owner's use of one GPU."""

    def __init__(self, policy: ForeignPolicy, thresholds: Thresholds) -> None:
        self._policy = policy
        self._ignored = thresholds.ignored
        self._foreign = Foreign(thresholds)
        self._unseen: Unseen | None = None
        self._idle_workers = IdleWorkerUse(thresholds.load_percent)
        self._evictions = SelfEvictions()

    def look(
        self, reading: Reading, shares: Shares, running: Mapping[int, Running], now_ms: int
    ) -> Claim:
        """Judge the next reading. `running` has the node's attempts by their marks."""
        holders = {mark: each for mark, each in running.items() if each.bytes_on(reading)}
        jobs = {each.job_id for each in holders.values()}
        excused = self._evictions.excused(jobs)
        last_calls = {mark: holder.last_call for mark, holder in holders.items()}
        at_rest = self._idle_workers.use(reading, last_calls, self._foreign.idle_bytes, now_ms)
        if reading.processes is not None:
            self._unseen = None
            use = visible_use(reading, shares.programs, [*self._ignored, *excused])
        elif not holders:
            self._unseen = None
            use = Use(reading.used_bytes, reading.used_bytes, reading.busy_percent)
        elif UNSEEN in excused:
            use = Use(self._foreign.idle_bytes, 0, 0, is_estimate=True)
        else:
            use = self._estimate(reading, holders, now_ms)
            if at_rest is not None and at_rest.memory_bytes > use.memory_bytes:
                use = at_rest
        reason, is_certain, verdict = self._foreign.look(reading, use, now_ms)
        evicts = is_certain and self._policy == "evict"
        if evicts:
            self._evictions.evicting(jobs, use.program, now_ms)
        else:
            self._evictions.over(self._foreign.active_ms)
        if excused:
            note = f"ignoring {', '.join(sorted(excused))}: a running job causes that use"
            verdict = f"{verdict}; {note}" if verdict else note
        return Claim(reason if self._policy != "share" else "", evicts, verdict)

    def _estimate(self, reading: Reading, holders: Mapping[int, Running], now_ms: int) -> Use:
        allowed = {}
        for mark, holder in holders.items():
            size = holder.bytes_on(reading)
            allowed[mark] = 0 if holder.has_checkpoint and size >= reading.memory_bytes else size
        # A job that ends during a game must not make the game part of the steady level.
        if self._unseen is None or (self._unseen.allowed != allowed and not self._foreign.yields):
            self._unseen = Unseen(allowed)
        return self._unseen.use(reading, self._foreign.idle_bytes, now_ms)
