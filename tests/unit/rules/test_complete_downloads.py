"""Only the complete download of a successful job takes the rest of an earlier run away."""

from __future__ import annotations

from pathlib import Path

import pytest

from actors.errors import Forbidden
from actors.model.codec import SCHEMA
from jobd.client.job_download import JobDownload
from jobd.client.task_chunks import TaskFiles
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


@table(
    {
        "all of them arrive": ({}, [], True, None),
        "their attempt was lost": ({"was_lost": True}, [], True, "may be incomplete"),
        "the token can't read them": ({}, [], False, "need the scope run"),
        "a node that may have some is away": ({}, ["pc"], True, "node pc is unreachable"),
    }
)
def test_uncollected_artifacts_may_make_a_download_incomplete(facts, away, may_read, words):
    def open_folder(*_, **__):
        if not may_read:
            raise Forbidden("no scope")
        return FILES

    folders = [{"task": 0, "attempt": 1, "was_lost": False} | facts]
    page, notices = {"items": folders, "unreachable": away}, []
    download = JobDownload(lambda _: page, notices.append, "id", ())
    download._open = open_folder
    if not may_read:
        with pytest.raises(Forbidden, match=words):
            list(download._uncollected())
        return
    assert list(download._uncollected()) == [FILES]
    assert [words in notice.text for notice in notices] == [True] * bool(words)
    assert (download._success(SUCCEEDED, FILES) is None) is bool(words)


@table(
    {
        "the checkpoints of all tasks": ({"checkpoints": [{"tasks": [2, 1]}]}, {}, [1, 2]),
        "those of a job that a restore has undone": (None, {}, [3]),
        "the files of a running task": ({}, {"live": FILES}, [0]),
    }
)
def test_a_download_of_saved_work_takes_no_artifacts_in_its_place(job, source, tasks):
    page = {"items": [{"task": 3}], "unreachable": []}
    download = JobDownload(lambda _: page, None, "id", (), checkpoint=True, **source)
    download._open = lambda task, *_, **__: FILES._replace(task=task)
    assert [files.task for files in download._sets(job, is_cut_off=False)] == tasks
