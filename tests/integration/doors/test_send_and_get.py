"""Files go from a machine without a node to a job and back, with jobctl and the client library."""

from __future__ import annotations

import asyncio
import json
import os
import random
import re
import shutil
import threading
from contextlib import contextmanager

import pytest

from actors.core.files.bundle import HEADER_BYTES
from actors.errors import Conflict, InvalidInput, NotFound
from actors.limits import BODY_BYTES
from jobd.cli.base.session import Session
from jobd.client import AsyncClient, Client
from jobd.client.transfers import SetUploads
from jobd.discovery.choice import Given
from jobd.files.sources import Source, prepare
from jobd.files.upload import upload
from tests.integration.job_files.code_scenarios import CodeScenarios, Way
from tests.support.jobctl import Laptop

MIB = 1024 * 1024


@pytest.fixture
def laptop(node, tmp_path):
    return Laptop(node, tmp_path)


@pytest.fixture
def address(node, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(node.data.parent / "cache"))
    return json.loads((node.data / "run" / "node.json").read_text())["cluster"]


class TestSend(CodeScenarios):
    @pytest.fixture
    def way(self, node, tmp_path):
        return Way("send", node, tmp_path, tmp_path.parent)


@pytest.mark.parametrize(
    ("command", "result"),
    [(["run"], "r"), (["job", "create", "both", "--wait", "--tasks", "2"], "1/r")],
)
def test_get_keeps_both_versions_of_a_file_that_both_sides_wrote(laptop, tmp_path, command, result):
    for path in ("r", "0/r", "1/r"):
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text("earlier")
    ran = laptop(*command, "--get", "r", f"echo job > r; echo mine > {tmp_path / result}")
    assert (ran.code, (tmp_path / result).read_text()) == (0, "mine\n"), ran.err
    assert (tmp_path / f"{result}.from-job").read_text() == "job\n"
    assert f"{result}.from-job" in ran.err
    assert (tmp_path / "0/r").read_text() == ("earlier" if result == "r" else "job\n")


def test_the_folders_of_all_tasks_are_checked_before_any_is_written(laptop, tmp_path):
    job = ("job", "create", "two", "--wait", "--tasks", "2", "--get", "r", "echo 1 > r")
    laptop(*job, code=0)
    for folder in ("linked", "elsewhere", "taken/1"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "linked/1").symlink_to("../elsewhere")
    (tmp_path / "taken/1/r").write_text("mine")
    for to, *force in (["taken"], ["linked"], ["linked", "--force"]):
        ran = laptop("job", "download", "two", "--to", to, *force)
        assert (ran.code, (tmp_path / to / "0").exists()) == (76, False), ran.err
        assert ("--force" in ran.err) == (to == "taken")
    assert not any((tmp_path / "elsewhere").iterdir())


def test_only_changes_are_sent_again(laptop, tmp_path):
    (tmp_path / "large").write_bytes(random.Random(1).randbytes(5 * MIB))
    said = []
    for text in ("1", "1", "2"):
        (tmp_path / "small").write_text(text)
        ran = laptop("run", "--send", ".", "--", "cat", "small")
        assert (ran.code, ran.out) == (0, text.encode()), ran.err
        said.append(ran.err)
    assert said[0] == "jobctl: .: sent 2 files (5.0 MiB)\n"
    assert said[1] == ""
    assert said[2].endswith(" B of changes to 2 files (5.0 MiB)\n")


def test_a_missing_path_creates_no_job(laptop, node):
    ran = laptop("run", "--name", "never", "--send", "nothing", "--", "true")
    assert (ran.code, ran.err.split(",")[0]) == (78, "jobctl: nothing can't be sent")
    assert not node.call("GET", "/jobs?name=never")["items"]


