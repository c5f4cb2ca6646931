"""Each test has a process of its own: its actors end with it."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from actors.user import process


@pytest.fixture(autouse=True)
def _own_process(tmp_path, monkeypatch) -> Iterator[None]:
    monkeypatch.setenv("TEST_GATES", str(tmp_path))
    yield
    process.end()
