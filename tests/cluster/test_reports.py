"""On three real nodes, the actors talk over ZeroMQ, and each reports what only it knows."""

from __future__ import annotations

import asyncio
import json
import os
import re
import shutil
import signal
import time
from contextlib import contextmanager

import pytest

from actors import limits
from actors.core.store.txn import Txn
from actors.errors import Forbidden
from actors.model.codec import SCHEMA
from actors.model.ids import make_id, short_id
from actors.model.reports import Report, ReportAttempt
from actors.runtime import LoopHost, Ping
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.link.link import Link
from actors.runtime.link.mesh import Mesh
from actors.store.replica_messages import HandOver
from jobd.node.wiring.links import NODE_TYPES
from tests.bench.bench_chain import chain_of
from tests.cluster.cluster import Cluster
from tests.cluster.network import Direct
from tests.cluster.taps import Taps
from tests.integration.node_process import Refused, until
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine
from tests.support.parts import need
from tests.support.waiting import eventually

PATIENT = {"JOBD_CFG_CLUSTER__FAILURE_TIMEOUT_MS": "60000"}  # no frozen node is given up
SIX = ("scheduler", "slot/0", "run", "partition", "replica", "gpus")


@pytest.fixture(scope="module")
def taps(tmp_path_factory):
    return Taps(tmp_path_factory.mktemp("taps"))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, taps):
    """Each node has one slot, and n3 has a GPU. The actors of runs stop as soon as they idle."""
    need("compiler", shutil.which("cc") is not None, "cc")
    parent = tmp_path_factory.mktemp("reports")
    places = [parent / f"n{number}" for number in (1, 2, 3)]
    cluster = Cluster(places, "--slots=1", "--stop-jobs", environment=PATIENT, network=Direct())
    machine = Machine(parent)
    machine.set(RTX_4090 | {"temperature": 71})
    cluster.nodes[2].environment |= machine.environment
    for node in cluster.nodes:
        taps.put_into(node)
        node.patch("from jobd.node.wiring import pipelines; pipelines._IDLE_S = 0.2")
    try:
        cluster.start()
        until(lambda: all(n.call("GET", "/cluster")["level"] == SCHEMA for n in cluster.nodes))
        yield cluster
    finally:
        cluster.end()


@pytest.fixture
def n1(cluster):
    return cluster.nodes[0]


def actor(node, path, holds=lambda report: True):
    """Return an actor once its report holds. On a busy machine, it may seem stuck at first."""

    def look():
        try:
            found = node.call("GET", f"/actors/{path}")
        except Refused as refused:
            assert refused.status == 503 or path.startswith("slot/"), refused
            return None
        return found if found["report"] and holds(found["report"]) else None

    return until(look)


def slot_reason(node, job_id, phase):
    """Wait until `job why` names a phase, and return its message."""

    def look():
        reasons = node.call("GET", f"/jobs/{job_id}/explain")["reasons"]
        return [each["message"] for each in reasons if each.get("phase") == phase]

    return until(look)[0]


def refusal(node, path, token=None):
    with pytest.raises(Refused) as refused:
        node.call("GET", path, headers={"Authorization": f"Bearer {token or node.token}"})
    return refused.value.status, refused.value.body["detail"]


@contextmanager
def frozen(*pids):
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


@contextmanager
def existing(file):
    file.touch()
    try:
        yield
    finally:
        file.unlink()


@contextmanager
def running_job(node, shell="sleep 600", **spec):
    job_id = node.submit(shell=shell, **spec)
    try:
        yield job_id
    finally:
        node.call("POST", f"/jobs/{job_id}/cancel", {})
        node.ended(job_id)


def waiting_run(node, name, **gate):
    node.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": {"publish": {"gate": gate}}})
    return node.call("POST", f"/pipelines/{name}/trigger", {})["run_id"]


def produce(node, topic, *texts):
    node.call("POST", f"/streams/{topic}/records", {"records": [{"text": each} for each in texts]})


def quickest_s(request):
    """Return the shortest of three tries, and the last result. Other tests compete for the CPU."""
    times_s = []
    while len(times_s) < 3 and min(times_s, default=1) >= 1:
        began_s = time.monotonic()
        result = request()
        times_s.append(time.monotonic() - began_s)
    return min(times_s), result


