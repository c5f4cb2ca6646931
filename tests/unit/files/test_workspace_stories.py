"""What a run finds in its workspace, what it says about your files, and what a download brings."""

from __future__ import annotations

import shutil
import time

import msgspec
import pytest

from actors.errors import Conflict, InvalidInput
from jobd.client.workspace_runs import Sender, with_all_sets
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import listing_sent_from, stored_listing
from jobd.files.outputs import EarlierJobs
from jobd.files.workspaces import ignored_sets, local_workspace
from jobd.files.workspaces.local_workspace import LocalWorkspace, Mark
from jobd.notices import collecting_facts
from jobd.system import machine
from tests.support.tables import table
from tests.unit.files.workspace_pair import (
    DOWNLOADED,
    ID,
    IGNORED_OUT,
    SENT_DATA,
    TWO_MODELS,
    files_of,
    pair,
    set_aside_in,
)

__all__ = ["pair"]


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
        "it sets a job's version aside": ("you a=1; run; job a=j; you a=; run", "", "a=j"),
        "only once": ("you a=1; run; you a=; run; job a=j; run", "a=j", ""),
        "and spares a job's files in that folder": (
            "you d/a=1; run; job d/b=j; you d=; run",
            "d/b=j",
            "",
        ),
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
        "sent data gets your edits and additions": (
            f"{SENT_DATA}; you data/a=2 data/d/c=1; run",
            "data/a=2 data/b=1 data/d/c=1",
            "",
        ),
        "also after a lost run": (f"{SENT_DATA}; you data/a=2; lost; run", "data/a=2 data/b=1", ""),
        "but a job's changes there stay": (
            f"{SENT_DATA}; job data/a=j data/c=j; you data/b=2; run",
            "data/a=j data/b=2 data/c=j",
            "",
        ),
        "a pattern for files is no different": (
            "you .gitignore=*.csv d/a.csv=1; run d; you d/a.csv=2 d/b.csv=1 e.csv=1; run",
            "d/a.csv=2 d/b.csv=1",
            "",
        ),
        "a sent file doesn't bring its neighbours": (
            "you .gitignore=data data/a=1; run data/a; you data/a=2 data/b=1; run; run",
            "data/a=2",
            "",
        ),
        "a folder that Git has come to ignore still belongs": (
            "you .gitignore=*.pt d/a=1 d/w.pt=1; run; you .gitignore=d\\n*.pt d/a=2 d/b=1; run",
            "d/a=2 d/b=1",
            "",
        ),
        "and so does such a file": ("you a=1; run; you .gitignore=a; run; you a=2; run", "a=2", ""),
        "and a folder from elsewhere": (
            "you ../lib/a=1; run ../lib; you ../lib/a=2 ../lib/b=1; run",
            "lib/a=2 lib/b=1",
            "",
        ),
        "until the project has its own": ("you ../f=1; run ../f; you f=2 ../f=3; run", "f=2", ""),
        "even after its absence": (
            "you ../f=1; run ../f; you ../f=; run theirs; you ../f=2; run",
            "f=2",
            "",
        ),
        ".jobdignore ends that, and deletes nothing": (
            f"{SENT_DATA}; you .jobdignore=data data/a=2 data/b= data/c=1; run",
            "data/a=1 data/b=1",
            "",
        ),
        "also for a part": (
            f"{SENT_DATA}; you .jobdignore=a data/a=2 data/b=2; run",
            "data/a=1 data/b=2",
            "",
        ),
        "and for downloads": (
            f"{DOWNLOADED}; you .jobdignore=out out/w=2 out/d= out/new=1; run",
            "out/d/a=1 out/w=1",
            "",
        ),
        "credentials stay as they were sent": ("you k.pem=1; run k.pem; run", "k.pem=1", ""),
        "also with a new time": ("you k.pem=1; run k.pem; you k.pem=1; run; run", "k.pem=1", ""),
        "but are set aside once they have changed": (
            "you k.pem=1; run k.pem; you k.pem=1; run; you k.pem=2; run; run",
            "",
            "k.pem=1",
        ),
        "even if that run is lost": (
            "you k.pem=1; run k.pem; you k.pem=2; lost; run",
            "",
            "k.pem=1",
        ),
        "unless you send them": ("you k.pem=1; run k.pem; you k.pem=2; run k.pem", "k.pem=2", ""),
        "a login file counts too": (
            "you .gitignore=*.json token.json=1; run token.json; you token.json=2; run",
            "",
            "token.json=1",
        ),
        "as does one from elsewhere": (
            "you ../.aws/config=1; run ../.aws/config; you ../.aws/config=2; run",
            "",
            "config=1",
        ),
        "new credentials among your data stay here": (
            f"{SENT_DATA}; you data/k.pem=1 data/token.json=1 data/kaggle.json=1; run",
            "data/a=1 data/b=1",
            "",
        ),
        "naming the path confirms a deletion there": (
            f"{SENT_DATA}; you data/a=; run data",
            "data/b=1",
            "data/a=1",
        ),
        "a named path returns if it was deleted as a whole": (
            f"{SENT_DATA}; delete data; run; run data",
            "data/a=1 data/b=1",
            "",
        ),
        "data that is no longer ignored gets your deletions": (
            f"{SENT_DATA}; you .gitignore=; run; you data=; run",
            "",
            "",
        ),
        "an ignored download gets your edits and additions": (
            f"{IGNORED_OUT}; {DOWNLOADED}; you out/w=2 out/d/b=1 out/e/c=1; run",
            "out/d/a=1 out/d/b=1 out/e/c=1 out/w=2",
            "out/w=1",
        ),
        "but the files that its folder had before stay here": (
            f"{IGNORED_OUT} out/raw/a=1 out/old=1; {DOWNLOADED}; you out/old=2 out/raw/b=1; run",
            "out/d/a=1 out/w=1",
            "",
        ),
        "a folder with your own code keeps Git's rules": (
            "you .gitignore=*.db out/code=1; run; job out/w=1 out/d/a=1; get r1; "
            "you out/a.db=1 out/d/b.db=1; run",
            "out/code=1 out/d/a=1 out/d/b.db=1 out/w=1",
            "",
        ),
        "a placeholder is no code": (
            "you .gitignore=*.db out/README=1; run; job out/w=1; get r1; you out/a.db=1; run",
            "out/README=1 out/a.db=1 out/w=1",
            "",
        ),
        "a single download doesn't bring its neighbours": (
            f"{IGNORED_OUT}; run; job out/w=1; get r1 out/w; you out/w=2 out/b=1; run",
            "out/w=2",
            "out/w=1",
        ),
        "your own file that equals a result gets your edits too": (
            f"{IGNORED_OUT} out/w=1; run; job out/w=1; get r1; run; you out/w=2; run",
            "out/w=2",
            "out/w=1",
        ),
        "a lost download stays away": ("run; job out/w=1; get r1; run; job out=; run", "", ""),
        "unless you send its folder": (
            "run; job out/w=1 out/a=1; get r1; run; job out/w= out/a=2; run out",
            "out/a=2 out/w=1",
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
            "run; job out/w=1; get r1; you out/w=; run theirs; job out/w=; you out/w=1; run",
            "out/w=1",
            "",
        ),
        "a foreign download fills a gap": ("run; get x out/w=x; run", "out/w=x", ""),
        "also if it is ignored": (f"{IGNORED_OUT}; run; get x out/w=x; run", "out/w=x", ""),
        "or equals a result": ("run; job out/w=1; get x out/w=1; run", "out/w=1", ""),
        "and then lags like any other": (
            "get x out/w=x; run; job out/w=1; run; run",
            "out/w=1",
            "",
        ),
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
    assert not pair.play(story).refusal
    assert (files_of(pair.theirs), set_aside_in(pair.theirs)) == (files, set_aside)
    assert set_aside or "workspace_files_replaced" not in pair.said


