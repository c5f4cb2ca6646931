"""Only the complete download of a successful job takes the rest of an earlier run away."""

from __future__ import annotations

from pathlib import Path

import pytest

from actors.model.codec import SCHEMA
from jobd.client.job_download import JobDownload, TaskFiles
from jobd.files.downloads.received import Received
from tests.support.tables import table
from tests.unit.http.members import hears
from tests.unit.rules.scenes import Desk
from tests.unit.rules.work import set_level

FILES = TaskFiles(0, "", [], bytes)
SUCCEEDED = {"state": "succeeded", "spec": {"artifacts": {"paths": ["out"]}}}


@pytest.fixture
def desk(served, jobctl, tmp_path, monkeypatch):
    set_level(served, SCHEMA)
    (folder := tmp_path / "project").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return Desk(served, jobctl, monkeypatch, {})


@table(
    {
        "a success": (True, "", False),
        "a download without a majority": (False, "", True),
        "the earlier run's workspace is gone": (True, "0" * 26, True),
    }
)
def test_whether_the_rest_of_a_run_stays(has_majority, workspace_id, stays, desk):
    with desk.client() as client:
        client.download_files(first := desk.leave("out/w", "out/old", artifacts=["out"]))
        with Received(Path()) as received:
            received.add("out/old", first, workspace_id)
        second = desk.leave("out/w", artifacts=["out"])
        if not has_majority:
            hears(desk.served, majority=False)
        client.download_files(second, overwrite=True)
    assert Path("out/old").exists() is stays


@table(
    {
        "the artifacts": (SUCCEEDED, FILES, {}, True),
        "a failed job": (SUCCEEDED | {"state": "failed"}, FILES, {}, False),
        "a job whose record is gone": (None, FILES, {}, False),
        "the node has skipped a file": (SUCCEEDED, FILES._replace(skipped=["a"]), {}, False),
        "files from while it ran": (SUCCEEDED, FILES, {"live": FILES}, False),
        "its folder": (SUCCEEDED, FILES, {"is_kept": True}, False),
        "its checkpoint": (SUCCEEDED, FILES, {"checkpoint": True}, False),
    }
)
def test_which_files_are_those_of_a_success(job, files, source, is_success):
    success = JobDownload(None, None, "id", (), **source)._success(job, files)
    assert (success and success.artifacts) == (["out"] if is_success else None)