def test_five_kinds_of_actors_send_and_receive_for_ordinary_work(n1, taps):
    before = taps.messages()
    pipeline = chain_of("relay", 9, {"type": "command", "shell": "true"})
    for index, step in enumerate(pipeline["jobs"].values()):
        step["placement"] = {"node": f"n{index % 3 + 1}"}
    n1.call("PUT", "/pipelines/relay", pipeline)
    run_id = n1.call("POST", "/pipelines/relay/trigger", {})["run_id"]
    n1.call("PUT", "/streams/clicks", {"partitions": 1})
    produce(n1, "clicks", "one")
    until(lambda: n1.call("GET", f"/runs/{run_id}?wait=5s")["state"] == "succeeded")
    counts = taps.messages() - before
    assert not [name for *_, name in counts if "Report" in name]
    for kind, sent, received in (
        ("slot", "HandOver", "Committed"),
        ("run", "Committed", "HandOver"),
        ("scheduler", "HandOver", "HandOver"),
        ("partition", "AppendBatches", "CopyState"),
        ("replica", "Packet", "Packet"),
    ):
        assert counts["sent", kind, sent] and counts["received", kind, received], (kind, counts)


@pytest.mark.thorough
def test_the_gpu_actor_reports_to_another_node(n1, taps):
    before = taps.messages()
    with running_job(n1, name="train", resources={"gpu": 1}) as job_id:
        gpus = actor(n1, "gpus?node=n3", lambda r: r["cards"] and r["cards"][0]["holders"])
    (card,) = gpus["report"]["cards"]
    assert (card["state"], card["temperature_c"], card["holders"][0]["job"]) == ("ok", 71, job_id)
    assert gpus["summary"].startswith("1 GPU, 1 in use; measured ")
    assert gpus["details"]["GPU 0"][1].startswith(f"train ({short_id(job_id)}) holds ")
    assert (taps.messages() - before)["sent", "gpus", "GpusReport"]

    before = taps.messages()
    until(lambda: [gpu["temperature_c"] for gpu in n1.call("GET", "/gpus")["items"]] == [71])
    counts = taps.messages() - before
    assert counts["sent", "gpus", "GpusReport"] and not counts["received", "api", "ApiRequest"]


def test_a_scheduler_says_who_has_its_slots_and_why_it_claims_nothing(n1):
    def scheduler(reason):
        return actor(n1, "scheduler?node=n2", lambda report: report["idle_reason"] == reason)

    scheduler("no_work")
    with running_job(n1, placement={"node": "n3"}), running_job(n1, placement={"node": "n3"}):
        scheduler("no_fit")
    with (
        running_job(n1, name="first", placement={"node": "n2"}) as first,
        running_job(n1, placement={"node": "n2"}),
    ):
        full = actor(n1, "scheduler?node=n2", lambda report: report["idle_reason"] == "no_slot")
        assert (
            full["summary"] == "1 slot in use, 1 queued; claiming nothing, because no slot is free"
        )
        assert full["details"] == {"Slots": [f"/slot/0: first ({short_id(first)})"]}
        n1.call("POST", "/nodes/n2/cordon", {})
        scheduler("cordoned")
        n1.call("POST", "/nodes/n2/uncordon", {})


def test_why_names_the_phases_that_only_the_slot_knows(cluster, n1, taps, tmp_path):
    n2, gate = cluster.nodes[1], tmp_path / "gate"
    on_n2 = {"placement": {"node": "n2"}}
    n1.ended(n1.submit(shell="true", **on_n2))
    shell = f"until [ -e {gate} ]; do sleep 0.05; done; echo 1 >model"
    with existing(taps.slow_artifacts):
        with frozen(n2.supervisor_pid()):
            job_id = n1.submit(name="train", shell=shell, artifacts=["model"], **on_n2)
            train = rf"train \({short_id(job_id)}\) for [\d.]+s"
            starting = slot_reason(n1, job_id, "starting")
            assert re.fullmatch(f"node n2 has been waiting for the job .* start {train}", starting)
        actor(n1, "slot/0?node=n2", lambda report: report["phase"] == "running")
        until(lambda: n1.call("GET", f"/jobs/{job_id}/explain")["reasons"] == [])
        gate.touch()
        slot = actor(
            n1, "slot/0?node=n2", lambda r: r["phase"] == "collecting" and r["phase_s"] > 1
        )
        assert re.fullmatch(f"collecting the artifacts of {train}", slot["summary"])
        jobctl = Jobctl(n1.data)
        until(lambda: "has been collecting the artifacts of" in jobctl("job", "why", job_id).both)
        until(lambda: slot["summary"][:30] in jobctl("actor", "get", "/slot/0", "--node=n2").text)
    assert n1.ended(job_id)["state"] == "succeeded"
    actor(n1, "slot/0?node=n2", lambda report: (report["phase"], report["job"]) == ("free", None))