def test_each_task_is_downloaded_into_its_own_folder(laptop, node, address, tmp_path):
    laptop(
        "run", "--name", "fan", "--tasks", "2", "--get", "n", "echo $JOBD_TASK_INDEX > n", code=0
    )
    assert [(tmp_path / task / "n").read_text() for task in "01"] == ["0\n", "1\n"]
    (tmp_path / "n").write_text("mine")
    refused = laptop("job", "download", "fan", "--task", "1")
    assert (refused.code, "--force" in refused.err) == (76, True)
    laptop("job", "download", "fan", "--task", "1", "--force", code=0)
    assert (tmp_path / "n").read_text() == "1\n"
    laptop("job", "download", "fan", "other", code=66)
    with Client(address, token=node.token) as client:
        (job,) = client.list_jobs(name="fan")
        assert client.download_files(job, to="all", task=None).files == 2
    assert [(tmp_path / "all" / task / "n").read_text() for task in "01"] == ["0\n", "1\n"]


def test_a_file_with_a_line_break_in_its_name_is_served(laptop, node):
    script = "printf 1 > 'a\nb'; printf 2 > 'a\n'; printf 3 > a"
    laptop("run", "--name", "break", "--get", ".", "--", "sh", "-c", script, code=0)
    (job,) = node.call("GET", "/jobs?name=break")["items"]
    files = f"/jobs/{job['id']}/files"
    assert [node.call("GET", f"{files}/{name}") for name in ("a%0Ab", "a%0A", "a")] == [1, 2, 3]


def test_a_link_among_the_results_arrives_with_its_contents(laptop, tmp_path):
    script = (
        "mkdir -p out/blobs out/snap/r; echo w > out/blobs/1; cd out/snap/r;"
        "ln -s ../../blobs/1 model.bin; ln -s nothing broken"
    )
    ran = laptop("run", "--get", "out/snap/", "--", "sh", "-c", script)
    assert (ran.code, (tmp_path / "out/snap/r/model.bin").read_text()) == (0, "w\n")
    assert not (tmp_path / "out/blobs").exists()
    assert ran.err.count("out/snap/r/broken") == 1


def test_the_skipped_files_that_are_not_named_are_counted(laptop):
    ran = laptop("run", "--get", ".", "--", "sh", "-c", "echo >result; mkfifo $(seq 11)")
    assert (ran.code, ran.err.count("regular file")) == (0, 8)
    assert "; 3 more" in ran.err
    assert ran.err.count("[file_not_downloaded]") == 1


def test_a_job_without_artifacts_says_how_to_get_some(laptop):
    laptop("run", "--name", "plain", "--", "true", code=0)
    ran = laptop("job", "download", "plain")
    assert (ran.code, "`artifacts`" in ran.err) == (66, True)


def test_a_plan_uploads_nothing_and_apply_sees_a_changed_file(laptop, node, tmp_path):
    (tmp_path / "a").write_text("planned")
    spec = "{name: kept, type: command, cmd: cat, args: [a], files: [a], trigger: {every: 1d}}"
    (tmp_path / "job.yaml").write_text(spec)
    planned = laptop("plan", "-f", "job.yaml")
    assert (planned.code, planned.err) == (0, "jobctl: a: would send 1 file (7 B)\n")
    results = []
    for text in ("planned", "planned", "changed"):
        (tmp_path / "a").write_text(text)
        ran = laptop("apply", "-f", "job.yaml", "-o", "json")
        results.append((json.loads(ran.out)["items"][0]["result"], "a: sent" in ran.err))
    assert results == [("created", True), ("unchanged", False), ("changed", True)]


@contextmanager
def transfers_to(node):
    """Wait for the threads that a failed upload abandons, or they would reopen a connection."""
    before = set(threading.enumerate())
    client = Session(Given(node.url, node.token, None, None)).client
    yield SetUploads(client.call)
    for thread in set(threading.enumerate()) - before:
        thread.join(timeout=60)


