"""Planted bugs: each takes one rule away from the product, and a scenario sees it."""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from actors.core.topic import grants, owner
from actors.core.topic.copy import Copy
from actors.core.topic.owner import Owner
from actors.core.topic.recent_ids import RecentIds
from actors.topics import local_copy
from actors.topics.roles import WithCopy
from tests.sim.cluster.bugs import Bug


def _answers_at_once(real: Any) -> Any:
    def advance(self: WithCopy) -> Any:
        if self.copy._after_next_write:
            self.copy.durable = self.copy.log
            yield from self.copy.respond_without_write()
        yield from real(self)

    return advance


def _serves_at_once(real: Any) -> Any:
    def begin(self: Any) -> None:
        real(self)
        if self.has_begun and self.grant.copies:
            self.acknowledged = self._copy.log.end

    return begin


def _goes_on(real: Any) -> Any:
    def init(self: Any, *args: Any) -> None:
        real(self, *args)
        self.is_deposed = False

    return init


def _names_at_once(real: Any) -> Any:
    def change(owner: Owner, *args: Any) -> Any:
        grant = real(owner, *args)
        if grant is None or not grant.is_switching:
            return grant
        return replace(grant, copies=grant.next_copies, next_copies=(), is_switching=False)

    return change


def _forgets_its_promise(real: Any) -> Any:
    def take(self: Copy, append: Any) -> None:
        self.log = replace(self.log, promised=0)
        real(self, append)

    return take


_ALL = (
    Bug("own_log", "a new owner trusts its own log",
        ((owner, "_position"),), lambda _: lambda log: (), "the_next_owner_lags"),
    Bug("one_seal", "a new owner seals one copy",
        ((owner, "seal_quorum"),), lambda _: lambda n: min(n, 1), "the_next_owner_lags"),
    Bug("longest", "the longest log wins",
        ((owner, "_position"),), lambda _: lambda log: (log.end,),
        "an_old_owner_has_the_longest_log"),
    Bug("minority", "one copy acknowledges",
        ((owner, "majority"),), lambda _: lambda n: 1, "an_old_owner_has_the_longest_log"),
    Bug("no_promise", "a copy takes appends of any epoch",
        ((Copy, "take"),), _forgets_its_promise, "an_old_owner_does_not_hear_of_the_takeover"),
    Bug("no_sync", "a copy answers before its write is durable",
        ((WithCopy, "advance"),), _answers_at_once, "disks_are_slow"),
    Bug("no_marker", "an owner serves before a majority has its marker",
        ((Owner, "_begin"),), _serves_at_once, "only_the_restarted_owner_has_a_record"),
    Bug("same_epoch", "an owner that has lost its memory keeps its epoch",
        ((Owner, "__init__"),), _goes_on, "the_owner_forgets_what_it_has_sent"),
    Bug("no_ids", "a new owner doesn't know the last batches",
        ((RecentIds, "__init__"),), lambda real: lambda self, kept, _, **__: real(self, kept, ()),
        "the_owner_dies_before_it_answers"),
    Bug("empty_seal", "a copy without its files counts as sealed",
        ((Owner, "_state_of"),),
        lambda real: lambda *args: (log := real(*args)) and replace(log, is_whole=True),
        "one_copy_loses_its_files_and_the_owner_dies"),
    Bug("old_epoch", "a copy without its files takes the epoch that it knew",
        ((local_copy, "first_safe_epoch"),), lambda _: lambda grant, _: grant.epoch,
        "one_copy_loses_its_files_and_is_filled_again"),
    Bug("named_early", "the store names new copies before they have the marker",
        ((grants, "owners_change"),), _names_at_once, "a_new_copy_is_cut_off_when_it_is_full"),
    Bug("lends_all", "a copy lends batches that it doesn't know to be acknowledged",
        ((Copy, "confirmed"),), lambda _: property(lambda copy: copy.log.end),
        "a_copy_lends_no_batch_that_was_never_acknowledged"),
)  # fmt: skip
BUGS = {bug.name: bug for bug in _ALL}
