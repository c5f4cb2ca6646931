"""A folder keeps its workspace's memory of what has travelled, as 0.9.0 has stored that."""

from __future__ import annotations

import os
import shutil

import msgspec
import pytest

from actors.core.files.listing import FileEntry, digest_of
from actors.folders.resuming import version_of
from jobd.files.cache_files import cache_of
from jobd.files.downloads.receipt import contents_of
from jobd.files.workspaces.local_workspace import LocalWorkspace
from tests.support.tables import table
from tests.unit.files.workspace_pair import ID, files_of, pair

__all__ = ["pair"]

THERE = "code=1 data/a=1 lib/l=1 out/older=2 out/w=2"


@pytest.fixture
def upgraded(pair):
    """Both downloads differ from the workspace's files, but only `out/older` was fetched late."""
    pair.play(
        "you .gitignore=data\\nout code=1 data/a=1 out/raw=1 ../lib/l=1; run data ../lib; "
        "job out/w=1 out/older=1; get r1; run; job out/w=2 out/older=2"
    )
    chunks = (digest_of(b"1"),)
    contents = contents_of(FileEntry("", chunks=chunks))
    versions = {path: version_of((pair.mine / path).lstat()) for path in ("out/w", "out/older")}
    older = {"path": "out/older", "chunks": chunks, "size_bytes": 1}
    records = {
        "sent": [".gitignore", "code", "dropped", "data", "data/a", "out"],
        "contents": {
            "files": dict.fromkeys((".gitignore", "code", "data/a"), contents),
            "named": {"data": "digest"},
            "ignored": ["data"],
            "outside": {"lib": (os.fsencode(pair.mine.with_name("lib")), "digest")},
        },
        "downloads": {
            path: (version, contents, "r1", "", False, False, "out", None)
            for path, version in versions.items()
        },
        "choices": {"out/older": (versions["out/older"], "r1", older)},
    }
    for name in ("belongings", "received"):
        (pair.mine / ".jobd-workspace" / name).unlink()
    shutil.rmtree(cache_of("received"))
    (cache_of("workspaces") / f"{ID}.belongings").unlink()
    for name, value in records.items():
        for file in (pair.mine / ".jobd-workspace" / name, cache_of("workspaces") / f"{ID}.{name}"):
            file.write_bytes(msgspec.msgpack.encode(value))
    return pair


@table(
    {
        "a download that lags stays here": ("you", THERE),
        "sent data gets your edits": ("you data/a=2", THERE.replace("a=1", "a=2")),
        "so does a path from elsewhere": ("you ../lib/l=2", THERE.replace("l=1", "l=2")),
        "a deletion arrives": ("you code=", THERE.removeprefix("code=1 ")),
        "an addition too": ("run theirs:out/older; you out/x=1", f"{THERE} out/x=1"),
    }
)
def test_after_the_upgrade(story, files, upgraded):
    assert not upgraded.play(f"{story}; run theirs:out/older").refusal
    assert files_of(upgraded.theirs) == files


@table(
    {
        "the older download": ("you", "another version of out/older than"),
        "a deleted download": ("you out/w=", "renamed out/w,"),
        "deleted data": ("you data/a=", "renamed data/a,"),
        "an edited download": ("you out/w=3", "a later run have changed out/w"),
    }
)
def test_the_first_run_asks_about(story, question, upgraded):
    assert question in upgraded.play(f"{story}; run").refusal


def test_a_folder_that_has_lost_its_mark_returns_with_those_records(upgraded):
    LocalWorkspace(upgraded.mine).forget()
    LocalWorkspace(upgraded.mine).return_to(ID)
    assert files_of(upgraded.play("you data/a=2; run theirs").theirs) == THERE.replace("a=1", "a=2")
