"""A map is one entry of a list and has one progress, wherever its jobs are kept."""

from __future__ import annotations

from typing import get_args

import pytest

from actors.core.history.list_order import Sort
from actors.model.ids import make_id
from tests.integration.node_process import NodeProcess, Refused, running, until

ENDED, OLDEST_WAITS, NEWEST_WAITS = MAPS = [make_id(1, number) for number in range(3)]
CODE = "def run(): ..."
LATER = {"trigger": {"delay": "1h"}}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = NodeProcess(tmp_path_factory.mktemp("maps") / "data")
    made.lower(TERMINAL_KEEP_S=1, FINISHED_KEEP_S=1)
    try:
        yield made.start()
    finally:
        made.end()


@pytest.fixture(scope="module")
def firsts(node):
    """Interleave the jobs of three maps with other jobs. Return the ids that a folded list has."""
    shown, waiting = [], []
    for turn in range(4):
        for map_id in MAPS:
            labels = {"map": map_id, "map.items": f"{turn}-{turn}", "map.total": "4"}
            job = node.submit(name="embed", type="python", code=CODE, labels=labels, **LATER)
            shown += [job] * (turn == 0)
            if (map_id, turn) in ((OLDEST_WAITS, 0), (NEWEST_WAITS, 3)):
                waiting.append(job)
        shown.append(node.submit(cmd="true", labels={"map": ENDED}, **LATER))
        shown.append(node.submit(type="python", code=CODE, labels={"map": "europe"}, **LATER))
    for job in listed(node, "limit=100"):
        if job not in waiting:
            node.call("POST", f"/jobs/{job}/cancel", {})
    until(
        lambda: "cancelled" not in {k for k, n in node.call("GET", "/status")["jobs"].items() if n}
    )
    return shown


def listed(node, query):
    ids, cursor = [], ""
    while cursor is not None:
        page = node.call("GET", f"/jobs?{query}{cursor and '&cursor='}{cursor}")
        ids += [job["id"] for job in page["items"]]
        cursor = page["next_cursor"]
    return ids


@pytest.mark.parametrize("sort", get_args(Sort))
def test_a_folded_list_has_the_first_job_of_each_map(node, firsts, sort):
    whole = listed(node, f"sort={sort}")
    assert len(whole) == 20
    for limit in (2, 100):
        folded = listed(node, f"sort={sort}&limit={limit}&fold_maps=true")
        assert folded == [job for job in whole if job in firsts]


@pytest.mark.parametrize(("query", "count"), [("state=cancelled", 3), ("state=scheduled", 2)])
def test_a_map_is_listed_if_any_of_its_jobs_matches(node, firsts, query, count):
    assert len(listed(node, f"name=embed&{query}&fold_maps=true")) == count


def test_a_map_counts_the_jobs_of_the_store_and_of_the_history(node, firsts):
    ended, waits = (node.call("GET", f"/maps/{each}") for each in (ENDED, OLDEST_WAITS))
    assert (ended["name"], ended["jobs"], ended["total"]) == ("embed", {"cancelled": 4}, 4)
    assert ended["finished_at"] > ended["submitted_at"]
    assert (waits["jobs"], waits["finished_at"]) == ({"scheduled": 1, "cancelled": 3}, None)


@pytest.mark.parametrize("map_id", [make_id(1, 9), "europe"])
def test_an_unknown_map_is_not_found(node, firsts, map_id):
    with pytest.raises(Refused, match="there is no map"):
        node.call("GET", f"/maps/{map_id}")


def test_a_map_is_listed_once_before_any_job_has_left_the_store(tmp_path):
    with running(tmp_path / "data") as node:
        spec = {"type": "python", "code": CODE, "labels": {"map": OLDEST_WAITS}, **LATER}
        first, second = node.submit(**spec), node.submit(**spec)
        node.call("POST", f"/jobs/{second}/cancel", {})
        until(lambda: node.call("POST", "/query", {"sql": "select id from jobs"})["rows"])
        assert listed(node, "fold_maps=true") == [first]
