"""Which nodes become members of a broadcast, and why one of them gets no job."""

from __future__ import annotations

from actors.core.broadcast.targets import Node, choose, obstacle
from actors.model.broadcast import Targets
from tests.unit.jobs.scene import Scene, job
from tests.unit.tables import cases

ROOM, SPEC = Scene().room(), job("j").spec
A, B = (Node(name, name.upper(), {}, ROOM, "", is_new=False, is_former=False) for name in "ab")
LOST, SILENT = B._replace(room=None, absence="lost"), B._replace(room=None, labels=None)


@cases(
    {
        "excluded by id": ([A, B], Targets(exclude=("b",)), {"a": ""}),
        "excluded by name": ([A, B], Targets(exclude=("B",)), {"a": ""}),
        "from before a restore": ([A, B._replace(is_former=True)], Targets(), {"a": ""}),
        "a lost node is reported": ([A, LOST], Targets(), {"a": "", "b": "lost"}),
        "a sample avoids it": ([A, LOST], Targets(count=1), {"a": ""}),
        "whatever their order": ([A._replace(absence="lost"), B], Targets(count=1), {"b": ""}),
        "a silent node may come": ([SILENT], Targets(), {"b": ""}),
        "its labels may match": ([A, SILENT], Targets(labels={"gpu": "1"}), {"b": "unreachable"}),
    }
)
def test_the_members(nodes, targets, expected):
    assert {each.node: each.missing for each in choose(nodes, targets, SPEC, "g")} == expected


def test_a_removed_node_has_left():
    assert obstacle(None, SPEC) == "left"
