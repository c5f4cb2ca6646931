"""A job knows where it came from, and `--resume NAME` prefers this folder's job."""

from __future__ import annotations

import io
import json
import os
import shlex
import shutil
from pathlib import Path

import pytest
import yaml

from actors import limits
from actors.core.files.references import drop, expire
from actors.core.store.txn import Txn
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from actors.model.origin import Origin
from jobd.api.base.origin_header import ORIGIN_HEADER, origin_headers, read_origin
from jobd.client import Client
from jobd.repl.job import Jobs
from tests.unit.cli.jobs import spec_of
from tests.unit.files.local_files import write
from tests.unit.files.repositories import commit, git, needs_git, repository

JOB = {"name": "j", "type": "command", "shell": "make", "files": ["."]}


@pytest.fixture(autouse=True)
def cats(served, tmp_path, monkeypatch):
    set_schema(served, SCHEMA)
    write(
        tmp_path,
        {f"{pet}/{file}": pet for pet in ("cats", "dogs") for file in ("t.py", "makefile")},
    )
    monkeypatch.chdir(tmp_path / "cats")
    return tmp_path / "cats"


@pytest.fixture
def run(served, jobctl, tmp_path):
    """Run a job from a folder until it fails, and return its id and the messages."""

    def call(folder, line):
        os.chdir(tmp_path / folder)
        ran = jobctl("run", "-d", *shlex.split(line), code=0)
        served.do(lambda: served.node.run(ran.text.strip(), code=1))
        return ran.text.strip(), ran.err

    return call


def set_schema(served, schema):
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(schema))),)))


def origin(served, job_id):
    return served.api("GET", f"/jobs/{job_id}").json["origin"]


def move_to_a_copy(folder):
    """Go to a folder with the same contents, but another path and other times."""
    copy = shutil.copytree(folder, folder.with_name("copy"))
    for each in copy.iterdir():
        os.utime(each, (10**9, 10**9))
    os.chdir(copy)


@pytest.mark.slow
@needs_git
def test_get_and_compare_show_the_folder_the_commit_and_edits(jobctl, run, cats):
    commit(repository(cats, {}), ".")
    head = git(cats, "rev-parse", "HEAD")[:7]
    clean, _ = run("cats", "--send . make")
    write(cats, {"t.py": "edited"})
    edited, _ = run("dogs", f"""--set 'files=[{{source: "{cats}", target: .}}]' make""")
    other, _ = run("dogs", "--send . make")
    assert f"{cats}, commit {head}\n" in jobctl("job", "get", clean, code=0).text
    assert f"{cats}, commit {head} with edits\n" in jobctl("get", edited, code=0).text
    table = json.loads(jobctl("job", "compare", clean, edited, other, "-o", "json", code=0).text)
    rows = [each["parameters"] for each in table["items"]]
    assert [row["origin.folder"][-4:] for row in rows] == ["cats", "cats", "dogs"]
    assert [row.get("origin.commit") for row in rows] == [head, f"{head} with edits", None]


@pytest.mark.slow
@pytest.mark.parametrize("what", ["--send . make", "-t python t.py"])
def test_a_resume_takes_the_job_of_another_folder_only_by_its_id(served, jobctl, run, cats, what):
    first, _ = run("cats", f"--name train --resumable {what}")
    os.chdir(cats.with_name("dogs"))
    said = jobctl("run", "-d", "--resume", "train", code=64).err
    assert f"that name was sent from {cats}" in said and first in said
    unchanged, _ = run("dogs", f"--resume {first}")
    assert origin(served, unchanged)["folder"] == str(cats)
    sent, said = run("dogs", f"--resume {unchanged} --send .")
    assert "was sent from" not in said
    assert origin(served, sent)["folder"].endswith("dogs")


