"""Build a node's report of its GPUs from each measurement and the current grants.

Rules:
- A GPU is lost if the driver says so, or if the driver hasn't listed it for `_MISSING_MS`. Any
  other failure to read it only cordons the GPU, so its jobs continue.
- A missing GPU is forgotten once a new GPU has taken its index and no attempt holds it.
- All GPUs are cordoned while CUDA can't start, because many programs would silently use the CPU.
- A node whose driver fails from the start reports the GPUs that it last had, or else one unknown
  GPU, so that their cordon can name the cause.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from msgspec.structs import astuple, replace

from actors.core.gpu.foreign import UNSEEN, Thresholds
from actors.core.gpu.health import Health
from actors.core.gpu.measurement import CUDA_STARTING, Measured, Reading, unnamed
from actors.core.gpu.memory import MemoryUse, Shares
from actors.core.gpu.owner import ForeignPolicy, Owner, Running
from actors.model.gpu import Card, CardState, GpuGrant, GpuProcess

_SHOWN: Final = 5  # foreign programs of a card
_RETURNED_MS: Final = 10_000
_MISSING_MS: Final = 30_000
_MISSING: Final = "the driver no longer reports this GPU"
_USUAL: Final = Thresholds()


class _Followed:
    """What is remembered of a card."""

    def __init__(self, owner: Owner) -> None:
        self.memory = MemoryUse()
        self.owner = owner
        self.health = Health()
        self.kept_since_ms: int | None = None  # memory that ended jobs haven't returned
        self.missing_since_ms: int | None = None
        self.is_replaced = False

    def keeps(self, shares: Shares, now_ms: int) -> str:
        """Return what ended jobs keep, once that is for longer than a driver needs."""
        if not shares.unreturned_bytes:
            self.kept_since_ms = None
            return ""
        if self.kept_since_ms is None:
            self.kept_since_ms = now_ms
        if now_ms - self.kept_since_ms < _RETURNED_MS:
            return ""
        return "finished jobs still hold memory: `nvidia-smi` may show their processes"


class Cards:
    """Follows a node's GPUs. `foreign` says what they do while their owner uses them.

    `headroom_bytes` of each GPU stay free.
    """

    def __init__(
        self, *, headroom_bytes: int, foreign: ForeignPolicy, thresholds: Thresholds = _USUAL
    ) -> None:
        self._headroom_bytes = headroom_bytes
        self._foreign = foreign
        self._thresholds = thresholds
        self._followed: dict[str, _Followed] = {}
        self._present: dict[str, Card] = {}
        self._is_assumed = False

    @property
    def present(self) -> tuple[Card, ...]:
        """All cards, in the order of the driver."""
        return tuple(sorted(self._present.values(), key=lambda card: (card.index, card.uuid)))

    def measured(self, measured: Measured, running: Mapping[int, Running], now_ms: int) -> None:
        """Take a measurement. `running` has the attempts of this node by their marks."""
        before = {} if self._is_assumed else self._present
        self._is_assumed = False
        measured = replace(
            measured, lost=_by_uuid(measured.lost, before), unread=_by_uuid(measured.unread, before)
        )
        found = {each.uuid: self._card(each, measured, running, now_ms) for each in measured.cards}
        new_indexes = {card.index for card in found.values() if card.uuid not in before}
        held = {grant.uuid for each in running.values() for grant in each.grants}
        for uuid in {*before, *measured.lost, *measured.unread} - found.keys():
            known = before.get(uuid, Card(uuid, 0, "", 0))
            followed = self._follow(uuid)
            followed.is_replaced |= known.index in new_indexes and bool(known.name)
            if followed.is_replaced and uuid not in held:
                continue
            if card := self._absent(known, measured, now_ms):
                found[uuid] = card
        self._followed = {uuid: self._followed[uuid] for uuid in found}
        self._present = {uuid: _dated(c, before.get(uuid), now_ms) for uuid, c in found.items()}

    def assume(self, recorded: Sequence[Card]) -> None:
        """Take the GPUs that the node last had as present, until a measurement replaces them."""
        self._present = {card.uuid: card for card in recorded or [Card(unnamed(0), 0, "", 0)]}
        self._is_assumed = True

    def unmeasured(self, reason: str, now_ms: int) -> None:
        """Have nothing start on any card while nobody can say how it is."""
        for uuid, known in self._present.items():
            self._present[uuid] = _dated(in_doubt(known, reason), known, now_ms)

    def _follow(self, uuid: str) -> _Followed:
        if uuid not in self._followed:
            self._followed[uuid] = _Followed(Owner(self._foreign, self._thresholds))
        return self._followed[uuid]

    def _absent(self, known: Card, measured: Measured, now_ms: int) -> Card | None:
        """Return a GPU without a reading as lost or cordoned, or None if it is to be forgotten."""
        followed, reason = self._follow(known.uuid), measured.lost.get(known.uuid)
        if known.uuid in measured.unread:
            followed.missing_since_ms = None
            return in_doubt(known, measured.unread[known.uuid])
        if reason is None:
            if known.mig or not known.name:  # instances are made anew; a placeholder gets its id
                return None
            if followed.missing_since_ms is None:
                followed.missing_since_ms = now_ms
            if now_ms - followed.missing_since_ms < _MISSING_MS:
                return in_doubt(known, _MISSING)
        followed.health.was_away()
        return replace(known, state="lost", reason=reason or _MISSING, verdict="")

    def _card(
        self, reading: Reading, measured: Measured, running: Mapping[int, Running], now_ms: int
    ) -> Card:
        followed = self._follow(reading.uuid)
        followed.missing_since_ms, followed.is_replaced = None, False
        granted = {mark: each.bytes_on(reading) for mark, each in running.items()}
        shares = followed.memory.read(reading, granted, now_ms)
        claim = followed.owner.look(reading, shares, running, now_ms)
        kept = followed.keeps(shares, now_ms)
        fault = followed.health.look(reading, now_ms)
        trouble = fault or ": ".join(measured.cuda_problem or ())
        is_checked = measured.cuda_problem == CUDA_STARTING and not (fault or claim.reason)
        state: CardState = "ok"
        if trouble and not claim.evicts:
            state, reason = "cordoned", trouble
        elif claim.reason:
            state, reason = "yielding", claim.reason
        else:
            reason = kept
        return (_CheckedCard if is_checked else Card)(
            uuid=reading.uuid,
            index=reading.index,
            name=reading.name,
            memory_bytes=max(
                0, reading.memory_bytes - reading.reserved_bytes - self._headroom_bytes
            ),
            foreign_bytes=shares.foreign_bytes,
            unreturned_bytes=shares.unreturned_bytes,
            over_bytes=shares.over_bytes,
            compute=reading.compute,
            driver=measured.driver,
            mig=reading.mig,
            state=state,
            reason=reason,
            evicts=claim.evicts,
            foreign=_largest(reading, shares),
            verdict=claim.verdict,
        )


def cuda_indexes(grants: Iterable[GpuGrant], cards: Iterable[Card]) -> tuple[int, ...]:
    """Return the indexes of the granted GPUs, or none if CUDA might number them differently.

    Some programs can't parse a UUID in `CUDA_VISIBLE_DEVICES`. But CUDA skips a GPU that has
    failed, and an instance has no index of its own.
    """
    by_uuid = {card.uuid: card for card in cards}
    wanted = [grant.uuid for grant in grants]
    is_unclear = any(card.mig or card.state in ("lost", "cordoned") for card in by_uuid.values())
    if is_unclear or not by_uuid.keys() >= set(wanted):
        return ()
    return tuple([by_uuid[uuid].index for uuid in wanted])


def _by_uuid(reasons: Mapping[str, str], known: Mapping[str, Card]) -> dict[str, str]:
    """Name the known GPUs that a restarted probe can name only by their index."""
    found: dict[str, str] = {}
    for name, reason in reasons.items():
        meant = [c.uuid for c in known.values() if c.name and name == unnamed(c.index)]
        found |= dict.fromkeys(meant or [name], reason)
    return found


def in_doubt(card: Card, reason: str) -> Card:
    """Return a GPU as it appears while it has no current measurement."""
    if card.state == "lost":
        return card
    text = f"its usage can't be measured: {reason}"
    return replace(card, state="cordoned", reason=text, evicts=False, verdict="")


class _CheckedCard(Card, frozen=True):
    """Only its own node tells it from a `Card`, whose stored form has no field for a check."""


def under_check(card: Card, reason: str) -> Card:
    """Return a GPU that takes no jobs until a check has ended, although nothing seems wrong."""
    doubted = in_doubt(card, reason)
    if card.state == "ok":
        return _CheckedCard(*astuple(doubted))
    return doubted


def is_only_checked(card: Card) -> bool:
    """Return whether a check is all that keeps jobs from a GPU."""
    return isinstance(card, _CheckedCard) and card.state == "cordoned"


def _dated(card: Card, before: Card | None, now_ms: int) -> Card:
    is_same = before is not None and before.state == card.state
    return replace(card, since_ms=before.since_ms if before is not None and is_same else now_ms)


def _largest(reading: Reading, shares: Shares) -> tuple[GpuProcess, ...]:
    if reading.processes is None and shares.foreign_bytes:
        return (GpuProcess(0, UNSEEN, shares.foreign_bytes),)
    programs = sorted(shares.programs, key=lambda program: -program.memory_bytes)[:_SHOWN]
    return tuple([GpuProcess(each.pid, each.name, each.memory_bytes) for each in programs])