def test_an_upload_resumes_after_ctrl_c(node, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    folder = tmp_path / "project"
    folder.mkdir()
    (folder / "large").write_bytes(random.Random(2).randbytes(20 * MIB))

    def interrupt(_phase, done, _total):
        if done >= 10 * MIB:
            raise KeyboardInterrupt

    with transfers_to(node) as transfers, pytest.raises(KeyboardInterrupt):
        upload(transfers, prepare(Source(".", folder, "")), interrupt)
    ran = Laptop(node, folder)("run", "--send", ".", "--", "wc", "-c", "large")
    assert (ran.code, ran.out) == (0, b"%d large\n" % (20 * MIB)), ran.err
    assert float(re.search(r"sent (\S+) MiB of changes", ran.err)[1]) <= 10


@pytest.mark.parametrize("size_bytes", [0, 100, 200])
def test_a_file_that_changes_after_it_was_hashed_is_named(node, tmp_path, monkeypatch, size_bytes):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (file := tmp_path / "data").write_bytes(os.urandom(100))
    os.utime(file, (0, 0))
    prepared = prepare(Source("data", file, "data"))
    (remembered,) = tmp_path.glob("cache/jobd/digests/*")
    file.write_bytes(os.urandom(size_bytes))
    os.utime(file, (0, 0))
    with transfers_to(node) as transfers, pytest.raises(InvalidInput, match="data changed while"):
        upload(transfers, prepared)
    assert node.call("PUT", f"/filesets/{prepared.packed.summary.digest}")["state"] == "incomplete"
    assert not remembered.exists()


SPEC = {"name": "up", "type": "command", "shell": "tr a-z A-Z < a > b", "artifacts": ["b"]}


def test_the_blocking_client_sends_and_downloads(node, address, tmp_path):
    (tmp_path / "a").write_text("text")
    with Client(address, token=node.token) as client:
        job = client.submit(SPEC | {"files": [{"set": client.upload("a")}]}, wait=True)
        assert [(each.path, each.size_bytes) for each in client.list_files(job)] == [("b", 4)]
        assert [each.files for each in client.results(job)] == [1]
        (tmp_path / "b").write_text("mine")
        with pytest.raises(Conflict):
            client.download_files(job)
        assert client.download_files(job, overwrite=True).files == 1
        with pytest.raises(NotFound, match="contain no c"):
            client.download_files(job, "c")
        with pytest.raises(InvalidInput, match="doesn't exist"):
            client.submit(SPEC | {"files": ["missing"]})
    assert (tmp_path / "b").read_text() == "TEXT"


def test_the_client_library_does_not_revert_an_edit(node, address, tmp_path, caplog):
    caplog.set_level("INFO", "jobd.client")
    (tmp_path / "a").write_text("text")
    with Client(address, token=node.token) as client:
        job = client.submit(SPEC | {"files": ["."], "artifacts": ["."]}, wait=True)
        (tmp_path / "a").write_text("edited")
        shutil.rmtree(node.data.parent / "cache")
        client.download_files(job, overwrite=True)
    assert [(tmp_path / name).read_text() for name in "ab"] == ["edited", "TEXT"]
    assert "didn't change: a" in caplog.text


def test_the_asyncio_client_resolves_paths_from_the_spec_file(node, address, tmp_path):
    (tmp_path / "sub").mkdir()
    (tmp_path / "sub" / "a").write_text("below")
    (tmp_path / "sub" / "job.json").write_text(json.dumps(SPEC | {"files": ["a"]}))

    async def work():
        async with AsyncClient(address, token=node.token) as client:
            job = await client.submit(tmp_path / "sub" / "job.json", wait=True)
            await client.download_files(job, to="out")

    asyncio.run(work())
    assert (tmp_path / "out" / "b").read_text() == "BELOW"


def test_the_client_library_sends_a_file_whose_chunks_would_fill_a_whole_message(
    node, tmp_path, monkeypatch
):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (file := tmp_path / "data").write_bytes(os.urandom(BODY_BYTES - 2 * HEADER_BYTES))
    with Client() as client:
        assert node.call("PUT", f"/filesets/{client.upload(file)}")["state"] == "stored"