def test_a_path_that_the_workspace_has_lost_is_named_once(pair):
    pair.play(f"{SENT_DATA}; delete data; run")
    assert [notice.code for notice in pair.notices] == ["workspace_files_missing"]
    assert not pair.play("run").said


def test_a_file_that_you_touch_gets_a_new_time(pair):
    before_ns = (pair.play("you a=1; run").theirs / "a").stat().st_mtime_ns
    assert (pair.play("you a=1; run").theirs / "a").stat().st_mtime_ns > before_ns


def test_a_link_to_a_download_gets_no_warning(pair):
    assert not pair.play(f"{DOWNLOADED}; you out/latest->w; run").notices


@pytest.mark.parametrize("story", ["you data=; run theirs", "you .jobdignore=data data=; run"])
def test_a_volume_sets_aside_the_data_that_only_the_workspace_has(story, pair):
    pair.play(f"{SENT_DATA}; {story}").keys = {"volumes": ["cache:data"]}
    assert set_aside_in(pair.play("run").theirs) == "data/a=1 data/b=1"
    assert not pair.play("job data/new=1; run").notices


def test_so_does_a_volume_inside_a_folder_that_the_workspace_has_kept(pair):
    pair.play("you .gitignore=data data/a=1 data/d/b=1; run data; you data=; run theirs")
    pair.keys = {"volumes": ["cache:data/d"]}
    assert set_aside_in(pair.play("run").theirs) == "data/d/b=1"
    assert not pair.play("job data/d/new=1; run").notices


