"""Where the changes to the copies of relative volumes arrive, and which copies are refused."""

import json
from pathlib import Path

import pytest

from actors.core.files.listing import FileEntry
from actors.core.job.files.file_sets import keep_files
from actors.core.spec import job_from_mapping
from actors.core.store.state import State
from actors.errors import InvalidSpec
from actors.model import keys
from actors.model.codec import SCHEMA
from jobd.cli.base.failure import Failure
from jobd.cli.jobs.fetching import get_artifacts, with_volumes
from jobd.cli.specs.copied_volumes import with_volumes_as_files
from jobd.cli.specs.documents import relative_paths
from jobd.files.downloads.download import Downloaded
from jobd.files.downloads.sent_sets import Sent
from jobd.files.local_paths import changes_of
from tests.unit.cli.jobs import newest, spec_of
from tests.unit.rules.work import set_level
from tests.unit.tables import cases

HERE = Path("/srv/project")


def copied(level=13, start=".", **keys):
    spec = {"type": "container"} | keys
    folder = Path.cwd() / start
    return with_volumes_as_files(spec, relative_paths(spec), folder, is_resume=False, level=level)


@cases(
    {
        "the current folder": (".", [".:/app"], {"/app": "."}),
        "another name": (".", ["./a/out:/my out/"], {"/my out": "a/out"}),
        "a spec in another folder": ("jobs", ["./a:/a", "../b:/b"], {"/a": "jobs/a", "/b": "b"}),
        "a folder beside yours": (".", ["../out:/o"], {"/o": "out.from-job"}),
        "a folder around yours": (".", ["..:/o"], {"/o": "code.from-job", "/o/project": "."}),
        "other kinds of volumes": (".", ["./a:/a:ro", "b:/b", "/c:/c", "./d:/d"], {"/d": "d"}),
    }
)
def test_where_the_changes_arrive(start, volumes, homes, monkeypatch, capsys):
    monkeypatch.setattr(Path, "cwd", lambda: Path("/code/project"))
    assert changes_of(copied(start=start, volumes=volumes)) == homes
    assert capsys.readouterr().err == ""


def test_the_changes_come_home_if_the_version_of_the_cluster_is_unknown():
    assert changes_of(copied(level=None, volumes=["./out:/out"])) == {"/out": "out"}


OUT, OTHER = {"path": "/out", "to": "out"}, {"path": "/other", "to": "other"}


@cases(
    {
        "none": (None, {"paths": [], "changes": [OUT]}),
        "a list": (["a"], {"paths": ["a"], "changes": [OUT]}),
        "those of a resume": (
            {"paths": [], "keep": "1d", "changes": [OUT | {"to": "old"}, OTHER]},
            {"paths": [], "keep": "1d", "changes": [OTHER, OUT]},
        ),
        "malformed ones": ({"changes": 1}, {"changes": 1}),
    }
)
def test_the_changes_join_other_artifacts(given, joined):
    assert copied(volumes=["./out:/out"], artifacts=given)["artifacts"] == joined


@cases(
    {
        "a read-only volume": ({"volumes": ["./a:/a:ro"], "placement": {"pool": "p"}}, ""),
        "an upgrade": ({"volumes": ["./a:/a"], "level": 12}, "until all nodes are upgraded"),
    }
)
def test_where_nothing_comes_back(keys, words, capsys):
    assert "artifacts" not in copied(**keys)
    said = capsys.readouterr().err
    assert f"./a won't come back {words}" in said if words else not said


def test_a_download_knows_what_was_sent_to_a_volume(tmp_path):
    entries = [{"set": "a" * 64, "target": "/out"}, {"set": "b" * 64, "target": "/"}]
    spec = {"files": entries, "artifacts": {"changes": [OUT]}}
    sent = Sent(spec, tmp_path).everything
    assert [sent.may_have(FileEntry(path, "file")) for path in ("out/a", "a")] == [True, False]


