"""`jobctl run --resume` starts from the spec of the old job."""

from __future__ import annotations

import shlex
from pathlib import Path

import pytest

from actors.core.files.workspace_update import LOCAL_STATE
from actors.core.job import Ending
from actors.core.store.txn import Txn
from actors.core.text.unmatched import unmatched_note
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.file_set import FileSet
from actors.model.job_files import ArtifactRecord
from actors.model.leftovers import LeftFiles, Leftovers
from jobd.client import Client
from jobd.client.endpoints import Ops
from jobd.client.spec_changes import changed
from tests.unit.cli.jobs import newest, spec_of
from tests.unit.http.jobs import submit
from tests.unit.jobs.file_sets import A
from tests.unit.rules.work import set_level

pytestmark = pytest.mark.sampled

SCRIPT = '# /// script\n# dependencies = ["six==%s"]\n# ///\n'


@pytest.fixture
def run(served, jobctl, tmp_path, monkeypatch):
    """Run a job that fails, and return its spec and the messages."""
    monkeypatch.chdir(tmp_path)
    Path("t.py").write_text(SCRIPT % 1)

    def call(line, command="run -d"):
        ran = jobctl(*shlex.split(f"{command} {line}"), code=0)
        job_id = ran.text.strip()
        served.do(lambda: served.node.run(job_id, code=1))
        spec = spec_of(served, job_id)
        if "files" in spec:  # without the list of changes, which only a resume has
            spec["files"] = [each for each in spec["files"] if each.get("target") != LOCAL_STATE]
        return spec, ran.err

    return call


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "then", "meant"),
    [
        ("--checkpoint -e A=1 ls", "-e B=2 --retry 0", "--checkpoint -e A=1 -e B=2 --retry 0 ls"),
        ("--resumable --get m ls -l", "-- du", "--resumable --get m du"),
        ("--resumable ls -l", "'du -s'", "--resumable 'du -s'"),
        ("--resumable --input null ls", "", "--resumable --input null ls"),
        ("--resumable --timeout 1h ls", "--set timeout=null", "--resumable ls"),
        ("--resumable --image a ls", "--image b", "--resumable --image b ls"),
        ("--resumable --image a ls", "-- du -s", "--resumable --image a du -s"),
        ("--resumable -t python t.py 1", "t.py 2", "--resumable -t python t.py 2"),
        ("--resumable --send . -t python t.py", "--send .", "--resumable --send . -t python t.py"),
        ("--resumable --send . ls", "--send ./", "--resumable --send ./ ls"),
        ("--resumable --project . -t python t.py", "--project .", None),
        ("--resumable --project . make", "--project .", None),
        ("--resumable --project . make", "--send .", None),
        (
            "--resumable --project . make",
            "--send requirements.txt",
            "--resumable --project . --send requirements.txt make",
        ),
        ("--resumable --send . make", "--project .", "--resumable --project . make"),
    ],
)
def test_a_resume_equals_the_whole_command(run, first, then, meant):
    Path("requirements.txt").write_text("idna==1")
    run(f"--name j {first}")
    Path("t.py").write_text(SCRIPT % 2)
    Path("requirements.txt").write_text("idna==2")
    assert run(f"--resume j {then}")[0] == run(f"--name j {meant or first}")[0]


def test_a_node_and_a_pool_replace_each_other():
    on_node, in_pool = {"placement": {"node": "pc"}}, {"placement": {"pool": "big"}}
    assert (changed(on_node, in_pool), changed(in_pool, on_node)) == (in_pool, on_node)


@pytest.mark.slow
def test_a_new_project_replaces_only_the_values_of_the_old_project(run):
    whole = "--name j --resumable --project . --set 'dependencies=[own==1]' -e A=1 -t python t.py"
    Path("requirements.txt").write_text("--index-url https://old.example\nidna<2\nown==1\ngone==1")
    Path(".python-version").write_text("3.11")
    run(whole)
    Path("requirements.txt").write_text("idna>=2")
    Path(".python-version").write_text("3.12")
    spec, _ = run("--resume j --project .")
    assert spec["backend"]["dependencies"] == ["six==1", "idna>=2", "own==1"]
    assert spec == run(whole)[0]


