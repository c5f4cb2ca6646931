"""A submission names the nodes that would not install its lock exactly."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from actors.core.python.variables import PYLOCK, SETTINGS
from actors.core.spec import job_from_mapping
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord
from jobd.api.jobs.fit import fit_warnings


@pytest.mark.parametrize(
    ("level", "variables", "count"),
    [
        (6, {PYLOCK: "a"}, 1),
        (7, {PYLOCK: "a"}, 0),
        (6, {PYLOCK: ""}, 0),
        (9, {SETTINGS: "a"}, 1),
        (10, {SETTINGS: "a"}, 0),
    ],
)
def test_a_file_gets_a_warning_while_a_node_ignores_it(level, variables, count):
    state = State()
    state.apply(Txn((), ((keys.node("n"), encode(NodeRecord("pc", level=level))),), now_ms=0))
    written = {"name": "a", "type": "python", "code": "1", "environment": variables}
    warnings = fit_warnings(SimpleNamespace(view=state), job_from_mapping(written, now_ms=0))
    assert ["pc" in each.message for each in warnings] == [True] * count
