"""Handles and proxies on three real nodes: at a terminal, and in both clients."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pykka
import pytest

import actors
from actors.errors import Conflict, Forbidden, InvalidInput, NodeUnreachable, NotFound
from actors.model.ids import short_id
from jobd.client import AsyncClient, Client
from tests.docs.pages import ROOT
from tests.integration.client.conftest import cluster_of
from tests.integration.client.prompt import PROMPT, Terminal
from tests.integration.cluster.three import Three
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

NAMES = ["n1", "n2", "pc"]
REPORT = {
    "name": "report",
    "jobs": {
        "publish": {"gate": {}},
        "send": {"type": "command", "cmd": "true", "needs": ["publish"]},
    },
}
SLOW_DISK = """
import os, time
from actors.backends.job_folders import work_directories
find = work_directories.artifacts_in
def slowly(top, *arguments):
    while os.path.exists({!r}):
        time.sleep(0.05)
    return find(top, *arguments)
work_directories.artifacts_in = slowly
"""


@pytest.fixture(scope="module")
def slow_disk(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """While this file exists, pc takes forever to collect artifacts."""
    return tmp_path_factory.mktemp("disk") / "slow"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory, slow_disk: Path) -> Iterator[Three]:
    three = Three(tmp_path_factory.mktemp("three"))
    for n in (1, 2):
        three.make(n, "--slots=4")
    three.make(3, "--name=pc", "--slots=1").patch(SLOW_DISK.format(str(slow_disk)))
    try:
        three.launch(1, 2, 3)
        yield three
    finally:
        three.end()


@pytest.fixture(scope="module")
def client(cluster: Three) -> Iterator[Client]:
    with Client(cluster_of(cluster.nodes[1]), token=cluster.nodes[1].token) as connected:
        until(lambda: [node.state for node in connected.list_nodes()] == ["up"] * 3)
        until(lambda: connected.actor("pc/replica").view().report)  # the schema has risen
        connected.pipelines.put("report", REPORT)
        connected.streams.create("orders", partitions=2)
        yield connected


@pytest.fixture
def enter(cluster: Three, client: Client, tmp_path: Path) -> Iterator[Callable[[str], str]]:
    """Type a line at n1's prompt, and return what the terminal shows until the next prompt."""
    terminal = Terminal(cluster.nodes[1], tmp_path)

    def type_line(line: str) -> str:
        terminal.type(f"{line}\r")
        shown = terminal.until(f"\r\n{PROMPT}").replace("\r\n", "\n").removesuffix("\n>>> ")
        return shown.partition("\n")[2]

    try:
        terminal.until(PROMPT)
        yield type_line
        terminal.type("\x04")
        assert terminal.exit_code() == 0
    finally:
        terminal.close()


def on_pc(client: Client, name: str, shell: str, **more: Any) -> str:
    spec = {"name": name, "type": "command", "shell": shell, "placement": {"node": "pc"}}
    return client.submit(spec | more).id


def waiting_run(client: Client) -> Any:
    run = client.actor(f"/run/{short_id(client.pipelines.trigger('report').run_id)}")
    until(lambda: [step.state for step in run.report().steps][:1] == ["waiting"])
    return run


def test_a_session_at_a_terminal(client: Client, enter: Any, slow_disk: Path) -> None:
    slow_disk.touch()
    job = on_pc(client, "train", "echo epoch 1 | tee model", artifacts=["model"])
    until(lambda: client.actor("pc/slot/0").report().phase == "collecting")
    assert re.fullmatch(
        rf"/slot/0 on pc: collecting the artifacts of train \({short_id(job)}\) for [\d.]+m?s",
        enter('actors["pc/slot/0"]'),
    )
    assert enter('actors["pc/slot/0"].logs()') == "epoch 1"
    assert f"Slots  /slot/0: train ({short_id(job)})" in enter('print(actors["pc/scheduler"])')
    slow_disk.unlink()
    assert client.wait(job).state == "succeeded"

    run = waiting_run(client)
    owner = client.get_node(run.report().owner).name
    assert enter(f'actors["/run/{short_id(run.id)}"]').startswith(
        f"/run/{short_id(run.id)} on {owner}: "
    )
    approved = enter(f'actors["/run/{short_id(run.id)}"].approve("publish")')
    assert run.id in approved and re.search(r"^ +publish +succeeded +approved$", approved, re.M)
    assert run.wait(60).state == "succeeded"
    assert "no unfinished run" in enter(f'actors["/run/{short_id(run.id)}"]')

    line = 'pykka.get_all([each.proxy().report() for each in actors.everywhere("/scheduler")])'
    titles, *rows = enter(line).splitlines()
    assert titles.startswith("idle_reason") and [row.split()[0] for row in rows] == ["no_work"] * 3
    shown = enter('actors.everywhere("/replica")').splitlines()
    assert [row.partition(":")[0] for row in shown] == [f"/replica on {name}" for name in NAMES]
    assert len(enter('actors["/partition/orders/0"].report().followers').splitlines()) == 3
    assert enter('client.actor("pc/gpus")') == "/gpus on pc: no GPUs"
    assert enter('await aclient.actor("pc/gpus")') == "<GpusHandle /gpus on pc>"
    assert re.search(r"^node_name +pc$", enter('actors["pc/home"]'), re.MULTILINE)


