"""The bound on a node's compiled modules."""

from __future__ import annotations

import os

import pytest

from actors.runners.wasm.compiled import make_room


@pytest.mark.limits("WASM_CACHE_BYTES")
def test_the_least_recently_used_modules_make_room(tmp_path):
    for used_at, name in enumerate(("0.lock", "c.code", "a.code", "b.code")):
        (tmp_path / name).write_bytes(bytes(10))
        os.utime(tmp_path / name, (used_at, used_at))
    make_room(tmp_path, 25)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["0.lock", "a.code", "b.code"]
