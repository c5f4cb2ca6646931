"""The results of earlier jobs don't pass for a new job's, and their folders exist in that job."""

from __future__ import annotations

import posixpath
import subprocess

import msgspec
import pytest

from actors.folders.resuming import version_of
from jobd.files.cache_files import cache_of, name_for, save
from jobd.files.choosing.selection import Selection
from jobd.files.downloads.earlier_downloads import earlier_downloads
from jobd.files.downloads.received import Received
from jobd.files.output_folders import OutputFolders
from jobd.files.outputs import EarlierJobs, Outputs, with_outputs
from jobd.files.sources import prepare, with_sets
from jobd.notices import collecting_facts, reporting_to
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


def send(top, spec, **earlier):
    """Return the files and folders that a job starts with, and the reports about them."""
    sets = {}

    def store(source):
        sets[key := str(len(sets))] = prepare(source)
        return key

    with collecting_facts() as reports:
        files = with_sets(spec, top, store, EarlierJobs(**earlier)).get("files", ())
    paths = {
        posixpath.join(source.get("target", ""), entry.path)
        for source in files
        if "set" in source
        for entry in sets[source["set"]].packed.entries
    }
    reports += [str(said) for sent in sets.values() for said in (*sent.omissions(), *sent.notices)]
    return paths - {".gitignore"}, "\n".join(reports)


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"files": ["."]}, {"out", "out/a"}),
        ({"files": [".gitignore"]}, {"out", "out/a"}),
        ({}, {"out", "out/a"}),
        ({"files": ["."], "artifacts": ["out/*/w", "../top", "/tmp", 1]}, {"out"}),
        (
            {"files": ["."], "artifacts": None, "jobs": {"a": {"artifacts": ["out"]}}},
            {"out"},
        ),
        ({"files": [".", {"dataset": "out"}]}, set()),
        ({"cwd": "/srv"}, set()),
        ({"type": "container"}, set()),
    ],
)
def test_the_folders_of_artifacts_exist_without_their_ignored_files(top, keys, expected):
    write(top, {".gitignore": "out/", "out/a/w": "", "out/b/w": ""})
    assert send(top, {"artifacts": ["./out/a/w", "absent/"]} | keys)[0] == expected


def test_a_folder_that_a_job_has_created_gets_no_empty_stand_in(top):
    write(top, {".gitignore": "out/"})
    download(top, "A", "out/w")
    with Received(top) as received:
        received.add("out", "A")
    spec = {"artifacts": ["out"], "files": ["."]}
    assert not send(top, spec)[0]
    assert not send(top, spec | {"files": [".gitignore"]})[0]
    write(top, {"out/w": "edited"})
    assert not send(top, spec)[0]
    (top / "out/w").unlink()
    assert send(top, spec)[0] == {"out"}


def test_a_folder_that_you_made_has_the_subfolders_that_no_download_has_made(top):
    write(top, {".gitignore": "out/", "out/a/b/.keep": "", "out/models/.keep": ""})
    download(top, "A", "out/a/w", "out/run/w")
    with Received(top) as received:
        received.add("out/run", "A")
    paths, _ = send(top, {"artifacts": ["out"], "files": ["."]})
    assert paths == {"out", "out/a", "out/a/b", "out/models"}


@pytest.mark.parametrize("files", [["."], [".gitignore"]])
def test_a_subfolder_that_is_full_here_is_never_empty_in_the_job(top, files):
    write(top, {".gitignore": "out/", "out/checkpoint-500/w": "", "out/tokenized/train/0": ""})
    assert send(top, {"artifacts": ["out"], "files": files})[0] == {"out"}


@pytest.mark.parametrize("files", [["."], ["train.py"]])
@pytest.mark.parametrize(
    ("keys", "script", "is_warned"),
    [
        ({}, "save(f'out/models/{name}.pt')", True),
        ({"cmd": "python train.py --to=./out/models/w"}, "", True),
        ({"cmd": None, "shell": "python train.py"}, "save('out/models/w')", True),
        ({}, "os.makedirs('out/models/', exist_ok=True)", False),
        ({}, "save_pretrained('out/models'); save('layout/models/w')", False),
        ({"artifacts": ["out", "out/models/"]}, "save('out/models/w')", False),
    ],
)
def test_a_job_that_seems_to_need_such_a_folder_is_warned(top, files, keys, script, is_warned):
    write(top, {".gitignore": "out/", "out/models/mine.pt": "", "train.py": script})
    spec = {"cmd": "python train.py", "artifacts": ["out"], "files": files} | keys
    assert ("--get out/models/" in send(top, spec)[1]) == is_warned


def test_a_build_brings_its_folders_wherever_its_spec_is(top):
    (top / "app/out/models").mkdir(parents=True)
    write(top, {"app/Dockerfile": "FROM scratch"})
    spec = {"type": "container", "build": str(top / "app"), "artifacts": ["out"]}
    assert send(top, spec)[0] == {"out", "out/models"}


def test_a_subfolder_that_is_sent_gets_no_warning(top):
    write(top, {"out/models/mine.pt": ""})
    assert not send(top, {"cmd": "date >out/models/w", "artifacts": ["out"], "files": ["."]})[1]


def test_a_workspace_gets_no_empty_stand_in_for_the_folder_of_a_download(top):
    outputs = Outputs(folders=OutputFolders(("logs", "step-9")), in_workspace=("step-9/w",))
    selection = with_outputs(top, Selection([], {}, []), outputs)
    assert [entry.path for entry in selection.found] == ["logs"]


@pytest.mark.parametrize(("is_terminal", "chars"), [(True, 6), (False, 26)])
def test_a_terminal_gets_the_short_id_of_a_downloads_job(top, is_terminal, chars):
    job_id = "01mbjtrjt2wh9x9rvvxc6qdjdp"
    download(top, job_id, path := f"model/from job {job_id}", "data")
    with reporting_to(print, is_terminal=is_terminal):
        said = send(top, {"files": ["."], "artifacts": {"paths": ["model/"]}})[1]
    assert path in said and f"(from job {job_id[-chars:]})" in said


@pytest.mark.parametrize("source", [".", "model", "model/w"])
def test_a_job_that_starts_with_another_jobs_result_says_so(top, source):
    download(top, "B", "model/w", "data")
    spec = {"files": [source], "artifacts": {"paths": ["model/"]}}
    assert "w (from job B)" in send(top, spec)[1]
    assert send(top, spec, resumed="A")[1]
    assert not send(top, spec, resumed="B")[1]


def test_the_artifacts_of_a_job_take_the_place_of_earlier_downloads(top):
    download(top, "B", "model/900/w", "model/800/ignored.pt", "model/edited", "data")
    write(top, {".gitignore": "*.pt", "model/edited": "by me"})
    paths, said = send(top, {"files": [".", {"job": "A"}]}, artifacts_of={"A": ["model/"]}.get)
    assert paths == {"data", "model", "model/edited"} and "model/900/w" not in said


def test_ignored_data_that_is_added_is_not_reported(top):
    write(top, {".gitignore": "data/", "data/a": "", "code": ""})
    subprocess.run(["git", "init", "-q", top], check=True)
    paths, said = send(top, {"files": [".", "data"]})
    assert paths == {"code", "data/a"} and "data" not in said