@table(
    {
        "a volume": (f"{SENT_DATA}; you data=; run theirs", "data"),
        "changed credentials": ("you k.pem=1; run k.pem; you k.pem=2", "k.pem"),
    }
)
def test_a_node_of_the_previous_release_deletes_nothing_for(story, path, pair):
    pair.play(story).keys, pair.is_upgraded = {"volumes": ["cache:data"]}, False
    with pytest.raises(Conflict, match=f"set {path} aside only once all nodes are upgraded"):
        pair.run()
    shutil.rmtree(pair.theirs / "data", ignore_errors=True)
    assert not pair.play("job k.pem=; run").refusal


def test_a_run_says_once_why_it_lacks_your_changed_credentials(pair):
    pair.play("you k.pem=1; run k.pem").mine.joinpath("k.pem").chmod(0o700)
    assert not pair.play("run").said
    assert "changed credentials need --send" in pair.play("you k.pem=2; run").said
    assert not pair.play("run").said


def test_git_is_not_blamed_for_an_addition_outside_the_project(pair):
    assert not pair.play("you a=1 ../lib/a=1; run ../lib; you ../lib/b=1; run").said


@pytest.mark.parametrize("story", [SENT_DATA, f"{IGNORED_OUT}; {DOWNLOADED}"])
def test_a_project_may_have_only_ignored_files(story, pair):
    assert not pair.play(story).notices and not pair.play("run").notices


@pytest.mark.parametrize("story", ["run; job out/w=", "away"])
def test_a_build_gets_a_download_that_the_workspace_may_have_lost(story, pair):
    pair.play(f"you Dockerfile=FROM; {DOWNLOADED}; {story}")
    pair.keys = {"type": "container", "build": {"context": "."}}
    context = {entry.path for entry in listing_sent_from(pair.lost()["build"]["set"], pair.mine)}
    assert "out/w" in context and ("out/d/a" in context) is (story == "away")


@pytest.mark.parametrize("named", [(), ("out",)])
def test_a_build_gets_a_download_only_if_you_name_it(named, pair):
    pair.play(f"you Dockerfile=FROM; {DOWNLOADED}").keys = {
        "type": "container",
        "build": {"context": "."},
    }
    context = listing_sent_from(pair.lost(*named)["build"]["set"], pair.mine)
    assert ("out/w" in [entry.path for entry in context]) is bool(named)


def test_naming_a_folder_sends_no_download_that_the_workspace_has(pair):
    sets = [entry["set"] for entry in pair.play(DOWNLOADED).lost("out")["files"][:2]]
    assert [stored_listing(digest, None) for digest in sets] == [[], []]


def test_a_command_gets_your_changes_to_the_ignored_files_of_a_build(pair):
    pair.keys = {"type": "container", "build": {"context": "."}}
    pair.play(
        "you .gitignore=*.bin Dockerfile=FROM a.bin=1 b.bin=1 c.bin=1; run; job a.bin=1 c.bin=1"
    )
    pair.keys = {}
    assert "renamed c.bin," in pair.play("you a.bin=2 c.bin=; run").refusal
    assert files_of(pair.play("run mine").theirs, "*.bin") == "a.bin=2"


def test_a_command_gets_the_ignored_files_that_you_add_after_a_build(pair):
    pair.keys = {"type": "container", "build": {"context": "."}}
    pair.play("you .gitignore=*.bin .dockerignore=no.bin Dockerfile=FROM old.bin=1; run").keys = {}
    assert "gets new.bin too" in pair.play("you new.bin=1 no.bin=1; run").said
    assert files_of(pair.theirs, "*.bin") == "new.bin=1"


def test_a_new_time_is_no_edit_of_a_build_s_ignored_file(pair):
    pair.keys = {"type": "container", "build": {"context": "."}}
    pair.play("you .gitignore=*.bin Dockerfile=FROM a.bin=1; run; job a.bin=j").keys = {}
    assert files_of(pair.play("you a.bin=1; run").theirs, "*.bin") == "a.bin=j"


def test_an_edit_of_a_download_gets_no_warning(pair):
    assert not pair.play(f"{DOWNLOADED}; you out/w=2; run").said


@table(
    {
        "a path in .jobdignore": (
            f"{SENT_DATA}; you .jobdignore=data data/a=2",
            "changes to data stay here",
        ),
        "an ignored addition": (f"{SENT_DATA}; you data/d/c=1", "gets data/d/c too"),
        "a foreign download": ("run; get x out/w=x", "gets your download of out/w"),
        "an old checkpoint": ("run; job out/w=1; run; job out/w=; get r1", "no longer has"),
    }
)
def test_a_run_says_once_what_becomes_of(story, words, pair):
    assert words in pair.play(f"{story}; run").said and not pair.notices
    assert not pair.play("run").said


@pytest.fixture
def large_data(pair, monkeypatch):
    monkeypatch.setattr(ignored_sets, "_LARGE_FILES", 2)
    monkeypatch.setattr(ignored_sets, "SETTLED_NS", -(10**9))
    return pair.play(f"{SENT_DATA}; run")


