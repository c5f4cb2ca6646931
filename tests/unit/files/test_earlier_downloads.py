"""The results of earlier jobs don't pass for a new job's, and their folders exist in that job."""

from __future__ import annotations

import msgspec
import pytest

from actors.folders.resuming import version_of
from jobd.files.cache_files import cache_of, name_for, save
from jobd.files.earlier_downloads import earlier_downloads
from jobd.files.received import Received
from tests.unit.files.local_files import write


@pytest.fixture
def top(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "top"


def download(folder, job_id, *paths):
    write(folder, dict.fromkeys(paths, job_id))
    with Received(folder) as received:
        for path in paths:
            received.add(path, job_id)


def test_unchanged_downloads_are_found_wherever_they_were_downloaded_to(top):
    download(top, "A", "model/a", "model/edited", "other")
    download(top.parent, "B", "top/model/b")
    download(top / "model", "C", "c")
    write(top, {"model/edited": "by me", "model/mine": ""})
    assert earlier_downloads(top, ["model/"]) == {"model/a": "A", "model/b": "B", "model/c": "C"}
    assert earlier_downloads(top / "model", ["out/[ab]"], "out") == {"a": "A", "b": "B"}


def test_the_downloads_of_an_older_client_have_no_job(top):
    write(top, {"w": ""})
    versions = {"w": version_of((top / "w").stat())}
    save(cache_of("received") / name_for(top), msgspec.msgpack.encode(versions))
    assert earlier_downloads(top, ["w"]) == {"w": ""}