def test_a_run_notes_the_files_of_its_volumes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "o[1]").touch()
    assert with_volumes(None, copied(volumes=["./a:/a:ro"])) is None
    before = with_volumes(None, copied(volumes=["./o[1]:/a"]))
    assert (before.paths, before.volumes, list(before.versions)) == ((), ["o[1]"], ["o[1]"])


@cases(
    {
        "Docker's line": ({}, False, True),
        "with a slash": ({"cwd": "/app/"}, False, True),
        "beside a named volume": ({"volumes": [".:/app", "hf:/app/cache"]}, False, True),
        "only a checkpoint": ({"checkpoint": {}}, False, False),
        "another directory": ({"cwd": "/srv"}, False, False),
        "the job's own folder": ({"volumes": [".:/jobd/work"], "cwd": "/jobd/work"}, False, False),
        "another copy in that folder": ({"volumes": [".:/app", "./a:/jobd/work/a"]}, False, False),
        "in a named volume": ({"volumes": [".:/v/app", "v:/v"], "cwd": "/v/app"}, False, False),
        "with other files": ({"files": ["data"]}, False, False),
        "in a pool": ({"placement": {"pool": "k8s"}}, False, False),
        "a resume": ({}, True, False),
    }
)
def test_a_resumable_job_is_refused_only_if_its_node_would_refuse_it(keys, is_resume, is_refused):
    spec = {"type": "container", "volumes": [".:/app"], "cwd": "/app"}
    spec |= {"checkpoint": {"folder": True}} | keys
    try:
        sent = with_volumes_as_files(
            spec, relative_paths(spec), HERE, is_resume=is_resume, level=13
        )
    except Failure as failure:
        assert is_refused and "`-v .:/jobd/work -w /jobd/work`" in failure.remedy
    else:
        assert not is_refused and sent["files"][0]["source"] == "."


@pytest.mark.parametrize(("level", "homes"), [(SCHEMA, {"/out": "out"}), (12, {})])
def test_a_job_on_another_machine_brings_changes_home_once_its_cluster_can(
    level, homes, served, jobctl, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    Path("out").mkdir()
    set_level(served, level)
    jobctl("run", "-d", "--image", "alpine", "-v", "./out:/out", code=0)
    assert changes_of(spec_of(served, newest(served))) == homes


@pytest.mark.parametrize(("home", "words"), [("out", "out"), (".", "this folder")])
def test_a_run_names_the_volumes_whose_changes_have_arrived(home, words, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    before = with_volumes(None, copied(volumes=[f"./{home}:/a", "./idle:/b"]))
    done = Downloaded(1, 2, 2, ("idle/**",))
    monkeypatch.setattr("jobd.cli.jobs.fetching.fetch", lambda *_, **__: (done, None, None))
    job = {"id": "a", "state": "succeeded", "started_at": "now"}
    arrival = get_artifacts(None, job, before)
    assert (arrival.fact, arrival.unmatched) == (f"Downloaded the changes to {words} (2 B).", [])


def test_a_pod_gets_a_relative_volume_only_as_a_copy(served, jobctl, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("out").mkdir()
    spec = {"name": "a", "type": "container", "image": "a", "placement": {"pool": "k8s"}}
    Path("a.yaml").write_text(json.dumps(spec | {"volumes": ["./out:/app"], "cwd": "/app"}))
    jobctl("run", "-d", "-f", "a.yaml", code=0)
    assert changes_of(spec_of(served, newest(served))) == {"/app": "out"}
    with pytest.raises(InvalidSpec, match="give a relative path"):
        job_from_mapping(spec | {"volumes": ["./out:/out", "cache:/cache"]}, now_ms=0)
    unsent = job_from_mapping(spec | {"volumes": ["./out:/out"]}, now_ms=0)
    with pytest.raises(InvalidSpec, match="submit the spec with jobctl"):
        keep_files(State(), keys.spec("a"), unsent)
