"""An index of globs finds what looking at each of them would, and looks at few."""

from __future__ import annotations

from fnmatch import fnmatchcase

import pytest
from hypothesis import strategies as st

from actors.core.trigger import glob_index
from actors.core.trigger.glob_index import GlobIndex
from tests.support.properties import given

NAMES = st.text("ab:", max_size=5)
GLOBS = st.lists(st.text("ab:*?[]!", max_size=4), max_size=3).map(tuple)


@pytest.mark.slow
@given(st.lists(GLOBS, max_size=8), st.sets(st.integers(0, 7)), NAMES)
def test_it_finds_what_matches_each_once(
    waiting: list[tuple[str, ...]], gone: set[int], name: str
) -> None:
    index: GlobIndex[int] = GlobIndex()
    for member, globs in enumerate(waiting):
        index.add(globs, member)
    left = {member: globs for member, globs in enumerate(waiting) if member not in gone}
    for member in gone & set(range(len(waiting))):
        index.discard(waiting[member], member)
    wanted = [
        member
        for member, globs in left.items()
        if not globs or any(fnmatchcase(name, glob) for glob in globs)
    ]
    assert sorted(index.find(name)) == wanted
    for member, globs in left.items():
        index.discard(globs, member)
    assert not index
    assert (index._by_start, index._lengths) == ({}, {})


def test_a_name_that_nobody_waits_for_is_compared_with_nothing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    compared: list[str] = []
    monkeypatch.setattr(glob_index, "_matcher", lambda glob: lambda _: compared.append(glob))
    index: GlobIndex[int] = GlobIndex()
    for member in range(1_000):
        index.add((f"app{member}:*", f"jobd:job:{member}"), member)
    index.find("order:made")
    assert compared == []
    index.find("app7:made")
    assert compared == ["app7:*"]