@pytest.mark.thorough
def test_without_a_majority_the_slot_and_the_replica_say_what_they_wait_for(cluster, n1, tmp_path):
    gate = tmp_path / "gate"
    job_id = n1.submit(shell=f"until [ -e {gate} ]; do sleep 0.05; done", placement={"node": "n1"})
    actor(n1, "slot/0", lambda report: report["phase"] == "running")
    with frozen(*(node.pid for node in cluster.nodes[1:])):
        gate.touch()
        assert "has been recording the result of test" in slot_reason(n1, job_id, "recording")
        replica = actor(n1, "replica", lambda r: r["pending"] and r["pending"][0]["age_s"] > 0.2)
    report = replica["report"]
    assert report["waiting"] and len(report["peers"]) == 2
    assert {node for each in report["pending"] for node in each["acknowledged_by"]} <= {
        replica["node"]
    }
    assert n1.ended(job_id)["state"] == "succeeded"
    actor(n1, "replica?node=n2", lambda r: r["executed"] > report["executed"] and not r["pending"])


@pytest.mark.thorough
def test_a_run_whose_actor_has_stopped_still_reports(cluster, n1):
    run_id = waiting_run(n1, "approval", timeout="1h")
    owner = actor(n1, f"run/{short_id(run_id)}", lambda report: report["steps"])
    assert (owner["address"], owner["report"]["rank"]) == (f"/run/{run_id}", 0)
    assert owner["summary"] == "the step publish is waiting"
    ranks = set()
    for name in ("n1", "n2", "n3"):
        until(lambda name=name: not n1.call("GET", f"/actors?prefix=/run/&node={name}")["items"])
        report = actor(n1, f"run/{run_id}?node={name}")["report"]
        assert report["owner"] == owner["node"] and report["steps"] == owner["report"]["steps"]
        ranks.add(report["rank"])
    assert ranks == {0, 1, 2}
    n1.call("POST", f"/runs/{run_id}/cancel", {})
    n1.call("GET", f"/runs/{run_id}?wait=60s")
    assert refusal(n1, f"/actors/run/{run_id}?node=n2")[0] == 404


def test_a_request_starts_no_actor_for_an_unknown_id(n1):
    unknown = make_id(1, 1)
    for path in (f"run/{unknown}", f"partition/{unknown}-000", "partition/none/0", "slot/99"):
        for name in ("n1", "n2"):
            assert refusal(n1, f"/actors/{path}?node={name}")[0] == 404
            assert not n1.call("GET", f"/actors?prefix=/{path}&node={name}")["items"]


@pytest.mark.thorough
def test_the_owner_of_a_partition_knows_how_far_a_follower_lags(cluster, n1):
    n1.call("PUT", "/streams/orders", {"partitions": 1})
    produce(n1, "orders", "one")
    first = actor(n1, "partition/orders/0", lambda r: [f["end"] for f in r["followers"]] == [1, 1])
    assert first["summary"] == "owns orders/0 up to offset 1; 2 of 2 followers in sync"
    (owner,) = (node for node in cluster.nodes if node.name == first["node_name"])
    slow = next(node for node in cluster.nodes if node is not owner)
    follower = actor(owner, f"partition/orders/0?node={slow.name}")
    assert (follower["report"]["role"], follower["report"]["end"]) == ("follower", 1)
    with frozen(slow.pid):
        produce(owner, "orders", "two", "three")
        late = actor(
            owner, "partition/orders/0", lambda r: max(f["silent_s"] for f in r["followers"]) > 1
        )
        (partition,) = owner.call("GET", "/streams/orders")["partitions"]
        shown = on_terminal(owner, "stream get orders", 160).text
    lagging = f"{slow.name}: end 1, 2 behind, silent for "
    assert sum(line.startswith(lagging) for line in late["details"]["Followers"]) == 1
    assert sorted(partition["replica_ends"].values()) == [1, 3, 3]
    assert f"{slow.name}=1" in shown and f"{owner.name}=3" in shown


@pytest.mark.thorough
@pytest.mark.limits("REPORT_WAIT_S")
def test_a_stuck_actor_is_named_within_a_second(cluster, n1, taps):
    with existing(taps.stuck_gpus):
        for node in (n1, cluster.nodes[2]):
            took_s, gpus = quickest_s(lambda node=node: node.call("GET", "/actors/gpus?node=n3"))
            assert limits.REPORT_WAIT_S - 0.01 < took_s < 1
            assert (gpus["stuck"], gpus["report"]) == (True, None)
            assert "stuck" in gpus["summary"] and gpus["mailbox"] > 0
    assert not actor(n1, "gpus?node=n3")["stuck"]
    other = n1.call("GET", "/actors/log?node=n3")
    assert (other["report"], other["stuck"], other["address"]) == (None, False, "/log")


