"""A disk that is full, and one that fails: what the node says, does, and still has afterwards."""

from __future__ import annotations

import shutil
import subprocess
import threading
import time
from contextlib import closing
from pathlib import Path
from tempfile import mkdtemp

import duckdb
import pytest

from actors.backends.history.file import HistoryFile
from tests.integration.faults.full_disk import fill, fill_to
from tests.integration.faults.stream import Stream
from tests.integration.hooks.receiver import receiving
from tests.integration.job_files.conftest import kept_files
from tests.integration.job_files.folder_scenarios import WAITS, hold
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.support.jobctl import Jobctl, Laptop


def test_the_oldest_logs_go_before_the_disk_is_full(small_disk: Path) -> None:
    script = "head -c 1500000 /dev/zero | tr '\\0' '\\n'"
    with running(small_disk / "data", "--slots", "2") as node:
        jobs = [node.submit(shell=script) for _ in range(8)]
        for job_id in jobs:
            node.ended(job_id)
        fill_to(small_disk, 80)
        time.sleep(3)
        assert all(node.call("GET", f"/jobs/{job_id}/logs?limit=1")["items"] for job_id in jobs)
        fill_to(small_disk, 90)
        until(lambda: not node.call("GET", f"/jobs/{jobs[1]}/logs?limit=1")["items"])
        time.sleep(3)  # another look finds enough room
        assert node.call("GET", f"/jobs/{jobs[-1]}/logs?limit=1")["items"], "the newest stay"
        assert node.job(jobs[0])["state"] == "succeeded", "only its log went"
        node.ended(node.submit(cmd="true"))


def test_a_nearly_full_disk_takes_nothing_new_and_lets_what_runs_end(small_disk: Path) -> None:
    with running(small_disk / "data", "--slots", "1") as node:
        runs = node.submit(shell="until test -e go; do sleep 0.1; done", cwd=str(small_disk))
        waits = node.submit(cmd="true")
        until(lambda: node.job(runs)["state"] == "running")
        filler = fill_to(small_disk, 96)
        until(lambda: node.call("GET", "/status")["read_only"])
        with pytest.raises(Refused) as caught:
            node.submit(cmd="true")
        assert (caught.value.status, caught.value.body["title"]) == (503, "Read-only")
        assert "storage.min_free" in caught.value.body["detail"]
        (small_disk / "go").touch()
        assert node.ended(runs)["state"] == "succeeded"
        time.sleep(1.5)
        assert node.job(waits)["state"] == "pending", "no attempt starts that may write"
        node.call("POST", f"/jobs/{waits}/cancel", {})
        assert node.ended(waits)["state"] == "cancelled", "what frees room is taken"
        filler.unlink()
        until(lambda: not node.call("GET", "/status")["read_only"])
        assert node.ended(node.submit(cmd="true"))["state"] == "succeeded"


def test_a_full_disk_is_told_nothing_is_lost_and_the_node_resumes(small_disk: Path) -> None:
    with running(small_disk / "data", "--slots", "2") as node:
        held = {"cmd": "true", "trigger": {"delay": "1h"}, "input": "x" * 40_000}
        stream = Stream(node, held)
        filler = fill(small_disk)
        stream.start()
        until(lambda: stream.refusals, 40)
        refusal = stream.refusals[0]
        assert (refusal["status"], refusal["type"]) == (503, "urn:jobd:problem:read_only")
        assert "space" in refusal["detail"], refusal
        until(lambda: node.call("GET", "/status")["read_only"])
        (accepted,) = {len(made) for made in stream.accepted.values()}
        assert accepted == 1
        some_job = next(iter(next(iter(stream.accepted.values()))))
        assert node.job(some_job)["state"] == "scheduled"  # what is there can be read
        filler.unlink()
        before = len(stream.accepted)
        until(lambda: len(stream.accepted) > before)
        stream.stop()
        assert not node.call("GET", "/status")["read_only"]
        assert node.ended(node.submit(cmd="true"))["state"] == "succeeded"
        node.kill()
        node.start()
        for (job_id,) in stream.accepted.values():
            assert node.job(job_id)["state"] == "scheduled"


