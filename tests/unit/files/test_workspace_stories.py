"""What a run finds in its workspace, what it says about your files, and what a download brings."""

from __future__ import annotations

import os
import re
import time

import msgspec
import pytest

from actors.backends.job_files import sent_files
from actors.errors import Conflict, InvalidInput
from jobd.client.workspace_runs import Sender, with_all_sets
from jobd.files.downloads.received import Received
from jobd.files.outputs import EarlierJobs
from jobd.files.workspaces import local_workspace
from jobd.files.workspaces.ignored_paths import IgnoredPaths
from jobd.files.workspaces.local_workspace import LocalWorkspace, Mark
from jobd.notices import collecting_facts
from jobd.system import machine
from tests.support.tables import table
from tests.unit.files.workspace_pair import ID, Pair, files_of, go_on, set_aside_in

TWO_MODELS = "run; job out/w=1 out/same=s; run; job out/w=2; get r2"
SENT_DATA = "you .jobdignore=data data/a=1 data/b=1; run data"
IGNORED_OUT = "you .jobdignore=out"
DOWNLOADED = "run; job out/d/a=1 out/w=1; get r1"


@pytest.fixture
def pair(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(sent_files, "sync_file_system", go_on)
    monkeypatch.setattr(os, "fsync", go_on)
    monkeypatch.setattr(time, "sleep", go_on)
    return Pair(tmp_path)


@table(
    {
        "an edit arrives": ("you a=1; run; you a=2; run", "a=2", ""),
        "a job's version outlasts your untouched file": ("you a=1; run; job a=j; run", "a=j", ""),
        "a new time is no edit": ("you a=1; run; job a=j; you a=1; run", "a=j", ""),
        "your edit wins": ("you a=1; run; job a=j; you a=2; run", "a=2", "a=j"),
        "so does your new file": ("run; job a=j; you a=1; run", "a=1", "a=j"),
        "an edit that equals the job's file displaces nothing": (
            "you a=1; run; job a=2; you a=2; run",
            "a=2",
            "",
        ),
        "and then counts as received": (
            "you a=1; run; job a=2; you a=2; run; job a=j; run",
            "a=j",
            "",
        ),
        "your deletion arrives with its folder": ("you d/a=1 b=1; run; you d=; run", "b=1", ""),
        "it spares a job's version": ("you a=1; run; job a=j; you a=; run", "a=j", ""),
        "and a job's files in that folder": ("you d/a=1; run; job d/b=j; you d=; run", "d/b=j", ""),
        "a file that you both have deleted": ("you a=1; run; job a=; you a=; run", "", ""),
        "a lost run loses no deletion": ("you a=1; run; you a=; lost; run", "", ""),
        "a job's deletion lasts": ("you d/a=1; run; job d=; run", "", ""),
        "until you touch the file": ("you a=1; run; job a=; run; you a=1; run", "a=1", ""),
        "a folder replaces your file": ("you a=1; run; you a= a/b=2; run", "a/b=2", ""),
        "a file replaces your folder": ("you a/b=1; run; you a=2; run", "a=2", ""),
        "a file displaces a job's folder": ("run; job a/b=j; you a=1; run", "a=1", "a/b=j"),
        "but needn't keep an empty one": ("run; job a/b=j a/b=; you a=1; run", "a=1", ""),
        "a folder displaces a job's file": ("run; job a=j; you a/b=1; run", "a/b=1", "a=j"),
        "a folder merges with a job's": ("run; job d/a=j; you d/b=1; run", "d/a=j d/b=1", ""),
        "ignoring deletes nothing": ("you a=1; run; you .jobdignore=a; run", "a=1", ""),
        "nor does a deletion under an ignored path": (
            f"{SENT_DATA}; you data/a=; run",
            "data/a=1 data/b=1",
            "",
        ),
        "until the path is sent": (f"{SENT_DATA}; you data/a=; run; run data", "data/b=1", ""),
        "sending one file spares its neighbours": (
            f"{SENT_DATA}; you data/a= data/b=2; run data/b",
            "data/a=1 data/b=2",
            "",
        ),
        "a pattern for folders protects the moved data": (
            "you .jobdignore=data/ data/a=1; run data; you data=; run",
            "data/a=1",
            "",
        ),
        "so does an ignore file that has gone with it": (
            "you data/.jobdignore=a data/a=1; run data/a; you data=; run",
            "data/a=1",
            "",
        ),
        "data that is no longer ignored gets your deletions": (
            f"{SENT_DATA}; you .jobdignore= data/a=; run; you data=; run",
            "",
            "",
        ),
        "a download never undoes a later run": (
            "run; job out/w=1; get r1; run; job out/w=2; run out/w",
            "out/w=2",
            "",
        ),
        "not even with a new time": (
            "run; job out/w=1; get r1; run; job out/w=2; you out/w=1; run",
            "out/w=2",
            "",
        ),
        "nor does a link": (
            "run; job out/l->a; get r1; run; job out/l->b; you out/l->a; run",
            "out/l->b",
            "",
        ),
        "an edited download is yours": (
            "run; job out/w=1; get r1; you out/w=2; run",
            "out/w=2",
            "out/w=1",
        ),
        "and so is the undone edit": (
            "run; job out/w=1; get r1; you out/w=2; run; you out/w=1; run",
            "out/w=1",
            "out/w=1",
        ),
        "you can restore the version from before a download": (
            "you out/w=1; run; job out/w=2; get r1 --force; you out/w=1; run",
            "out/w=1",
            "out/w=2",
        ),
        "a restored download returns after its deletion": (
            "run; job out/w=1; get r1; you out/w=; run; job out/w=; you out/w=1; run",
            "out/w=1",
            "",
        ),
        "a foreign download fills a gap": ("run; get x out/w=x; run", "out/w=x", ""),
        "but replaces no result": ("run; job out/w=1; get x out/w=x; run", "out/w=1", ""),
        "copied artifacts replace a result": (
            f"{TWO_MODELS}; run r1",
            "out/same=s out/w=1",
            "out/w=2",
        ),
        "and count as a job's": (
            "run; job out/w=1; run; job out=; run r1; you out/w=2; run",
            "out/w=2",
            "out/w=1",
        ),
    }
)
def test_the_files_of_a_run(story, files, set_aside, pair):
    pair.play(story)
    assert (files_of(pair.theirs), set_aside_in(pair.theirs)) == (files, set_aside)
    assert set_aside or "workspace_files_replaced" not in pair.said


@table(
    {
        "a download that lags": ("run; job out/w=1; get r1; run; job out/w=2; run", "", ""),
        "even if you send it": ("run; job out/w=1; get r1; run; job out/w=2; run out", "", ""),
        "or a queued run rewrites it": ("run; job out/w=1; run; get r1; job out/w=2; run", "", ""),
        "an older job's download": (f"{TWO_MODELS}; get r1; run", "out/w", "--from-job r1:out/w"),
        "in each run": (f"{TWO_MODELS}; get r1; run; run", "out/w", "--from-job r1:out/w"),
        "also if it is ignored": (
            f"{IGNORED_OUT}; {TWO_MODELS}; get r1; run",
            "out/w",
            "--from-job r1:out/w",
        ),
        "also if you had it already": (
            "run; job out/w=1; get r1; run; job out/w=2; get r1; run",
            "out/w",
            "--from-job r1:out/w",
        ),
        "also a link": (
            "run; job out/l->a; run; job out/l->b; get r1; run",
            "out/l",
            "--from-job r1:out/l",
        ),
        "but no equal link": ("run; job out/l->a; run; job out/l->a; get r1; run", "", ""),
        "nor a file that was written anew": (
            "run; job out/w=1; run; job out/w=1; get r1; run",
            "",
            "",
        ),
        "also if the node is away": (
            f"{TWO_MODELS}; away; get r1; run",
            "out/w",
            "--from-job r1:out/w",
        ),
        "the run that copies it": (f"{TWO_MODELS}; get r1; run r1", "", ""),
        "and the run after that": (f"{TWO_MODELS}; get r1; run r1; run", "", ""),
        "unless that run never started": (
            f"{TWO_MODELS}; get r1; lost r1; run",
            "out/w",
            "--from-job r1:out/w",
        ),
        "a later rewrite ends it": (f"{TWO_MODELS}; get r1; run; job out/w=3; run", "", ""),
        "so does your edit": (f"{TWO_MODELS}; get r1; you out/w=mine; run", "", ""),
        "and the newer download": (f"{TWO_MODELS}; get r1; get r2; run", "", ""),
        "an old checkpoint that is gone": (
            "run; job out/w=1; run; job out/w=; get r1; run",
            "out/w",
            "--from-job r1:out/w",
        ),
        "is named once": ("run; job out/w=1; run; job out/w=; get r1; run; run", "", ""),
        "a foreign download": (
            "run; job out/w=1; get x out/w=x; run",
            "out/w",
            "--from-job my-files",
        ),
        "a foreign download that arrives": ("you out/w=1; run; get x out/w=x --force; run", "", ""),
        "a lost download": ("run; job out/w=1; get r1; run; job out=; run", "", ""),
        "that you send": (
            "run; job out/w=1; get r1; run; job out=; run out",
            "out/w",
            "--from-job r1:out/w",
        ),
        "arrives by its own name": ("run; job out/w=1; get r1; run; job out=; run out/w", "", ""),
        "a pattern ignores the data's files": (
            "you .jobdignore=*.csv d/a.csv=1 d/code=1; run d; you d/a.csv=2 d/b.csv=1 d/code=; run",
            "d/a.csv, d/b.csv",
            "--send d",
        ),
        "and their run never started": (
            "you .jobdignore=d/* d/a=1; run d; you d/a=2; lost d; run",
            "d",
            "--send d",
        ),
        "all ignored files in it are gone": (
            "you .jobdignore=raw d/raw/a=1 d/b=1; run d; you d/raw=; run",
            "",
            "",
        ),
        "a named folder had nothing ignored": (
            "you .jobdignore=*.log d/a=1; run d; you d/a.log=1; run",
            "",
            "",
        ),
        "a folder from elsewhere": ("you ../lib/a=1; run ../lib; run", "", ""),
        "that you have changed": (
            "you ../lib/a=1; run ../lib; you ../lib/a=2; run; run",
            "lib",
            "--send ../lib",
        ),
        "and sent again": ("you ../lib/a=1; run ../lib; you ../lib/a=2; run ../lib; run", "", ""),
        "or deleted": ("you ../lib/a=1; run ../lib; you ../lib=; run", "", ""),
        "or that the workspace has dropped": (
            "you ../f=1; run ../f; job f=; you ../f=2; run",
            "",
            "",
        ),
        "unchanged data": (f"{SENT_DATA}; run", "", ""),
        "touched data": (f"{SENT_DATA}; you data/a=1; run", "", ""),
        "data that a job has changed": (f"{SENT_DATA}; job data/a=j data/c=j; run", "", ""),
        "an edit": (f"{SENT_DATA}; you data/a=2; run; run", "data/a", "--send data"),
        "an addition": (f"{SENT_DATA}; you data/d/c=1; run", "data/d/c", "--send data"),
        "a deletion": (f"{SENT_DATA}; you data/a=; run", "data/a", "--send data"),
        "the whole path is gone": (f"{SENT_DATA}; you data=; run", "", ""),
        "the changes were sent": (f"{SENT_DATA}; you data/a= data/b=2; run data; run", "", ""),
        "only one of them": (
            f"{SENT_DATA}; you data/a=2 data/b=2; run data/a; run",
            "data/b",
            "--send data",
        ),
        "their run never started": (
            f"{SENT_DATA}; you data/a=2; lost data; run",
            "data",
            "--send data",
        ),
        "but had nothing new": (f"{SENT_DATA}; lost data; run", "", ""),
        "or a later run has made up for it": (
            f"{SENT_DATA}; you data/a=2; lost data/a; run data; run",
            "",
            "",
        ),
        "the data is no longer ignored": (
            f"{SENT_DATA}; you data/a=2; lost data; you .jobdignore=; run",
            "",
            "",
        ),
        "the workspace has dropped the path": (
            f"{SENT_DATA}; job data=; you data/a=2; run",
            "",
            "",
        ),
        "data that was never sent": (
            "you .jobdignore=data data/a=1; run; you data/a=2; run",
            "",
            "",
        ),
        "the neighbours of a sent file": (
            "you .jobdignore=data data/a=1; run data/a; you data/a=2 data/b=1; run",
            "data/a",
            "--send data/a",
        ),
        "a folder that you have ignored since": (
            "you d/e/a=1; run; you .jobdignore=d d/b=1; run",
            "d/b",
            "--send d",
        ),
        "downloads are no additions": (
            f"{IGNORED_OUT} out/mine=1; run out; job out/w=1; get r1; run",
            "",
            "",
        ),
        "an edit of an ignored download": (
            f"{IGNORED_OUT}; run; job out/w=1; get r1; you out/w=2; run",
            "out/w",
            "--send out/w",
        ),
        "is named once, too": (
            f"{IGNORED_OUT}; run; job out/w=1; get r1; you out/w=2; run; run",
            "",
            "",
        ),
    }
)
def test_the_notice_about_your_files(story, named, flags, pair):
    notices = [it for it in pair.play(story).notices if it.code == "workspace_lacks_files"]
    found = [re.search(r"(?:of|to) (.*?) \(.*add `(.*)`", it.message) for it in notices]
    assert [match.groups() for match in found] == ([(named, flags)] if named else [])


def test_a_named_path_that_the_workspace_has_lost_is_named_each_time(pair):
    pair.play(f"{SENT_DATA}; job data=; run data; run data")
    assert [notice.code for notice in pair.notices] == ["workspace_files_missing"]


def test_data_of_0_8_0_may_have_changed_until_it_is_sent_again(pair):
    pair.play(SENT_DATA)
    (pair.mine / ".jobd-workspace/contents").unlink()
    assert "any changes to data " in pair.play("run").said
    assert not pair.play("run data; run").notices


def test_a_sent_list_of_0_8_0_still_opens(pair):
    pair.play("you a=1; run; job a=j")
    file = pair.theirs.with_name("sent")
    file.write_bytes(msgspec.msgpack.encode(msgspec.msgpack.decode(file.read_bytes())[:-1]))
    assert files_of(pair.play("run").theirs) == "a=j"


def test_a_path_stays_known_while_a_queued_run_may_bring_it(pair):
    pair.is_idle = False
    assert (
        "data/a"
        in pair.play("run; you .jobdignore=data data/a=1; lost data; you data/a=2; lost").said
    )


def test_the_first_line_counts_deletions_and_no_discarded_file(pair):
    pair.play("you a=1 b=1 c=1; run; job c=j out/w=1; get r1; you a= b= c=; run out/w")
    assert "deletes 2 files in the workspace: a, b" in pair.said
    assert "its own version of c, out/w" in pair.said and pair.discarded == ["out/w"]
    assert not pair.play("run").facts


def test_a_replaced_file_gets_a_later_second_and_the_run_waits_for_it(pair, monkeypatch):
    monkeypatch.setattr(time, "time_ns", lambda: 2 * 10**18 + 4 * 10**8)
    monkeypatch.setattr(time, "sleep", (waits := []).append)
    first = int((pair.play("run; you a=1; run").theirs / "a").stat().st_mtime)
    assert not waits
    assert int((pair.play("you a=2; run").theirs / "a").stat().st_mtime) == first + 1
    assert waits == [pytest.approx(0.6, abs=0.05)]


@table(
    {
        "a newer run's files replace your downloads": (
            f"{TWO_MODELS}; run; job out/w=3; get r3",
            "out/same=s out/w=3",
            "out/w=2",
        ),
        "a job's deletion arrives with a replaced file": (
            f"{DOWNLOADED}; run; job out/d= out/w=2; get r2",
            "out/w=2",
            "out/d/a=1 out/w=1",
        ),
        "but not by itself": (f"{DOWNLOADED}; run; job out/d=; get r2", "out/d/a=1 out/w=1", ""),
        "nor without the workspace's answer": (
            f"{DOWNLOADED}; run; job out/d= out/w=2; away; get r2",
            "out/d/a=1 out/w=2",
            "out/w=1",
        ),
        "your deletion there takes nothing here": (
            f"{DOWNLOADED}; delete out/d; run; job; run; job out/w=3; get r3",
            "out/d/a=1 out/w=3",
            "out/w=1",
        ),
        "nor does it after the job has ended": (
            f"{DOWNLOADED}; run; job out/w=2; delete out/d; get r2; run; job out/w=3; get r3",
            "out/d/a=1 out/w=3",
            "out/w=1 out/w=2",
        ),
        "it doesn't protect other files": (
            f"{DOWNLOADED}; delete out/w; run; job out/d= out/w=2; get r2",
            "out/w=2",
            "out/d/a=1 out/w=1",
        ),
        "nor the later files at its path": (
            "run; job out/a=1; delete out; run; job out/a=2 out/w=2; get r2; "
            "run; job out/a= out/w=3; get r3",
            "out/w=3",
            "out/a=2 out/w=2",
        ),
        "an older job takes no newer file": (
            "run; job out/w=1; run; job out/b=2 out/w=2; get r2; get r1",
            "out/b=2 out/w=1",
            "out/w=2",
        ),
        "your edit outlasts a job's deletion": (
            f"{DOWNLOADED}; run; job out/d= out/w=2; you out/d/a=m; get r2",
            "out/d/a=m out/w=2",
            "out/w=1",
        ),
        "a folder that you have emptied goes with its run": (
            f"{DOWNLOADED}; run; job out/d= out/w=2; you out/d/a=; get r2",
            "out/w=2",
            "out/w=1",
        ),
        "a folder that the job still has stays": (
            f"{DOWNLOADED}; run; job out/d/a= out/w=2; get r2",
            "out/d/ out/w=2",
            "out/d/a=1 out/w=1",
        ),
        "your edit of an unchanged file stays": (
            f"{IGNORED_OUT}; run; job out/w=1; get r1; you out/w=m; run; job; get r2",
            "out/w=m",
            "",
        ),
        "unless you force the download": (
            f"{IGNORED_OUT}; run; job out/w=1; get r1; you out/w=m; get r1 --force",
            "out/w=1",
            "out/w=m",
        ),
        "a deleted download returns": ("run; job out/w=1; get r1; you out=; get r1", "out/w=1", ""),
        "your sent file is kept": (
            "you out/w=m; run; job out/w=1; run; job; get r2 --force",
            "out/w=1",
            "out/w=m",
        ),
        "a file that came back unchanged is still yours": (
            "you out/m=1 out/n=1; run; job; get r1; run; job out/m=; get r2",
            "out/m=1 out/n=1",
            "",
        ),
    }
)
def test_the_files_after_a_download(story, files, set_aside, pair):
    pair.play(story)
    assert (files_of(pair.mine), set_aside_in(pair.mine)) == (files, set_aside)


def test_a_run_says_once_that_the_workspace_keeps_a_deleted_download(pair):
    pair.play(f"{DOWNLOADED}; you out=; delete out/w; run")
    assert pair.said == "the workspace keeps its own version of out/d/a, which a job has written"
    assert not pair.play("run").said


def test_a_download_that_is_left_only_here_is_not_sent_back(pair):
    pair.play(f"{DOWNLOADED}; delete out/d; run; job out/w=2; get r2; run")
    assert files_of(pair.theirs) == "out/w=2"


def test_an_edited_file_of_a_replaced_run_is_still_known_as_a_download(pair):
    pair.play(f"{IGNORED_OUT}; {DOWNLOADED}; run; job out/d= out/w=2; you out/d/a=m; get r2; run")
    assert "--send out/d/a" in pair.said


def test_a_file_that_you_restore_from_the_rest_of_a_run_is_yours(pair):
    pair.play(f"{DOWNLOADED}; run; job out/d= out/w=2; get r2; you out/d/a=1; run")
    assert files_of(pair.theirs) == "out/d/a=1 out/w=2"


def test_an_unchanged_download_belongs_to_the_latest_run_of_its_workspace(pair):
    pair.play("run; job out/w=1; get r1; run r1; job; get r2")
    assert Received(pair.mine).job_of("out/w") == "r2"


@pytest.mark.parametrize("has_workspace", [False, True])
def test_a_resume_from_another_folder_says_where_its_files_go(has_workspace, tmp_path):
    spec = {"type": "command", "cmd": "make", "project": "."}
    spec |= {"workspace": {"id": "1" * 26}} if has_workspace else {}
    with collecting_facts() as facts:
        with_all_sets(
            spec,
            tmp_path,
            EarlierJobs(resumed="r1"),
            Sender(None, lambda _: "a" * 64, is_dry_run=True),
        )
    assert any("another folder's workspace" in fact for fact in facts) is has_workspace


def test_a_resume_does_not_start_a_new_workspace(tmp_path):
    spec = {"type": "command", "cmd": "make", "workspace": "."}
    with pytest.raises(Conflict, match="job r1 didn't run in a workspace of"):
        with_all_sets(
            spec, tmp_path, EarlierJobs(resumed="r1"), Sender(None, None, is_dry_run=True)
        )


def test_a_download_transfers_nothing_twice(pair):
    pair.play("run; job out/a=1 out/b=1; get r1; run; job out/b=22; get r2")
    assert (pair.done.files, pair.done.received_bytes) == (2, 2) and not pair.notices


def test_a_folder_that_returns_knows_its_files_and_deletes_none(pair):
    pair.play(f"you scratch=1; {SENT_DATA}; job out/w=1; get r1; you scratch= out= data/a=2")
    LocalWorkspace(pair.mine).forget()
    (local := LocalWorkspace(pair.mine)).return_to(ID)
    assert local.forget_sent(IgnoredPaths(local).deletions()) == ["scratch"]
    assert [notice.code for notice in pair.play("run").notices] == ["workspace_lacks_files"]
    assert "scratch=1" in files_of(pair.theirs)


def test_a_damaged_mark_is_an_error(pair):
    (pair.mine / ".jobd-workspace/workspace.json").write_text('{"id":"x","machine":"","folder":""}')
    with pytest.raises(InvalidInput, match="damaged"):
        LocalWorkspace(pair.mine).mark()
    assert not LocalWorkspace(pair.mine).is_for("x")


def test_only_a_machine_without_an_id_keeps_a_random_one(pair, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(machine, "_machine_id", lambda: b"linux")
    assert not machine.substitute_id()
    monkeypatch.setattr(machine, "_machine_id", lambda: b"")
    local = LocalWorkspace(pair.mine)
    old, of_0_8_0 = local.own_mark(ID), Mark(ID, machine.this_machine(), local.name)
    assert local.is_own(of_0_8_0) and not LocalWorkspace(tmp_path).is_own(old)
    monkeypatch.setattr(local_workspace, "this_machine", lambda: "a new host name")
    assert local.is_own(old) and not local.is_own(of_0_8_0)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "another machine"))
    assert not local.is_own(old)
