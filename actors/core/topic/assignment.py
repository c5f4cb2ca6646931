"""Assign partitions to the members of a consumer group evenly."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence


def assign(
    partitions: int, had: Mapping[str, Sequence[int]], elsewhere: Mapping[str, int]
) -> dict[str, tuple[int, ...]]:
    """Return the partitions of each member, given what each had, those that it keeps first.

    No member has two more than another. The larger shares go to those with the fewest partitions
    `elsewhere`, and then to those who had the most. Each keeps as many as its share allows, so a
    partition moves only when it must.
    """
    if not had:
        return {}
    share, larger = divmod(partitions, len(had))
    order = sorted(had, key=lambda member: (elsewhere.get(member, 0), -len(had[member])))
    quotas = {member: share + (rank < larger) for rank, member in enumerate(order)}
    kept = {member: list(had[member][: quotas[member]]) for member in had}
    free = sorted(set(range(partitions)).difference(*kept.values()), reverse=True)
    for member, numbers in kept.items():
        while len(numbers) < quotas[member]:
            numbers.append(free.pop())
    return {member: tuple(sorted(numbers)) for member, numbers in kept.items()}


def ranges(partitions: int, ids: Iterable[str]) -> dict[str, tuple[int, ...]]:
    """Return consecutive partitions for each member, the same in every topic of this size."""
    return assign(partitions, dict.fromkeys(sorted(ids), ()), {})
