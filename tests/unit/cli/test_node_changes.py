"""jobctl node upgrade, config and restart, through the routes and the file sets of a node."""

from __future__ import annotations

import hashlib
import io
import json
import re
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from actors.core.cluster.node_state import describe
from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.errors import ActorUnavailable, NodeUnreachable, NotFound
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.level import Level
from actors.model.node import NodeRecord
from actors.model.session import Session
from jobd.api.base.message import ApiReply
from jobd.cli.cluster import node_changes
from jobd.node.upgrade.overlay import REMOTE_KEYS
from jobd.release.installed import Release
from tests.docs.pages import table
from tests.integration.node_process import until
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.http.members import heartbeat, populate
from tests.unit.memory.machine import MemoryMachine, release


@pytest.fixture
def machine(served: Facade, monkeypatch: pytest.MonkeyPatch) -> MemoryMachine:
    monkeypatch.setattr(node_changes, "_LOOK_S", 0.01)
    monkeypatch.setattr("jobd.api.gateway.node_changes._LOOK_S", 0.01)
    node = served.node
    served.do(node.commit, describe(node.state, "n1", NodeRecord("n1", level=SCHEMA), now_ms=1))
    served.do(node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    return node.machine


def ended(served: Facade) -> list[dict[str, str]]:
    events = served.api("GET", "/events?types=jobd:node:changed").json["items"]
    return [event["data"] for event in events]


def references(served: Facade) -> int:
    return served.do(served.node.state.count, "fileref")


@pytest.mark.slow
def test_a_release_is_referenced_until_its_upgrade_ends(
    served: Facade, jobctl: InProcess, machine: MemoryMachine, tmp_path: Path, monkeypatch
) -> None:
    def interrupt(self: object, step: str) -> None:
        if step == "trial":
            raise KeyboardInterrupt

    machine.ends_as, archive = "trial", release(tmp_path)
    monkeypatch.setattr(node_changes._Node, "_say", interrupt)
    ran = jobctl("node", "upgrade", "n1", str(archive), "--extra", "s3", code=130)
    assert "`jobctl node config n1` shows the outcome" in ran.err
    assert machine.archive.read_bytes() == archive.read_bytes()
    assert machine.begun[0].digest == hashlib.sha256(archive.read_bytes()).hexdigest()
    assert (references(served), ended(served)) == (1, [])

    served.do(machine.end, "rolled_back", "it exited with code 3:\nno disk")
    (event,) = until(lambda: ended(served))
    assert (event["kind"], event["state"], references(served)) == ("upgrade", "rolled_back", 0)
    last = served.api("GET", "/nodes/n1").json["last_change"]
    assert (last["id"], last["state"]) == (machine.begun[0].id, "rolled_back")
    shown = jobctl("node", "config", "n1").out
    assert re.search(rb"was rolled back: it exited with code 3:\n +\| no disk\n", shown)


@pytest.mark.slow
def test_an_upgrade_needs_another_release(
    jobctl: InProcess, machine: MemoryMachine, tmp_path: Path
) -> None:
    assert "has no release to send" in jobctl("node", "upgrade", "n1").err
    assert "is not a release of JobD" in jobctl("node", "upgrade", "n1", __file__).err
    archive = release(tmp_path)
    digest = hashlib.sha256(archive.read_bytes()).hexdigest()
    machine.now = replace(machine.now, digest=digest, extras=("s3",))
    ran = jobctl("node", "upgrade", "n1", str(archive), "--extra", "s3")
    assert (ran.code, machine.begun) == (0, [])
    assert "nothing was changed" in ran.err


@pytest.mark.parametrize(("own", "is_older"), [("9.9rc1", True), ("9.10", False), ("x", False)])
def test_only_a_named_file_downgrades_a_node(
    served: Facade, jobctl: InProcess, tmp_path: Path, own: str, is_older: bool
) -> None:
    served.do(populate, served.node)  # n2 runs 9.9
    changes, archive = served.node.gateway.changes, release(tmp_path)
    changes._own = changes._own._replace(release=Release(archive, 1, "a" * 64, own, SCHEMA, ()))
    answer = served.api("POST", "/nodes/n2/upgrade", {})
    assert (answer.status, bool(served.node.asked)) == ((409, False) if is_older else (200, True))
    if is_older:
        assert "To downgrade it, name an archive" in jobctl("node", "upgrade", "n2").err
        named = {"release": {"set": "a" * 64, "digest": "b" * 64}}
        assert served.api("POST", "/nodes/n2/upgrade", named).status == 200


def test_an_upgrade_waits_for_a_node_that_lags(
    served: Facade, jobctl: InProcess, machine: MemoryMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    def catch_up(self: object, step: str) -> None:
        steps.append(step)
        served.do(served.node.peers.hear, heartbeat("n2", 97), served.node.clock.monotonic_ms)

    steps: list[str] = []
    served.do(populate, served.node)
    served.do(served.node.peers.hear, heartbeat("n2", 80), served.node.clock.monotonic_ms)
    monkeypatch.setattr(node_changes._Node, "_say", catch_up)
    jobctl("node", "upgrade", "n2")
    assert steps == ["waiting for the node to catch up"]


@pytest.mark.limits(RELEASE_BYTES=10)
def test_a_node_fetches_no_huge_file(
    served: Facade, jobctl: InProcess, machine: MemoryMachine, tmp_path: Path
) -> None:
    ran = jobctl("node", "upgrade", "n1", str(release(tmp_path)), "-o", "json")
    assert (ran.code, json.loads(ran.out)["last_change"]["state"]) == (1, "failed")
    assert "RELEASE_BYTES" in ran.err
    assert not machine.archive.exists()
    until(lambda: references(served) == 0)


def test_a_rollback_is_reported_once_the_node_is_ready(
    served: Facade, jobctl: InProcess, machine: MemoryMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    def get_ready(self: object, step: str) -> None:
        if step == "rolled back; waiting for its session":
            served.node.ready = (True, "")

    machine.ends_as, served.node.ready = "rolled_back", (False, "its session")
    machine.now = replace(machine.now, extras=("s3",))
    monkeypatch.setattr(node_changes._Node, "_say", get_ready)
    ran = jobctl("node", "restart", "n1")
    assert (ran.code, served.node.ready[0]) == (1, True)
    assert "The node has kept its settings, and runs JobD 0.3.0 with s3. `jobctl" in ran.err


@pytest.mark.limits(NODE_CHANGE_AWAY_S=0)
def test_a_rollback_is_also_reported_if_the_node_never_gets_ready(
    served: Facade, jobctl: InProcess, machine: MemoryMachine
) -> None:
    machine.ends_as, served.node.ready = "rolled_back", (False, "a majority")
    ran = jobctl("node", "restart", "n1", code=1)
    assert "was rolled back" in ran.err
    assert "It is still waiting for a majority." in ran.err


def test_no_release_is_uploaded_for_a_node_that_refuses_it(
    served: Facade, jobctl: InProcess, machine: MemoryMachine, tmp_path: Path
) -> None:
    machine.now = replace(machine.now, refusal="its owner forbids it")
    ran = jobctl("node", "upgrade", "n1", str(release(tmp_path)))
    assert (ran.code, served.node.files.uploaded_bytes) == (77, 0)
    assert "its owner forbids it" in ran.err


def test_removing_a_node_releases_its_unfinished_upgrade(served: Facade) -> None:
    served.do(populate, served.node)
    served.do(served.node.commit, Txn((), ((keys.session("w2"), encode(Session("lost", 1, 1))),)))
    for node in ("w1", "w2"):
        reference = keys.file_reference("a" * 64, keys.node(node))
        served.do(served.node.commit, Txn((), ((reference, encode(True)),)))
    assert served.api("DELETE", "/cluster/members/w2").status < 300
    assert references(served) == 1


def test_the_manual_lists_the_remote_keys() -> None:
    page = (Path(__file__).parents[3] / "docs/reference/configuration.md").read_text()
    rows = [(section.strip("`"), cell) for section, cell in table(page, "section")]
    listed = {f"{section}.{key}" for section, cell in rows for key in re.findall(r"\w+", cell)}
    assert listed == set(REMOTE_KEYS)


def test_settings_reach_the_machine_as_text_and_stay_out_of_the_audit_trail(
    served: Facade, jobctl: InProcess, machine: MemoryMachine
) -> None:
    given = {"a.list": "[x, 'y z']", "a.map": "{k: 010}", "a.word": "off", "a.text": "'[x'"}
    options = [f"--set={key}={value}" for key, value in given.items()]
    jobctl("node", "config", "n1", *options, "--unset", "a.old", code=0)
    (change,) = machine.begun
    assert change.set == {"a.list": "x,y z", "a.map": "k=010", "a.word": "off", "a.text": "[x"}
    assert change.unset == ("a.old",)
    (record,) = served.api("GET", "/audit?operation=configure_node").json["items"]
    assert (record["subject"], record["args"]) == ("/nodes/n1/config", "")
    for bad in ("a", "a=[", "a=[&x b, *x]", "a=['b,c']", "a=[[b]]"):
        jobctl("node", "config", "n1", "--set", bad, code=64)


def test_a_repeated_request_begins_one_change_and_each_end_is_announced(
    served: Facade, machine: MemoryMachine
) -> None:
    def restart(key: str) -> int:
        return served.api("POST", "/nodes/n1/restart", headers={"Idempotency-Key": key}).status

    assert [restart("a"), restart("a"), restart("b")] == [202, 200, 202]
    until(lambda: len(ended(served)) == 2)
    assert [event["change"] for event in ended(served)] == [each.id for each in machine.begun]


class Failing:
    """The way to a node that fails every request."""

    def __init__(self, error: Exception) -> None:
        self._error = error

    def carry(self, address: str, letter) -> None:
        letter.reply.fail(self._error)


@pytest.mark.parametrize(
    ("error", "said"),
    [
        (NotFound("there is no operation 'restart_node'"), "Upgrade that node on its machine"),
        (ActorUnavailable("no link", maybe_executed=False), "Check that its machine is awake"),
    ],
)
def test_an_older_or_absent_node_is_explained(
    served: Facade, jobctl: InProcess, error: Exception, said: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("jobd.cli.cluster.node_changes._RECONNECT_S", 0)
    served.do(populate, served.node)
    served.node.host.routes["n2"] = Failing(error)
    ran = jobctl("node", "restart", "n2")
    assert ran.code != 0
    assert said in ran.err


@pytest.mark.limits(NODE_CHANGE_AWAY_S=0)
def test_the_wait_for_a_node_that_stays_away_ends(served: Facade, jobctl: InProcess) -> None:
    class Leaving(Failing):
        def carry(self, address: str, letter) -> None:
            if letter.message.operation != "restart_node":
                return super().carry(address, letter)
            return letter.reply.set(ApiReply(202, {}, b'{"change": {"id": "c"}}'))

    served.do(populate, served.node)
    served.node.host.routes["n2"] = Leaving(ActorUnavailable("no link", maybe_executed=False))
    ran = jobctl("node", "restart", "n2", code=75)
    assert "NODE_CHANGE_AWAY_S" in ran.err
    assert "`jobctl node config n2`" in ran.err


def test_a_change_outlasts_a_short_absence_and_happens_once(
    served: Facade, jobctl: InProcess, machine: MemoryMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    changes, requests = served.node.gateway.changes, []
    begin = changes.begin

    async def lose_the_request_and_then_the_response(*arguments):
        requests.append(arguments)
        if len(requests) > 1:
            await begin(*arguments)
        raise NodeUnreachable("node n1 can't be reached")

    monkeypatch.setattr(changes, "begin", lose_the_request_and_then_the_response)
    ran = jobctl("node", "restart", "n1")
    assert (ran.code, len(machine.begun)) == (0, 1), ran.err

    requests.clear()
    monkeypatch.setattr(node_changes, "_RECONNECT_S", 0)
    ran = jobctl("node", "restart", "n1")
    assert (ran.code, len(machine.begun)) == (70, 1)
    assert "can't be reached" in ran.err


def test_an_upgrade_from_a_file_outlasts_a_short_absence(
    jobctl: InProcess, machine: MemoryMachine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    status = machine.status

    def fail_once():
        monkeypatch.setattr(machine, "status", status)
        raise NodeUnreachable("node n1 can't be reached")

    monkeypatch.setattr(machine, "status", fail_once)
    ran = jobctl("node", "upgrade", "n1", str(release(tmp_path)))
    assert (ran.code, len(machine.begun)) == (0, 1), ran.err


def test_a_shorter_age_for_folders_names_the_overdue_ones_and_asks(
    served: Facade, jobctl: InProcess, machine: MemoryMachine, monkeypatch
) -> None:
    def set_age(age: str) -> Any:
        return jobctl("node", "config", "n1", "--set", f"storage.failed_folders.keep={age}")

    node = served.node
    job_id = jobctl("run", "--detach", "--name", "train", "--", "true").text.strip()
    left = LeftFiles("folder", 1, "n1", ("model",), 1, 9, node.clock.now_ms(), stays_longer=True)
    ending = Ending("succeeded", "exit", left=Leftovers((left,)))
    served.do(node.end, served.do(node.start, job_id), ending)
    monkeypatch.setattr("jobd.cli.cluster.retention.is_attended", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("n\n"))
    assert f"{job_id}  the folder of train" in set_age("1h").err and not machine.begun
    assert job_id not in set_age("2d").err and machine.begun