@pytest.mark.thorough
def test_the_actors_of_a_frozen_node_are_named_within_a_second(cluster, n1):
    with running_job(n1, placement={"node": "n2"}) as job_id:
        actor(n1, "slot/0?node=n2", lambda report: report["phase"] == "running")
        with frozen(cluster.nodes[1].pid):
            took_s, (status, text) = quickest_s(lambda: refusal(n1, "/actors/slot/0?node=n2"))
            assert took_s < 1 and status == 503 and text.startswith("/slot/0 on n2 is stuck")
            took_s, text = quickest_s(lambda: slot_reason(n1, job_id, "stuck"))
            assert took_s < 1 and "slot on node n2 is stuck" in text


@pytest.mark.limits("REPORT_ITEMS")
def test_a_list_is_cut_off_and_counted(n1):
    steps = {f"gate{n}": {"gate": {}} for n in range(limits.REPORT_ITEMS + 2)}
    n1.call("PUT", "/pipelines/wide", {"name": "wide", "jobs": steps})
    run_id = n1.call("POST", "/pipelines/wide/trigger", {})["run_id"]
    run = actor(n1, f"run/{run_id}", lambda report: report["steps_total"] == len(steps))
    assert len(run["report"]["steps"]) == limits.REPORT_ITEMS
    assert run["details"]["Open steps"][limits.REPORT_ITEMS :] == ["and 2 more"]
    n1.call("POST", f"/runs/{run_id}/cancel", {})


def test_reports_need_the_scope_read_and_hold_no_data(n1):
    hidden = "h1dden-value"
    n1.call("PUT", "/secrets/key", hidden.encode(), {"Content-Type": "application/octet-stream"})
    run_id = waiting_run(n1, "private", description=hidden)
    n1.call("PUT", "/streams/private", {"partitions": 1})
    produce(n1, "private", hidden)
    longer = {"run": f"run/{run_id}", "partition": "partition/private/0"}
    paths = [f"{longer.get(each, each)}?node=n3" for each in SIX]
    spec = {"input": hidden, "environment": {"A": hidden, "B": {"secret": "key"}}}
    with running_job(n1, f"echo {hidden}; sleep 600", resources={"gpu": 1}, **spec):
        actor(n1, "slot/0?node=n3", lambda report: report["phase"] == "running")
        assert hidden not in json.dumps([actor(n1, path) for path in paths])

    def token(name, **rights):
        return n1.call("POST", "/tokens", {"name": name, **rights})["token"]

    for refused in (token("narrow", only=["pipeline/private"]), token("writer", scopes=["write"])):
        assert {refusal(n1, f"/actors/{path}", refused)[0] for path in paths} == {403}
    reader = {"Authorization": f"Bearer {token('reader', scopes=['read'])}"}
    until(lambda: n1.call("GET", "/actors/replica", headers=reader)["report"])


@pytest.mark.parametrize("sender", ["an admin's client", "a guest"])
def test_only_members_can_hand_over_or_ask_for_a_report(n1, sender):
    node_id, address = n1.call("GET", "/status")["node"], n1.at["cluster"]
    finish = HandOver(Txn((), (("kv/planted/key", None),)))

    async def send():
        host = LoopHost()
        own = {"node": "stranger", "incarnation": 1, "vocabulary": Vocabulary(NODE_TYPES)}
        if sender == "a guest":
            link = Link(host, "tcp://127.0.0.1:*", admit=lambda hello: None, **own)
            link.join(mesh := Mesh(link.outbound, link.losses, cluster="", proof=lambda: b""))
            mesh.connect("", address)
            await eventually(mesh.guests)
        else:
            link = Link(host, f"tcp://{address}", token=n1.token, **own)
            await link.ready
            assert await host.ask(f"jobd://{node_id}/scheduler", Ping())
        try:
            for to in ("/scheduler", "/replica", f"/run/{make_id(2, 2)}"):
                for message in (finish, Report(), ReportAttempt("attempt/j/0/1")):
                    with pytest.raises(Forbidden, match=r"not open to clients|not for guests"):
                        await host.ask(f"jobd://{node_id}{to}", message)
        finally:
            link.close()
            await host.shutdown()

    asyncio.run(send())
    assert not n1.call("GET", f"/actors?prefix=/run/{make_id(2, 2)}")["items"]