@pytest.mark.parametrize(
    "line",
    [
        "job create -f ../dogs/job.json",
        "apply -f ../dogs/job.json",
        "run -d --sweep n=1 -f ../dogs/job.json",
    ],
)
def test_a_name_means_the_job_that_you_have_started_from_another_folders_spec(
    served, jobctl, run, cats, line
):
    def meant():
        return jobctl("job", "get", "j", "-o", "name", code=0)

    older, _ = run("cats", "--name j --send . true")
    Path("../dogs/job.json").write_text(json.dumps(JOB | {"shell": "echo {n}"}))
    served.node.clock.time_ms += 1000
    jobctl(*line.split(), code=0)
    new = served.api("GET", "/jobs").json["items"][0]["id"]
    assert new != older and meant().text == f"job/{new}\n"
    assert f"sent from {cats.with_name('dogs')}" in meant().err and "warning" not in meant().err
    served.do(lambda: served.node.run(new, code=1))
    served.node.clock.time_ms += 1000
    retried = jobctl("retry", new, code=0).text.strip()
    assert meant().text == f"job/{retried}\n"
    served.node.clock.time_ms += 1000
    run("dogs", "--name j --send . true")
    os.chdir(cats)
    assert meant().text == f"job/{retried}\n"


def test_jobs_belong_to_the_folders_that_submitted_them_even_if_the_cache_is_gone(
    served, jobctl, cats, monkeypatch
):
    Path("../dogs/job.json").write_text(json.dumps(JOB))
    cats.with_name("birds").mkdir()
    submitted = {}
    for folder in (cats, cats.with_name("birds")):
        os.chdir(folder)
        served.node.clock.time_ms += 1000
        submitted[folder] = jobctl("run", "-d", "-f", "../dogs/job.json", code=0).text
    monkeypatch.setenv("XDG_CACHE_HOME", str(cats.with_name("empty")))
    for folder, job_id in submitted.items():
        os.chdir(folder)
        assert jobctl("job", "get", "j", "-o", "name", code=0).text == f"job/{job_id}"


@pytest.mark.parametrize("folder", ["/a\x1b", "/" + "a" * limits.ORIGIN_BYTES], ids=["odd", "long"])
def test_a_submitting_folder_that_cannot_be_shown_leaves_the_rest_of_the_origin(folder):
    headers = origin_headers(Origin("/dogs", "1a2b", submitted_in=folder))
    assert read_origin(headers[ORIGIN_HEADER]) == Origin("/dogs", "1a2b")


@pytest.mark.slow
def test_origins_and_times_count_for_no_id_of_a_file_set(served, run, cats):
    first, _ = run("cats", "--send . make")
    move_to_a_copy(cats)
    second, _ = run("copy", "--send . make")
    assert spec_of(served, first) == spec_of(served, second)
    assert origin(served, first) != origin(served, second)


def test_origins_and_times_count_for_no_idempotency_check(jobctl, cats):
    words = ["run", "-d", "--idempotency-key", "k", "--send", ".", "make"]
    first = jobctl(*words, code=0).text
    move_to_a_copy(cats)
    assert jobctl(*words, code=0).text == first


@pytest.mark.slow
@pytest.mark.parametrize(
    "spec",
    [
        JOB,
        JOB | {"trigger": {"cron": "0 3 * * *"}},
        {"name": "p", "files": ["."], "jobs": {"a": {"type": "command", "shell": "make"}}},
    ],
)
def test_origins_and_times_count_for_no_apply(jobctl, cats, spec):
    Path("spec.json").write_text(json.dumps(spec))
    assert "created" in jobctl("apply", "-f", "spec.json", code=0).text
    move_to_a_copy(cats)
    jobctl("diff", "-f", "spec.json", code=0)
    assert "unchanged" in jobctl("apply", "-f", "spec.json", code=0).text


@pytest.mark.slow
def test_a_spec_without_local_files_does_not_get_the_origin_of_the_previous_spec(served, jobctl):
    plain = {"name": "plain", "type": "command", "shell": "true"}
    Path("specs.yaml").write_text(yaml.safe_dump_all([JOB, plain]))
    jobctl("apply", "-f", "specs.yaml", code=0)
    jobs = served.api("GET", "/jobs").json["items"]
    assert {job["name"]: bool(job["origin"]) for job in jobs} == {"j": True, "plain": False}