def test_a_node_starts_again_on_a_disk_that_has_no_byte_free(small_disk: Path) -> None:
    with running(small_disk / "data") as node:
        node.ended(node.submit(cmd="true"))
        fill(small_disk).rename(small_disk / "first")
        until(lambda: node.call("GET", "/status")["read_only"])
        node.kill()
        fill(small_disk)
        node.start()
        assert node.call("GET", f"/nodes/{node.call('GET', '/status')['node']}/disk")["items"]


def test_a_node_starts_again_without_free_inodes_and_says_so(small_disk: Path) -> None:
    subprocess.run(["mount", "-o", "remount,nr_inodes=2000", small_disk], check=True)
    with running(small_disk / "data") as node:
        node.ended(node.submit(cmd="true"))
        node.kill()
        with pytest.raises(OSError, match="No space left"):
            for number in range(2000):
                (small_disk / f"empty-{number}").touch()
        node.start()
        until(lambda: "too few free inodes" in str(node.call("GET", "/nodes")))
        for file in small_disk.glob("empty-*"):
            file.unlink()
        until(lambda: not node.call("GET", "/status")["read_only"])
        assert node.ended(node.submit(cmd="true"))["state"] == "succeeded"


def test_a_history_without_room_waits_quietly_and_leaves_no_debris(
    small_disk: Path, tmp_path: Path
) -> None:
    (small_disk / "data.log").symlink_to(tmp_path / "log")
    without_reserve = {"JOBD_CFG_STORAGE__MIN_FREE": "0B"}
    with running(small_disk / "data", environment=without_reserve) as node:
        filler, query = fill(small_disk), {"sql": "select 1"}
        for _ in range(2):
            with pytest.raises(Refused, match="the disk is full"):
                node.call("POST", "/query", query)
        filler.unlink()
        node.call("POST", "/query", query)
        assert node.log().count("history process exited") == 1 and "Traceback" not in node.log()
        assert not list(node.data.glob("history/*aside*"))


def test_a_query_says_while_the_history_cannot_be_written(small_disk: Path, tmp_path: Path) -> None:
    (small_disk / "data.log").symlink_to(tmp_path / "log")
    without_reserve = {"JOBD_CFG_STORAGE__MIN_FREE": "0B"}
    with running(small_disk / "data", environment=without_reserve) as node:
        jobctl, query = Jobctl(node.data, tmp_path), ("sql", "select count(*) from jobs")
        assert not jobctl(*query, code=0).err
        node.ended(node.submit(cmd="true"))
        filler = fill(small_disk)
        until(lambda: "may be missing" in jobctl(*query).err)
        filler.unlink()
        until(lambda: not jobctl(*query).err)
        assert jobctl(*query, code=0).text.split()[-1] == "1"


def test_a_history_asks_to_be_reopened_after_a_checkpoint_without_room(small_disk: Path) -> None:
    broken = threading.Event()
    with closing(HistoryFile(small_disk / "history", broken.set)) as file:
        file.connection.execute("create table t as select random() from range(100000)")
        filler = fill(small_disk)
        with pytest.raises(duckdb.FatalException):
            file.connection.execute("checkpoint")
        filler.unlink()
        with pytest.raises(duckdb.FatalException), file.transaction() as connection:
            connection.execute("delete from t")
    assert broken.is_set()
    with closing(HistoryFile(small_disk / "history")) as file:
        assert file.connection.execute("select count(*) from t").fetchone() == (100000,)


@pytest.mark.parametrize("directory", ["log", "events"])
def test_a_failed_sync_ends_the_node_with_its_reason_and_nothing_is_lost(
    tmp_path: Path, directory: str
) -> None:
    trigger = tmp_path / "fail"
    node = NodeProcess(tmp_path / "data")
    node.program = ("-m", "tests.integration.faults.failing_disk", str(trigger))
    try:
        node.start()
        accepted = [node.submit(cmd="true") for _ in range(5)]
        (tmp_path / "fail.new").write_text(directory)
        (tmp_path / "fail.new").rename(trigger)
        with pytest.raises((Refused, OSError)):
            while True:
                accepted.append(node.submit(cmd="true"))
                time.sleep(0.05)
        assert node.exit_code() == 74
        assert "fdatasync" in node.log() and "Check the disk" in node.log()
        node.start()
        for job_id in accepted:
            job = node.ended(job_id)
            assert (job["state"], job["attempt"]) == ("succeeded", 1)
    finally:
        node.end()