def test_a_slot_that_has_had_no_job_is_free(cluster: Three, client: Client, enter: Any) -> None:
    last = f"/slot/{client.get_node('n2').slots_total - 1}"
    assert not list(client.list_actors(last, node="n2"))
    assert enter(f'actors["n2{last}"]') == f"{last} on n2: free; it has had no job yet"
    assert client.actor(f"n2{last}").report().phase == "free"
    for node in (cluster.nodes[1], cluster.nodes[2]):
        assert node.call("GET", f"/actors{last}?node=n2")["report"]["phase"] == "free"
    shown = Jobctl(cluster.nodes[1].data)("actor", "get", last, "--node=n2", code=0)
    assert "free; it has had no job yet" in shown.text
    assert enter('len(actors.everywhere("/slot/0")), len(actors.everywhere("/slot/1"))') == "(3, 2)"


@pytest.mark.usefixtures("client")
def test_jobctl_takes_the_addresses_of_the_prompt(cluster: Three) -> None:
    get = partial(Jobctl(cluster.nodes[1].data), "actor", "get", "--output=json")
    for address, place in {
        "pc/scheduler": ("pc", "/scheduler"),
        "n2/slot/0": ("n2", "/slot/0"),
        "slot/0": ("n1", "/slot/0"),
    }.items():
        found = json.loads(get(address, code=0).text)
        assert (found["node_name"], found["address"]) == place
    assert "no actor at /slot/1" in get("pc/slot/1", code=66).both
    assert "no actor at /slot/9" in get("slot/9", code=66).both
    assert "`jobctl runs list`" in get("/run/none", code=66).both  # `run list` would start a job


def test_the_results_of_commands_show_their_lists_as_tables(client: Client, enter: Any) -> None:
    run = waiting_run(client)
    assert re.search(r"^chain +kind +id", enter(f'actors["{run.address}"].why()'), re.MULTILINE)
    run.cancel()
    job = on_pc(client, "later", "true", placement={"node": "absent"}, priority=70)
    queue = enter('actors["pc/scheduler"].queue()')
    client.cancel(job)
    assert re.search(rf"{short_id(job)} +later +\w+ +\d* +70 ", queue), queue
    client.streams.create("shown")
    client.streams.produce("shown", [{"data": 7}])
    assert re.search(r"^records +offset ", enter('actors["/partition/shown/0"].fetch()'))


def test_the_session_in_the_readme(client: Client, enter: Any, slow_disk: Path) -> None:
    (session,) = re.findall(r"```pycon\n(.*?)```", (ROOT / "README.md").read_text("utf-8"), re.S)
    slow_disk.touch()
    job, run = on_pc(client, "train", "touch model", artifacts=["model"]), waiting_run(client)
    try:
        until(lambda: client.actor("pc/slot/0").report().phase == "collecting")
        session = session.replace("6vq73k", short_id(job)).replace("j6m7dv", short_id(run.id))
        for step in session.split(PROMPT)[1:]:
            line, _, said = step.partition("\n")
            assert re.sub(r"for [\d.]+s$", "for 6s", enter(line)) == said.strip()
        assert enter("[report.holders[0].job for report in reports[2:]]") == repr([job])
    finally:
        slow_disk.unlink()
    assert (client.wait(job).state, run.wait(60).state) == ("succeeded", "succeeded")


@pytest.mark.thorough
def test_addresses_and_commands_are_completed(client: Client, enter: Any) -> None:
    run = waiting_run(client)
    assert enter('actors["p\tsl\t].address') == "'/slot/0'"
    assert enter('actors["/run/\t].id') == repr(run.id)
    assert enter('actors["/partition/o\t1"].partition') == "1"
    assert enter('len(actors.everywhere("/sched\tr"))') == "3"
    assert enter(f'actors["/run/{short_id(run.id)}"].rej\t"publish").id') == repr(run.id)
    assert run.wait(60).state == "failed"


