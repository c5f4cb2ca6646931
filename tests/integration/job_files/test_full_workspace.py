"""A workspace that has filled its disk says how to free some space, and that line works."""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path
from tempfile import mkdtemp

import pytest

from tests.integration.faults.full_disk import fill
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import NodeProcess, running, until
from tests.support.jobctl import Jobctl
from tests.support.small_disk import mounted_disk

SAVE = "head -c ${MIB:-16}M /dev/zero >ckpt/epoch$n.pt"
TRAIN = f"mkdir -p ckpt; n=0; while {SAVE}; do n=$((n+1)); done; exit 7"
ALERTS = {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1/32"}


@pytest.fixture
def disk(tmp_path):
    """Its floor is more than all that cleaning can free."""
    with mounted_disk(tmp_path / "disk", 256) as place:
        yield place


def laptop(node, tmp_path):
    (folder := tmp_path / "birds").mkdir()
    (folder / "code").write_text("v1")
    return Jobctl(node.data, folder)


def run(jobctl, script, *flags, code=0):
    return jobctl("run", "--workspace", ".", *flags, "--", "sh", "-c", script, code=code)


def printed_line(text):
    """Return the words of the line that a message prints, with the paths that it names."""
    found = re.search(r"`jobctl (workspace delete \w+) PATH`[^;\n]*", text)
    assert found, text
    return [*shlex.split(found[1]), *re.findall(r"(ckpt/\S+) \(\d+\.0 MiB\)", found[0])]


def take_the_last_byte(disk):
    """The node gives half of its reserve back once the disk is full."""
    until(lambda: not fill(Path(mkdtemp(dir=disk))).stat().st_size)
    assert not shutil.disk_usage(disk).free


@pytest.mark.sampled
@pytest.mark.parametrize("results", [(), ("--get", "ckpt")])
def test_a_full_worker_names_the_line_after_which_the_waiting_run_starts(
    voter_and_worker, tmp_path, results
):
    voter, worker = voter_and_worker
    jobctl = laptop(voter, tmp_path)
    crashed = run(jobctl, f"MIB=2; {TRAIN}", "--node", "pc", *results, "--name", "train", code=None)
    assert "exit code 7" in crashed.err if results else crashed.code == 7
    until(lambda: "disk_full" in str(voter.call("GET", "/nodes")))
    take_the_last_byte(worker.data.parent)  # or cleaning could lift it just above its floor
    until(lambda: "has 0 B free" in str(voter.call("GET", "/nodes")))
    waiting = run(jobctl, "ls ckpt >seen", "-d").text.strip()
    line = printed_line(jobctl("job", "why", waiting, code=0).text)
    assert len(line) > 4 and printed_line(jobctl("node", "disk", "pc", code=0).both)[:5] == line[:5]
    take_the_last_byte(worker.data.parent)
    said = jobctl(*line, code=0).both
    assert "deleted ckpt/epoch0.pt (2.0 MiB)" in said
    if results:  # there is room for a run, but still none for the artifacts
        assert "artifacts" in said and voter.ended(waiting)["state"] == "failed"
        assert not list(worker.data.glob("work/workspace-*/files/seen"))
        advice = jobctl("get", waiting, code=0).text
        jobctl(*re.search(r"`jobctl (job delete \w+)`", advice)[1].split(), code=0)
        waiting = run(jobctl, "ls ckpt >seen", "-d").text.strip()
    assert voter.ended(waiting)["state"] == "succeeded"
    (seen,) = worker.data.glob("work/workspace-*/files/seen")
    assert "epoch0.pt" not in seen.read_text() and "epoch5.pt" in seen.read_text()


def test_no_run_overwrites_artifacts_for_which_the_disk_lacks_room(disk, tmp_path):
    with running(disk / "data") as node:
        jobctl = laptop(node, tmp_path)
        size_mib = shutil.disk_usage(disk).free * 11 // 20 >> 20  # its copy can't fit
        train = f"mkdir out; echo first >out/model; head -c {size_mib}M /dev/urandom >out/big"
        assert "could not be kept" in run(jobctl, train, "--get", "out", code=None).err
        (first,) = node.call("GET", "/jobs")["items"]
        (model,) = node.data.glob("work/workspace-*/files/out/model")
        for _ in range(2):
            refused = run(jobctl, "echo second >out/model", code=None)
            assert refused.code and model.read_text() == "first\n"
            assert first["id"] in refused.err
        assert "uncollected" in jobctl("workspace", "delete", ".", "--all", code=None).err
        said = jobctl(*printed_line(refused.err), "out/big", code=0).both
        assert "artifacts" in said
        run(jobctl, "echo second >out/model")
        jobctl("job", "download", first["id"], code=0)
        assert (tmp_path / "birds/out/model").read_text() == "first\n"


def test_artifacts_that_can_never_be_stored_block_no_workspace(tmp_path):
    node = NodeProcess(tmp_path / "data").lower(FILE_SET_ENTRIES=4)
    try:
        jobctl = laptop(node.start(), tmp_path)
        too_many = run(jobctl, "mkdir out; cd out; touch 1 2 3 4 5 6", "--get", "out", code=None)
        assert "FILE_SET_ENTRIES" in too_many.err
        run(jobctl, "true", "--get", "out/1")
    finally:
        node.end()
    assert (tmp_path / "birds/out/1").exists()


@pytest.mark.thorough
def test_a_read_only_lone_node_frees_space_by_the_line_of_its_alert(disk, tmp_path):
    with receiving() as phone, running(disk / "data", environment=ALERTS) as node:
        jobctl = laptop(node, tmp_path)
        jobctl("alert", "add", "phone", phone.url.replace("http", "json"), code=0)
        run(jobctl, f"mkdir ckpt; n=0; {SAVE}")  # so that the recorded size is outdated
        run(jobctl, TRAIN, code=7)
        until(lambda: "workspace delete" in str(phone.came))
        assert float(re.search(r"birds takes ([\d.]+) MiB", str(phone.came))[1]) > 100
        node.kill()
        take_the_last_byte(disk)
        node.start()
        take_the_last_byte(disk)
        until(lambda: node.call("GET", "/status")["read_only"])
        jobctl(*printed_line(str(phone.came)), code=0)
        until(lambda: not node.call("GET", "/status")["read_only"])
        run(jobctl, "test ! -e ckpt/epoch0.pt -a -e ckpt/epoch5.pt")


@pytest.mark.thorough
def test_a_low_disk_needs_attention_until_you_delete_something(disk, tmp_path):
    with running(disk / "data") as node:
        jobctl = laptop(node, tmp_path)
        run(jobctl, f"mkdir ckpt; for n in 0 1 2 3; do {SAVE}; done")
        usage = shutil.disk_usage(disk)
        (disk / "game").write_bytes(bytes(usage.free - usage.total // 12))
        until(lambda: "workspace delete" in jobctl("status").both)
        jobctl(*printed_line(jobctl("status").both), code=0)
        until(lambda: "disk" not in jobctl("status").both)


@pytest.mark.thorough
def test_a_run_that_ends_with_no_byte_free_does_not_block_the_deletion(disk, tmp_path):
    with running(disk / "data") as node:
        jobctl = laptop(node, tmp_path)
        waits = f"echo saved; until test -e {tmp_path}/go; do sleep 0.1; done; exit 7"
        saves = f"mkdir ckpt; for n in 0 1; do {SAVE}; done"
        job_id = run(jobctl, f"{saves}; {waits}", "-d", "--get", "ckpt").text.strip()
        until(lambda: "saved" in str(node.logs(job_id)))
        fill(disk)
        until(lambda: "disk_short" in str(node.call("GET", "/nodes")))
        take_the_last_byte(disk)
        (tmp_path / "go").touch()
        until(lambda: jobctl("workspace", "delete", ".", "ckpt").code == 0)
        assert node.ended(job_id)["state"] == "failed"


@pytest.mark.thorough
def test_a_run_whose_files_no_longer_fit_names_the_line(disk, tmp_path):
    with running(disk / "data") as node:
        jobctl = laptop(node, tmp_path)
        (tmp_path / "birds/code").write_bytes(bytes(8 * 2**20))  # more than cleaning can free
        run(jobctl, f"mkdir ckpt; for n in 0 1 2 3; do {SAVE}; done")
        usage = shutil.disk_usage(disk)
        (disk / "game").write_bytes(bytes(usage.free - usage.total * 55 // 1000))
        (tmp_path / "birds/code").touch()  # only changed files need room
        jobctl(*printed_line(run(jobctl, "true", code=None).err), code=0)
        run(jobctl, "true")