@pytest.mark.slow
def test_a_project_without_marks_replaces_all_pins(run):
    Path("requirements.txt").write_text("idna==2")
    run("--name j --checkpoint -e JOBD_PROJECT=== --set 'dependencies=[own==1]' -t python t.py")
    spec, _ = run("--resume j --project .")
    assert spec["backend"]["dependencies"] == ["six==1", "idna==2"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "meant"),
    [
        ("--project . make", None),
        ("--project . -t python t.py", None),
        ("--project . --resumable -e A=1 make", None),
        ("--project . --set dependencies=[own] -e UV_INDEX=https://own.example make", None),
        ("--send . make", "--project . make"),
    ],
)
def test_a_project_replaces_its_copy_in_a_printed_spec(run, jobctl, first, meant):
    Path(".jobdignore").write_text("j.yaml")
    Path("requirements.txt").write_text("--extra-index-url https://a.example\nidna<2\nrich==1")
    Path(".python-version").write_text("3.11")
    run(f"--name j {first}")
    Path("j.yaml").write_text(jobctl("get", "j", "--spec", code=0).text)
    Path("module.py").write_text("edited = True")
    Path("requirements.txt").write_text("--extra-index-url https://a.example\nidna>=2\nrich==2")
    Path(".python-version").write_text("3.12")
    spec, expected = run("-f j.yaml --project .")[0], run(f"--name j {meant or first}")[0]
    assert _sets(spec) == _sets(expected)
    assert (spec["backend"], spec["environment"]) == (expected["backend"], expected["environment"])


@pytest.mark.slow
def test_an_older_copy_of_a_file_never_hides_an_edit(run):
    run("--resumable --send . make train")
    run("--resume train --send t.py")
    Path("t.py").write_text("edited")
    spec, _ = run("--resume train --send .", "job create")
    assert _sets(spec) == _sets(run("--send . --send t.py ls")[0])


def _sets(spec):
    return [(each["set"], each.get("target")) for each in spec["files"]]


@pytest.mark.slow
@pytest.mark.parametrize("then", ["--send .", "--send src", "--project ."])
def test_any_flag_replaces_the_modules_and_the_script_of_a_project(run, then):
    Path("src").mkdir()
    Path("requirements.txt").write_text("idna==1")
    Path("src/t.py").write_text("VERSION = 1")
    run(whole := "--name j --resumable --project . -t python src/t.py")
    Path("src/t.py").write_text("VERSION = 2")
    spec, expected = run(f"--resume j {then}")[0], run(whole)[0]
    assert (spec["backend"], _sets(spec)[0]) == (expected["backend"], _sets(expected)[0])


@pytest.mark.slow
def test_a_single_module_replaces_its_copy_in_a_project(run):
    Path("src/a").mkdir(parents=True)
    Path("requirements.txt").touch()
    Path("src/a/b.py").touch()
    run("--name j --resumable --project . -t python t.py")
    spec, _ = run("--resume j --send src/a/b.py")
    assert [target for _, target in _sets(spec)] == [None, "a", "src/a"]


@pytest.mark.slow
@pytest.mark.parametrize("job", ["-t python t.py", "make"])
def test_a_project_replaces_the_files_that_were_sent_since(run, job):
    Path("requirements.txt").touch()
    run(f"--name j --resumable --project . {job}")
    run("--resume j --send t.py")
    run("--resume j --send .")
    Path("t.py").write_text("edited = True")
    spec, _ = run("--resume j --project .")
    assert set(_sets(spec)) == set(_sets(run("--send . --send t.py ls")[0]))


@pytest.mark.slow
def test_an_ignored_folder_is_not_sent_again_with_its_parent(run, jobctl):
    Path("data").mkdir()
    Path(".jobdignore").write_text("data/")
    first, _ = run("--resumable --send . --send data ls")
    Path("data/new").touch()
    assert "you have changed data/new" in jobctl("run", "--resume=ls", "--send=.", code=76).err
    assert _sets(run("--resume ls --send . --use theirs")[0]) == _sets(first)


def test_a_job_that_is_named_after_its_script_is_resumed_without_the_suffix(run):
    run("--resumable python t.py")
    assert run("--resume t")[0]["name"] == "t.py"


@pytest.mark.slow
@pytest.mark.parametrize(("source", "target"), [("t.py", "src/main.py"), (".", "src")])
def test_a_path_keeps_its_target(run, source, target):
    run(first := f"--resumable --set 'files=[{{source: {source}, target: {target}}}]' ls")
    Path("t.py").write_text("edited")
    assert run(f"--resume ls --send {source}")[0] == run(first)[0]


@pytest.mark.slow
def test_a_script_that_is_too_large_for_a_spec_is_sent_again(run):
    Path("t.py").write_text("#" * 60_000)
    run(first := "--resumable --send . -t python t.py")
    Path("t.py").write_text("#" * 60_001)
    assert run("--resume t.py --send .")[0]["files"][-1] == run(first)[0]["files"][-1]


@pytest.mark.slow
def test_a_resume_by_name_says_what_its_job_and_the_job_before_it_have_saved(served, jobctl, run):
    def save(path):
        job_id = jobctl("run", "-d", "--resumable", "--name=train", "false", code=0).text.strip()
        left = Leftovers((LeftFiles("folder", 1, "n1", (path,), 1, 1, 0),), has_state=True)
        attempt = served.do(served.node.start, job_id)
        served.do(served.node.end, attempt, Ending("failed", "exit", 1, left=left))
        return job_id

    set_level(served, SCHEMA)
    night, crash = save("epoch-50.pt"), save("args.yaml")
    said = run("--resume train")[1]
    assert f"job {crash} saved args.yaml; the job before it, {night}, saved epoch-50.pt" in said
    save("last.pt"), save("last.pt")
    assert "the job before it" not in run("--resume train")[1]  # there is nothing to compare


