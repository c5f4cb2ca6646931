"""Balance a Kafka group over its topics, each of which has a group record of its own.

Every topic is divided evenly, so only its remainder is open. It goes to the members that have the
least in the other topics. Members with the same topics then differ by at most one partition.

A removal reassigns each topic alone. A client that gains or loses a partition has to join again,
and each join balances the group, so an outdated or unfinished plan is corrected too.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from actors.core.topic.groups import Found
from actors.core.topic.members import targets_of


def plan(groups: Sequence[Found]) -> Iterator[tuple[Found, dict[str, int] | None]]:
    """Yield each group with the argument for `members.reassign`, or None if it stays as it is."""
    loads: Counter[str] = Counter()
    for found in groups:
        loads.update({member.id: len(member.target) for member in found.group.members})
    # Topics whose partitions are changing hands anyway come first.
    for found in sorted(groups, key=_is_at_rest):
        before = {member.id: member.target for member in found.group.members}
        elsewhere = {id_: loads[id_] - len(target) for id_, target in before.items()}
        after = targets_of(found, found.group.members, elsewhere)
        for id_, target in after.items():
            loads[id_] = elsewhere[id_] + len(target)
        yield found, None if after == before else elsewhere


def _is_at_rest(found: Found) -> bool:
    return all(each.seat.told == each.generation for each in found.group.members if each.seat)