@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_node_ends_with_its_cause_when_its_directory_is_moved(
    tmp_path: Path, is_replaced: bool
) -> None:
    with running(tmp_path / "data") as node:
        node.data.rename(tmp_path / "moved")
        if is_replaced:  # as by a job supervisor that is still starting
            node.data.mkdir(exist_ok=True)
        assert node.exit_code() == 73  # sysexits.h: can't create
        said = node.log()
        assert f"the data directory {node.data} no longer exists" in said
        assert "Traceback" not in said
        node.data = tmp_path / "moved"  # where its job supervisor is found


def test_a_game_takes_no_checkpoint_and_an_alert_names_it(small_disk: Path, tmp_path: Path) -> None:
    allowed = {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1/32"}
    with receiving() as phone, running(small_disk / "data", environment=allowed) as node:
        Laptop(node, tmp_path)("alert", "add", "phone", phone.url.replace("http", "json"))
        shell = "head -c 8000000 /dev/zero >last.pt; test -e ran || ! touch ran"
        spec = {"name": "train", "shell": shell, "checkpoint": {"folder": True}}
        failed = node.ended(node.submit(**spec))["id"]
        game = fill_to(small_disk, 94.5)
        until(lambda: "you could delete the checkpoint of train" in str(phone.came))
        game.unlink()
        until(lambda: "disk_" not in str(node.call("GET", "/nodes")["items"][0]["conditions"]))
        resumed = node.call("POST", f"/jobs?resume={failed}", {"type": "command", **spec})
        assert node.ended(resumed["id"])["state"] == "succeeded"


def test_a_short_disk_takes_the_checkpoint_of_a_schedules_earlier_run(small_disk: Path) -> None:
    shell = "head -c 8000000 /dev/zero >$JOBD_CHECKPOINT/weights; false"
    spec = {"type": "command", "name": "night", "shell": shell, "checkpoint": {}}
    with running(small_disk / "data") as node:
        node.call("PUT", "/schedules/night", spec | {"trigger": {"cron": "0 0 29 2 *"}})
        fire = "POST", "/schedules/night/fire", {}
        first, second = (node.ended(node.call(*fire)["id"])["id"] for _ in range(2))
        fill_to(small_disk, 94.5)
        until(lambda: not node.checkpoint(first).exists())
        query = "/events?types=jobd:job:checkpoint_deleted,jobd:job:result_deleted"
        events = [each["data"] for each in node.call("GET", query)["items"]]
        assert [(e["job"], e.get("reason")) for e in events] == [(first, None), (first, "replaced")]
        assert (node.checkpoint(second) / "weights").exists()


@pytest.mark.parametrize("folder", [False, True])
def test_a_full_disk_spares_a_model_that_it_could_not_collect(
    small_disk: Path, folder: bool
) -> None:
    with running(small_disk / "data") as node:
        size = shutil.disk_usage(small_disk).free * 11 // 20
        shell = f"test -e $JOBD_CHECKPOINT/a && exec head -c {size} /dev/urandom >last.pt"
        shell += f"; echo best | tee best.pt $JOBD_CHECKPOINT/a; {WAITS}"
        job_id = node.submit(shell=shell, checkpoint={"folder": folder}, artifacts=["*.pt"])
        hold(node, job_id)
        node.call("POST", f"/jobs/{job_id}/release")
        assert node.ended(job_id)["reason"] == "artifacts"
        # The node regains space as it drops the chunks that it had already stored.
        until(
            lambda: (
                fill(Path(mkdtemp(dir=small_disk)))
                and "disk_short" in str(node.call("GET", "/nodes"))
            )
        )
        kept = kept_files(node, job_id, "artifacts=true")
        assert (kept["best.pt"], len(kept["last.pt"])) == (b"best\n", size)