@pytest.mark.parametrize("flags", ["", "data"])
def test_nobody_reads_a_large_folder_that_has_not_changed(flags, large_data):
    large_data.play(f"run {flags}; you code=1; run {flags}")
    assert "data" not in large_data.read and large_data.spared == {"data"}
    assert files_of(large_data.theirs) == "code=1 data/a=1 data/b=1"


@table(
    {
        "an edit": ("you data/a=2; run", "data/a=2 data/b=1"),
        "an edit whose first run is lost": ("you data/a=2; lost; run", "data/a=2 data/b=1"),
        "an addition": ("you data/d/c=1; run", "data/a=1 data/b=1 data/d/c=1"),
        "a deletion": ("you data/c=1; run; you data/a=; run mine; run", "data/b=1 data/c=1"),
        "a run for later": ("queue; you data/a=2; run; turn; run", "data/a=2 data/b=1"),
        "a part that is no longer withheld": (
            "you .jobdignore=c data/c=1; run; run; you .jobdignore=; run",
            "data/a=1 data/b=1 data/c=1",
        ),
        "a deletion of the whole there": ("delete data; run data", "data/a=1 data/b=1"),
    }
)
def test_a_large_folder_gets(story, files, large_data):
    assert files_of(large_data.play(story).theirs) == files and not large_data.refusal


def test_a_large_folder_is_read_again_while_a_file_may_change_unnoticed(large_data, monkeypatch):
    monkeypatch.setattr(ignored_sets, "SETTLED_NS", 60 * 10**9)
    assert "data" in large_data.play("you data/a=2; run; run").read


def test_a_sent_list_of_0_8_0_still_opens(pair):
    pair.play("you a=1; run; job a=j")
    file = pair.theirs.with_name("sent")
    file.write_bytes(msgspec.msgpack.encode(msgspec.msgpack.decode(file.read_bytes())[:-1]))
    assert files_of(pair.play("run").theirs) == "a=j"


def test_the_first_line_counts_deletions(pair):
    pair.play("you a=1 d/b=1; run; you a= d=; run")
    assert pair.said == "the run deletes 2 files in the workspace: a, d/b"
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
            f"{IGNORED_OUT}; run; job out/w=1; get r1; queue; you out/w=m; turn; job; get r2",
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


def test_a_download_that_is_left_only_here_is_not_sent_back(pair):
    pair.play(f"{DOWNLOADED}; delete out/d; run; job out/w=2; get r2; run")
    assert files_of(pair.theirs) == "out/w=2"


def test_an_edited_file_of_a_replaced_run_still_belongs_to_the_project(pair):
    pair.play(f"{IGNORED_OUT}; {DOWNLOADED}; run; job out/d= out/w=2; you out/d/a=m; get r2; run")
    assert files_of(pair.theirs) == "out/d/a=m out/w=2"


def test_a_file_that_you_restore_from_the_rest_of_a_run_is_yours(pair):
    pair.play(f"{DOWNLOADED}; run; job out/d= out/w=2; get r2; you out/d/a=1; run")
    assert files_of(pair.theirs) == "out/d/a=1 out/w=2"


def test_an_unchanged_download_belongs_to_the_latest_run_of_its_workspace(pair):
    pair.play("run; job out/w=1; get r1; run r1; job; get r2")
    assert Received(pair.mine).job_of("out/w") == "r2"


@pytest.mark.parametrize("has_workspace", [False, True])
def test_a_resume_from_another_folder_says_where_its_files_go(has_workspace, tmp_path):
    spec = {"type": "command", "cmd": "make", "project": ".", "checkpoint": {"folder": False}}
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


def test_a_folder_that_returns_knows_its_files_and_asks_before_it_deletes_any(pair):
    pair.play(f"you scratch=1; {SENT_DATA}; job out/w=1; get r1; you scratch= out= data/a=2")
    LocalWorkspace(pair.mine).forget()
    LocalWorkspace(pair.mine).return_to(ID)
    assert "deleted or renamed out, scratch," in pair.play("run").refusal
    assert files_of(pair.play("run theirs").theirs) == "data/a=2 data/b=1 out/w=1 scratch=1"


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


@pytest.mark.parametrize("path", ["creds.json", "data/creds.json", "../shared/a/creds.json"])
def test_a_likely_name_among_your_files_needs_an_answer(pair, path):
    story = f"{SENT_DATA}; you ../shared/b=1; run ../shared; you {path}=1; run"
    assert "creds.json may contain credentials" in pair.play(story).refusal


def test_a_likely_name_among_your_downloads_needs_none(pair):
    assert not pair.play("run; job out/id_to_token.json=j; get r1; run").refusal