def test_a_resume_has_the_last_timeout(served, jobctl, run):
    jobctl("run", "-d", "--checkpoint", "--timeout", "1s", "ls")
    jobctl("job", "update", old := newest(served), "--timeout", "1m")
    served.do(lambda: served.node.run(old, code=1))
    assert run("--resume ls")[0]["timeout_ms"] == 60_000


@pytest.mark.slow
@pytest.mark.parametrize("whole", ["-- du", "-f job.yaml"])
def test_a_whole_spec_names_the_keys_that_it_drops(run, whole):
    Path("job.yaml").write_text("{name: j, type: command, cmd: du}")
    run("--checkpoint --get model -e LR=3 ls -l")
    spec, said = run(f"--resume ls {whole}")
    assert "of the old job: artifacts, environment.LR; " in said
    assert "artifacts" not in spec


def test_a_resume_asks_about_no_edit_that_it_sends(run):
    run("--name j --resumable --send . ls")
    Path("t.py").write_text(SCRIPT % 2)
    run("--resume j --send t.py")


@pytest.mark.parametrize(
    "sending", ["--send . ls", "--project . make", "--send t.py -t python t.py"]
)
def test_your_version_of_a_resume_is_the_whole_command(run, sending):
    Path("requirements.txt").touch()
    run(f"--name j --resumable {sending}")
    Path("t.py").write_text(SCRIPT % 2)
    assert run("--resume j --use mine")[0] == run(f"--name j --resumable {sending}")[0]


def test_a_resume_takes_one_answer_for_all_edits(run, jobctl):
    run("--name j --resumable --send . ls")
    Path("t.py").write_text(SCRIPT % 2)
    Path("new").touch()
    said = jobctl("run", "--resume=j", "--use=mine", "--use=theirs:new", code=76).err
    assert "all of your edits or none" in said


@pytest.mark.parametrize(
    "line",
    ["run --use mine ls", "run --use ours --workspace . ls", "run --use mine: --workspace . ls"],
)
def test_an_answer_must_make_sense(run, jobctl, line):
    assert "--use" in jobctl(*line.split(), code=64).err


@pytest.mark.parametrize("has_saved", [False, True])
def test_a_job_that_has_saved_its_work_has_found_its_script(run, jobctl, monkeypatch, has_saved):
    def fail(client, copy, **_):
        saved = {"has_saved": has_saved, "checkpoints": [{"node": "pc"}]}
        return client.call(Ops.get_job(copy.job_id)) | {"state": "failed", "reason": "exit"} | saved

    monkeypatch.setattr("jobd.cli.jobs.starting.follow_log", fail)
    said = jobctl("run", "--checkpoint", "--", "python3", "t.py").err
    assert ("Try:\n  jobctl run --send t.py" in said) != has_saved, said


def test_a_file_can_t_make_a_resumable_job_start_from_scratch(run):
    Path("job.yaml").write_text("{name: j, type: command, cmd: du}")
    run("--resumable ls")
    spec, said = run("--resume ls -f job.yaml")
    assert (spec["checkpoint"], "warning" in said) == ({"folder": True}, False)


@pytest.mark.slow
@pytest.mark.parametrize("script", ["./old.sh", "./new.sh"])
def test_a_resume_sends_the_script_that_it_names(run, script):
    Path("old.sh").write_text("false")
    run("--name j --resumable ./old.sh")
    Path(script).write_text("true")
    resumed, _ = run(f"--resume j {script}")
    assert resumed["files"][-1]["set"] == run(script)[0]["files"][0]["set"]


def test_a_resume_that_corrects_a_result_drops_only_the_path_that_failed(served):
    set_level(served, SCHEMA)
    with Client(served.url, token=served.token) as client:
        job_id = submit(served, artifacts=["log", "modle"], checkpoint={"folder": True})
        left = ArtifactRecord(set=A, files=1, size_bytes=1, unmatched=("modle",))
        served.do(
            served.node.commit, Txn((), ((keys.file_set(A), encode(FileSet(1, 1, ("n1",)))),))
        )
        ending = Ending("failed", "artifacts", 0, detail=unmatched_note(["modle"]), artifacts=left)
        served.do(served.node.end, served.do(served.node.start, job_id), ending)
        resumed = client.retry(job_id, resume=True, changes={"artifacts": ["model"]})
    assert spec_of(served, resumed.id)["artifacts"]["paths"] == ["log", "model"]