def test_no_job_of_a_batch_gets_the_origin_of_another_folder(served, jobctl):
    for pet in ("cats", "dogs"):
        Path(f"../{pet}/job.json").write_text(json.dumps(JOB))
    jobctl("job", "batch", "-f", "job.json", "-f", "../dogs/job.json", code=0)
    assert [job["origin"] for job in served.api("GET", "/jobs").json["items"]] == [None, None]


def test_a_batch_from_one_folder_has_that_origin(served, jobctl, cats):
    Path("job.json").write_text(json.dumps(JOB))
    jobctl("job", "batch", "-f", "job.json", "-f", "job.json", code=0)
    jobs = served.api("GET", "/jobs").json["items"]
    assert [job["origin"]["folder"] for job in jobs] == [str(cats)] * 2


@pytest.mark.slow
@pytest.mark.limits(FILE_TIMES=1)
def test_a_set_gets_times_again_once_another_has_expired(served, run):
    job_id, said = run("cats", "--send . make")
    assert "may miss" not in said and "may miss" in run("dogs", "--send . make")[1]
    digest = spec_of(served, job_id)["files"][0]["set"]

    def delete_set():
        served.node.commit(Txn((), drop(keys.spec(job_id), [digest])))
        for now_ms in (1, 2**50):
            if txn := expire(served.node.state, digest, now_ms):
                served.node.commit(txn)

    served.do(delete_set)
    assert "may miss" not in run("dogs", "--send . make")[1]


@pytest.mark.limits("ORIGIN_BYTES")
@pytest.mark.parametrize(
    "text",
    [
        "x",
        "folder=/a%1b",
        "folder=/a&submitted_in=/b%1b",
        "folder=/a&commit=main",
        "folder=" + "a" * limits.ORIGIN_BYTES,
    ],
)
def test_a_malformed_origin_is_rejected(served, text):
    spec = {"name": "j", "type": "command", "shell": "true"}
    answer = served.api("POST", "/jobs", spec, headers={ORIGIN_HEADER: text})
    assert answer.status == 400 and ORIGIN_HEADER in answer.json["detail"]


@pytest.mark.slow
def test_at_a_terminal_another_folders_job_is_resumed_only_on_request(jobctl, run, monkeypatch):
    run("dogs", "--name j --resumable --send . make")
    monkeypatch.setattr("jobd.cli.base.questions.is_attended", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("n\n"))
    os.chdir("../cats")
    refused = jobctl("run", "-d", "--resume", "j", "--send", ".")
    assert (refused.code != 0, "Resume it anyway?" in refused.err, "resuming" in refused.err) == (
        True,
        True,
        False,
    )


def test_a_retry_takes_another_folders_job_only_on_request(served, jobctl, run, monkeypatch):
    job_id, _ = run("dogs", "--name j --send . make")
    os.chdir("../cats")
    refusal = jobctl("retry", "j", code=64).err
    assert "/dogs" in refusal.splitlines()[0] and f"`jobctl retry {job_id}`" in refusal
    with (
        Client(served.url, token=served.token) as client,
        pytest.raises(InvalidInput, match="dogs"),
    ):
        Jobs(client)["j"].retry()
    monkeypatch.setattr("jobd.cli.base.questions.is_attended", lambda: True)
    for answer, count in (("n", 1), ("y", 2)):
        monkeypatch.setattr("sys.stdin", io.StringIO(f"{answer}\n"))
        assert "Retry it anyway?" in jobctl("retry", "j").err
        assert len(served.api("GET", "/jobs").json["items"]) == count


@pytest.mark.slow
@pytest.mark.parametrize(("sent_in", "here"), [("dogs", "dogs/model"), ("cats", "cats")])
def test_a_retry_asks_nothing_within_the_jobs_project(jobctl, run, tmp_path, sent_in, here):
    write(tmp_path, {"dogs/job.json": json.dumps(JOB), "dogs/model/weights": ""})
    run(sent_in, "-f ../dogs/job.json")
    os.chdir(tmp_path / here)
    jobctl("retry", "j", code=0)


