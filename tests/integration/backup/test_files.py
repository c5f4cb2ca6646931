"""File sets in a backup, and after a restore."""

import random
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from tests.cluster.files import VERIFY, make_files, upload
from tests.integration.backup.conftest import made
from tests.integration.job_files import conftest as job_files
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl


def test_a_restored_node_has_its_file_sets_or_names_those_that_it_lacks(tmp_path):
    packed = make_files(tmp_path / "folder", random.Random(1), 200_000)
    with running(tmp_path / "data") as node:
        spec = {"name": "s", "type": "command", "shell": VERIFY, "trigger": {"every": "24h"}}
        node.call("PUT", "/schedules/s", spec | {"files": [{"set": upload(node, packed)}]})
        unneeded = job_files.upload(node, {"data": random.Random(2).randbytes(5_000_000)})
        node.ended(node.submit(cmd="true", files=[unneeded]))
        whole = Path(
            Jobctl(node.data)("backup", "create", tmp_path, "--without-files").text.strip()
        )
        assert sum(each.stat().st_size for each in whole.glob("files/**/*")) < 5_000_000
        node.stop()
    shutil.rmtree(tmp_path / "data/files")
    without = made(tmp_path / "data", tmp_path / "without")

    said = Jobctl(tmp_path / "lacking")("backup", "restore", "--no-hold", without).err
    assert "the files of schedule s are missing: run `jobctl" in said
    assert (
        "are missing"
        not in Jobctl(tmp_path / "restored")("backup", "restore", "--no-hold", whole).err
    )
    with running(tmp_path / "restored") as node:
        job_id = node.call("POST", "/schedules/s/fire", {})["id"]
        assert node.ended(job_id)["state"] == "succeeded"


def damage_a_large_chunk(files):
    chunk = max(files.glob("chunks/*/*"), key=lambda path: path.stat().st_size)
    chunk.write_bytes(b"no" + chunk.read_bytes()[2:])


def damage_a_small_chunk(files):
    with closing(sqlite3.connect(files / "index.sqlite")) as index, index:
        index.execute("UPDATE small SET data = x'00' WHERE data = ?", (b"small",))


@pytest.mark.parametrize("damage", [damage_a_large_chunk, damage_a_small_chunk])
def test_a_damaged_chunk_is_reported_and_sending_the_files_again_repairs_it(tmp_path, damage):
    files = {"large": random.Random(1).randbytes(200_000), "small": b"small"}
    with running(tmp_path / "data") as node:
        sent = job_files.upload(node, files)
        spec = {"name": "s", "type": "command", "cmd": "true", "trigger": {"every": "24h"}}
        node.call("PUT", "/schedules/s", spec | {"files": [sent]})
        damage(node.data / "files")
        created = Jobctl(node.data)("backup", "create", tmp_path / "backups")
        assert (created.code, sent["set"] in created.err) == (0, True)
        assert "[damaged_files]" in created.err
        assert node.ended(node.call("POST", "/schedules/s/fire", {})["id"])["reason"] == "files"
        until(lambda: job_files.upload(node, files) and _runs(node))
        assert (
            "intact" in Jobctl(node.data)("backup", "verify", made(node.data, tmp_path / "new")).err
        )
    path = created.text.strip()
    verified = Jobctl(tmp_path / "restored")("backup", "verify", path)
    assert (verified.code != 0, sent["set"] in verified.err) == (True, True)
    said = Jobctl(tmp_path / "restored")("backup", "restore", "--no-hold", path).err
    assert "the files of schedule s are missing" in said
    with running(tmp_path / "restored") as node:
        job_files.upload(node, files)
        assert _runs(node)


def _runs(node):
    return node.ended(node.call("POST", "/schedules/s/fire", {})["id"])["state"] == "succeeded"