def test_the_commands_of_a_scheduler_and_a_slot(client: Client) -> None:
    scheduler, slot = client.actor("pc/scheduler"), client.actor("pc/slot/0")
    until(lambda: slot.report().phase == "free")
    with pytest.raises(Conflict, match="/slot/0 on pc is free"):
        slot.cancel()
    assert (scheduler.cordon().name, client.get_node("pc").cordoned) == ("pc", True)
    first, second = (on_pc(client, name, f"echo {name}; sleep 60") for name in "ab")
    until(lambda: scheduler.report().idle_reason == "cordoned")
    assert scheduler.why(short_id(first))["state"] == "pending"
    scheduler.start_next(short_id(second))
    assert [each.id for each in scheduler.queue().items] == [second, first]
    assert not scheduler.uncordon().cordoned
    for job, name in (second, "b"), (first, "a"):
        until(lambda: slot.report().job == job and str(slot.logs()) == f"{name}\n")  # noqa: B023
        assert slot.cancel().id == job
        assert client.wait(job).state == "cancelled"
    assert scheduler.drain().drain.mode == "finish"
    scheduler.uncordon()


def test_a_run_and_a_partition_are_found_on_their_owners(client: Client) -> None:
    run = waiting_run(client)
    assert run.report().rank == 0
    assert sorted(client.actor(f"{n}{run.address}").report().rank for n in NAMES) == [0, 1, 2]
    run.cancel("enough")
    assert run.wait(60).state == "cancelled"
    assert run.why() == client.runs.why(run.id)

    client.streams.produce("orders", [{"partition": 1, "data": n} for n in range(3)])
    partition = client.actor("/partition/orders/1")
    assert (partition.report().role, partition.report().end) == ("owner", 3)
    assert [record.value for record in client.actor(partition.address).fetch(1).records] == [
        b"1",
        b"2",
    ]
    roles = [client.actor(f"{name}/partition/orders/1").report().role for name in NAMES]
    assert sorted(roles) == ["follower", "follower", "owner"]


@pytest.mark.parametrize(
    "address",
    ["", "pc", "pc/", "mac/scheduler", "pc/slot/1", "/slot/x", "/nosuch", "/run/", "/run/aaaaaa"]
    + [f"/partition/{rest}" for rest in ("", "orders", "orders/2", "order/0", "orders/0/0")],
)
def test_a_wrong_address_is_not_found(client: Client, address: str) -> None:
    with pytest.raises(NotFound):
        client.actor(address)


def test_only_the_connected_node_is_pinged(client: Client) -> None:
    assert client.actor("n1/scheduler").ping() == client.actor("/scheduler").ping() == 1
    with pytest.raises(InvalidInput, match="/scheduler on pc is on another node"):
        client.actor("pc/scheduler").ping()


def test_a_proxy_keeps_the_order_of_calls_and_the_scopes(cluster: Three, client: Client) -> None:
    run = waiting_run(client).proxy()
    assert type(run) is pykka.ActorProxy
    ended, approved = run.wait(), run.approve("publish")
    assert actors.wait([ended, approved], num_returns=2, timeout=60) == ([ended, approved], [])
    assert ended.map(lambda detail: detail.state).get() == "succeeded"
    scheduler = client.actor("pc/scheduler").proxy()
    calls = [each() for _ in range(3) for each in (scheduler.cordon, scheduler.uncordon)]
    assert [node.cordoned for node in actors.get(calls)] == [True, False] * 3

    token = client.tokens.create("reader", ["read"]).token
    with Client(cluster.nodes[2].url, token=token) as reader:
        gpus = reader.actor("pc/gpus").proxy()
        assert gpus.report().get().cards == ()
        with pytest.raises(Forbidden):
            gpus.pause().get()


def test_the_async_client_has_the_same_handles(cluster: Three, client: Client) -> None:
    async def use() -> None:
        async with AsyncClient(client.address, token=client.token) as awaited:
            gpus = await awaited.actor("pc/gpus")
            assert (await gpus.pause("1h")).paused
            assert not (await gpus.proxy().resume()).paused
            assert (await (await awaited.actor("n2/replica")).report()).peers_total == 2

    asyncio.run(use())


@pytest.mark.thorough
def test_commands_work_while_the_actors_node_is_frozen(
    cluster: Three, client: Client, enter: Any
) -> None:
    pc = client.get_node("pc").id
    while (run := waiting_run(client)).report().owner != pc:
        run.cancel()
    os.kill(cluster.nodes[3].pid, signal.SIGSTOP)
    try:
        scheduler = client.actor("pc/scheduler")
        with pytest.raises(NodeUnreachable):
            scheduler.report()
        assert enter('actors["pc/scheduler"]').count("/scheduler on pc") == 1
        assert scheduler.cordon().cordoned
        client.actor(run.address).approve("publish")
        assert run.wait(60).state == "succeeded"
    finally:
        os.kill(cluster.nodes[3].pid, signal.SIGCONT)
    scheduler.uncordon()


@pytest.mark.thorough
def test_the_error_for_a_node_that_is_off_has_a_subject(cluster: Three, client: Client) -> None:
    cluster.nodes[3].stop()
    until(lambda: client.get_node("pc").state != "up")
    with pytest.raises(NodeUnreachable, match=r"^what you asked for is on node pc"):
        list(client.list_actors(node="pc"))