def state(served, job_id):
    return served.api("GET", f"/jobs/{job_id}").json.get("state")


@pytest.fixture
def prepare(served, jobctl, run, tmp_path):
    """Submit a job from `dogs` on which a verb can act, go to `cats`, and return the job's id."""

    def call(verb, line):
        os.chdir(tmp_path / "dogs")
        if verb == "delete":
            job_id, _ = run("dogs", line)
            served.node.clock.time_ms += 60_000  # deleting a new job waits for this clock
        else:
            job_id = jobctl("run", "-d", *shlex.split(line), code=0).text.strip()
        os.chdir("../cats")
        return job_id

    return call


@pytest.mark.parametrize("verb", ["cancel", "delete"])
def test_a_derived_name_ends_another_folders_job_only_on_request(
    served, jobctl, prepare, monkeypatch, verb
):
    job_id = prepare(verb, "--send . python t.py")
    before = state(served, job_id)
    refusal = jobctl("job", verb, "t", code=64).err
    assert "/dogs" in refusal.splitlines()[0] and f"{verb} {job_id}`" in refusal
    with (
        Client(served.url, token=served.token) as client,
        pytest.raises(InvalidInput, match="dogs"),
    ):
        getattr(Jobs(client)["t"], verb)()
    monkeypatch.setattr("jobd.cli.base.questions.is_attended", lambda: True)
    for answer in "ny":
        monkeypatch.setattr("sys.stdin", io.StringIO(f"{answer}\n"))
        assert jobctl("job", verb, "t").err.count(f"{verb.title()} it anyway?") == 1
        assert (state(served, job_id) == before) == (answer == "n")


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "--send . make train",
        "--send . 'make train && echo done'",
        "--send . bash -c 'make train'",
        "--send . sh -c 'make train'",
        "--send . python -m pkg.fit",
        f"--send . torchrun --rdzv-id {'x' * 200} t.py",
        "--workspace . ./Train --fast",
        "-t python t.py",
        "-t js --module t.js",
        "--send . --image example.org/ml/torch:2",
        "--send . --image alpine make train",
        "--send . --image alpine 'make train && echo done'",
        "--send . --image alpine sh -c 'make train'",
        "--build .",
        "--build . make train",
    ],
    ids=lambda line: line[:50],
)
def test_every_derived_name_is_in_doubt_in_another_folder(served, jobctl, prepare, tmp_path, line):
    write(tmp_path, {"dogs/Dockerfile": "FROM alpine", "dogs/Train": "#!/bin/sh", "dogs/t.js": "1"})
    job = served.api("GET", f"/jobs/{prepare('cancel', line)}").json
    refused = jobctl("cancel", job["name"])
    assert (refused.code, "another project's" in refused.err) == (64, True), job["command"]


@pytest.mark.slow
def test_a_definition_of_the_same_name_lifts_no_doubt(jobctl, prepare):
    jobctl("job", "create", "train", "--cron", "0 3 * * *", "true", code=0)
    prepare("cancel", "--send . make train")
    assert "another project's" in jobctl("cancel", "train", code=64).err


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["cancel", "delete"])
def test_a_chosen_name_an_id_or_your_project_is_not_in_doubt(jobctl, prepare, tmp_path, verb):
    prepare(verb, "--name t --send . python t.py --mode t")
    jobctl("job", verb, "t", code=0)
    jobctl("job", verb, prepare(verb, "--send . make other"), code=0)
    prepare(verb, "--send . make train")
    write(tmp_path, {"dogs/model/weights": ""})
    os.chdir(tmp_path / "dogs/model")
    jobctl("job", verb, "train", code=0)


@pytest.mark.slow
def test_nothing_is_asked_about_a_job_that_would_not_change(jobctl, prepare):
    prepare("delete", "--send . make done")
    assert "had already finished" in jobctl("cancel", "done", code=0).err
    prepare("cancel", "--send . make waits")
    assert "another project's" not in jobctl("job", "delete", "waits").err
