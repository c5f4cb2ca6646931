"""Group the notices of many tasks, steps or nodes by their codes, and prepare them for a record."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from actors import limits
from actors.core.job.work import brief
from actors.model.notice import Notice, NoticeGroup, StoredNotice


def by_code(groups: Iterable[NoticeGroup]) -> list[NoticeGroup]:
    """Merge the groups that have the same code, unless only one of them is ignored."""
    merged: dict[tuple[str, bool], NoticeGroup] = {}
    for group in groups:
        key = group.first.code, group.is_ignored
        if (earlier := merged.get(key)) is not None:
            where = tuple(dict.fromkeys((*earlier.where, *group.where)))[: limits.NOTICE_PLACES]
            merged[key] = earlier._replace(where=where, total=earlier.total + group.total)
        else:
            merged[key] = group
    return list(merged.values())


def within(place: str, groups: Iterable[NoticeGroup]) -> list[NoticeGroup]:
    """Return the groups of a task, a step or a node as its job, run or broadcast lists them."""
    return [group._replace(where=(place,), total=1) for group in by_code(groups)]


def ignoring(codes: Collection[str], groups: Iterable[NoticeGroup]) -> list[NoticeGroup]:
    """Mark the groups whose codes a spec ignores."""
    return [
        group._replace(is_ignored=True) if group.first.code in codes else group for group in groups
    ]


def listed(groups: Iterable[NoticeGroup]) -> list[NoticeGroup]:
    """Return as many groups as a response holds. An ignored notice displaces no other."""
    return sorted(groups, key=lambda group: group.is_ignored)[: limits.NOTICES]


def storable(notices: Iterable[StoredNotice]) -> tuple[StoredNotice, ...]:
    """Return notices whose texts fit into a record."""
    return tuple(brief(each) if isinstance(each, str) else shortened(each) for each in notices)


def shortened(notice: Notice) -> Notice:
    """Return a notice whose texts fit into a record."""
    return Notice(notice.code, brief(notice.text), brief(notice.remedy))
