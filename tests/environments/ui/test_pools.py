"""Pools, their problems, and the jobs that wait for them."""

from __future__ import annotations

import json
import socket

import pytest
from msgspec.structs import replace
from playwright.sync_api import expect

from actors.core.placement import PoolRoom
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.pool import PoolLease
from tests.integration.node_process import running


@pytest.fixture
def node_with_pools(tmp_path):
    """A real node with two pools, whose address is a port on which nothing listens."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        ray = {"address": f"http://{address}", "gateway": address}
        pools = {
            "big": {"ray": ray, "largest": {"cpu": 64}},
            "locked": {"ray": ray | {"token": {"secret": "ray-token"}}},
        }
        config = tmp_path / "jobd.yaml"
        config.write_text(json.dumps({"execution": {"pools": pools}}))
        with running(
            tmp_path / "data", "--name=node1", f"--config={config}", "--stop-jobs"
        ) as node:
            yield node
            node.stop()


def test_an_unreachable_pool_and_a_request_that_is_too_large_are_shown(node_with_pools, new_tab):
    node = node_with_pools
    node.submit(name="huge", shell="true", placement={"pool": "big"}, resources={"cpu": 64})
    node.stop()  # the pool shrinks only now, or the node would have refused the job
    config = node.data.with_name("jobd.yaml")
    config.write_text(config.read_text().replace('"cpu": 64', '"cpu": 8'))
    node.start()
    tab = new_tab(node)
    tab.log_in()
    for name, text in (
        ("big", "✘ unavailable"),
        ("locked", "ray-token"),
        ("huge", "Pool big: "),
    ):
        expect(tab.main.get_by_role("listitem", name=name)).to_contain_text(text)
    expect(tab.page).to_have_title("(3) Overview · JobD")

    tab.link("big").click()
    tab.sees("2 pools, 2 unavailable")
    big = tab.main.get_by_role("region", name="big")
    for text in (
        "127.0.0.1",
        "KindRay",
        "Held bynode1",
        "8 CPUs",
        "1 queued attempt can never run",
    ):
        expect(big).to_contain_text(text)

    tab.go("Jobs")
    tab.button("New job").click()
    tab.main.get_by_label("Pool", exact=True).select_option("big")
    tab.sees("The cluster cannot run this job")
    tab.button("Run job").click()
    why = tab.main.get_by_role("region", name="Why this job is waiting")
    expect(why).to_contain_text("Pool big: ")
    expect(tab.link("big")).to_be_visible()
    tab.page.close()


def test_a_job_runs_only_once_its_pool_has_started_it(memory_tab, monkeypatch):
    tab, served = memory_tab, memory_tab.node
    spec = {"name": "train", "type": "command", "cmd": "true", "placement": {"pool": "big"}}
    job = served.call("POST", "/jobs", spec)["id"]
    lease = (keys.pool("big"), encode(PoolLease("n1", "ray", 0)))
    served.do(served.node.commit, Txn((), (lease,)))
    attempt = served.do(served.node.start, job)

    def report(waits=(), problem=""):
        room = PoolRoom(kind="ray", slots=9, ahead=9, used=1, waiting=len(waits))
        served.node.pools["big"] = replace(room, problem=problem, detail="Ray rejects the token")
        monkeypatch.setattr(served.node.gateway, "pool_waits", lambda _: waits)

    report(waits=[(attempt, "no worker has a free GPU")])
    tab.log_in("/pools")
    expect(tab.main.get_by_role("listitem", name="train")).to_contain_text(
        "No worker has a free GPU"
    )
    tab.link("train").click()
    expect(tab.main.locator("header")).to_contain_text("○ waiting in pool")
    why = tab.main.get_by_role("region", name="Why this job is waiting")
    expect(why).to_contain_text("no worker has a free GPU")
    tab.button("Attempts").click()
    expect(tab.row("Attempt 1")).to_contain_text("○ waiting in pool")

    tab.go("Jobs")
    tab.sees("1 running · 1 attempt waiting in pools")
    expect(tab.row("pool big")).to_contain_text("○ waiting in pool")
    report()
    expect(tab.row("train")).to_contain_text("● running")
    report(problem="credential")
    expect(tab.row("train")).to_contain_text("○ handed to pool big")
    tab.page.goto("/")
    warning = tab.main.get_by_role("listitem", name="big")
    expect(warning).to_contain_text("✘ unavailable Ray rejects the token")
