"""You can fetch a model while it trains, and pass it to the next job without fetching it."""

from __future__ import annotations

import hashlib
import json
import os
import shlex
import shutil

import pytest

from actors import limits
from tests.integration.job_files.conftest import artifacts
from tests.integration.node_process import until
from tests.support.jobctl import InProcess
from tests.unit.files.local_files import write

pytestmark = pytest.mark.shares_node
LARGE = limits.LIVE_FILE_BYTES + 1
EVENTS = "runs/1/events.out.tfevents.1"


@pytest.fixture
def jobctl(node, tmp_path, monkeypatch, capfdbinary):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.chdir(tmp_path)
    return InProcess(capfdbinary)


@pytest.fixture(scope="module")
def training(node):
    node.call("PUT", "/secrets/model-key", b"private", {"Content-Type": "application/octet-stream"})
    shell = (
        f"mkdir -p model runs/1 many; head -c {LARGE} /dev/urandom > big; echo 1 > model/w; "
        f"echo 2 > 'model/a b'; echo 3 > $JOBD_CHECKPOINT/state; echo 4 > {EVENTS}; "
        "for n in $(seq 60); do touch many/$(printf %0200d $n).png; done; "
        "sha256sum big > sum; echo ready; sleep 600"
    )
    files = [{"secret": "model-key", "target": "model/key"}]
    job_id = node.submit(shell=shell, artifacts=["model"], files=files, checkpoint={})
    until(lambda: "ready" in str(node.logs(job_id)))
    yield job_id
    assert (node.job(job_id)["state"], node.job(job_id)["attempt"]) == ("running", 1)
    node.call("POST", f"/jobs/{job_id}/cancel", {})


def local(folder):
    return {str(each.relative_to(folder)) for each in folder.rglob("*") if each.is_file()}


def test_a_running_job_lists_its_files(jobctl, training):
    def listed(*words):
        ran = jobctl("job", "files", training, "-o", "json", *words, code=0)
        return [each["path"] for each in json.loads(ran.out)["items"]]

    assert listed() == listed("--folder") == ["big", "many", "model", "runs", "sum"]
    assert listed("--limit", "1") == ["big"]
    assert listed("runs/") == ["runs/1"]
    assert listed("model/w") == ["model/w"]
    assert listed("--checkpoint") == ["state"]
    line = jobctl("job", "files", training, "runs/1").err.splitlines()[-1]
    assert "--logdir tb/" in jobctl(*shlex.split(line.partition(" && ")[0])[1:], code=0).err


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ([], {"model/w", "model/a b"}),
        (["--folder", "model/w"], {"model/w"}),
        (["--checkpoint"], {"state"}),
        (["many/*.png"], {f"many/{n:0200d}.png" for n in range(1, 61)}),
    ],
)
def test_a_running_job_sends_its_files_but_no_secret(jobctl, training, tmp_path, words, expected):
    assert "may be incomplete" in jobctl("job", "download", training, *words, code=0).err
    assert local(tmp_path) == expected


def test_a_large_file_arrives_whole_and_replaces_no_local_file(jobctl, training, tmp_path):
    write(tmp_path, {"sum": "mine"})
    assert "--force" in jobctl("job", "download", training, "sum").err
    assert (tmp_path / "sum").read_text() == "mine"
    jobctl("job", "download", training, "big", "sum", "--to", "a/b", code=0)
    digest = hashlib.sha256((tmp_path / "a/b/big").read_bytes()).hexdigest()
    assert (tmp_path / "a/b/sum").read_text().startswith(digest)


@pytest.mark.thorough
def test_a_file_that_is_not_there_yet_is_no_reason_for_a_hold(jobctl, training, tmp_path):
    ran = jobctl("job", "download", training, "--folder", "model/final")
    assert ran.code and "has written no model/final" in ran.err and "hold" not in ran.err
    assert "contain no final" in jobctl("job", "download", training, "sum", "final").err


@pytest.mark.thorough
def test_a_job_without_tar_says_so(node, jobctl, tmp_path_factory, tmp_path):
    programs = tmp_path_factory.mktemp("programs")
    for name in ("sh", "find", "stat", "head", "sleep"):
        (programs / name).symlink_to(shutil.which(name))
    job_id = node.submit(
        shell="echo >w; echo ready; sleep 600", environment={"PATH": str(programs)}
    )
    until(lambda: "ready" in str(node.logs(job_id)))
    ran = jobctl("job", "download", job_id, "w")
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    assert ran.code and "tar: not found" in ran.err and not local(tmp_path)


@pytest.mark.thorough
def test_a_job_with_event_files_gets_a_line_that_fetches_them(jobctl, tmp_path):
    shell = f"mkdir -p runs/1; touch {EVENTS}; for n in $(seq 9); do echo large > $n.pt; done"
    jobctl("run", "--name", "charted", "--resumable", shell, code=0)
    line = jobctl("get", "charted", code=0).err.splitlines()[-1]
    download, _, opening = line.partition(" && ")
    assert "--logdir tb/" in jobctl(*shlex.split(download)[1:], code=0).err
    assert [each.partition("/")[2] for each in local(tmp_path / "tb")] == [EVENTS]
    assert opening == "tensorboard --logdir tb"


def test_a_name_brings_this_folders_model_beside_the_sent_files(node, jobctl, tmp_path):
    for animal in ("cats", "dogs"):
        write(tmp_path / animal, {"data": animal, "model/w": "outdated", "requirements.txt": ""})
        os.chdir(tmp_path / animal)
        train = ("--name", "pets", "--send", "data", "--get", "model")
        ran = jobctl("run", "-d", *train, "cp data model/w", code=0)
        node.ended(ran.text.strip())
    os.chdir(tmp_path / "cats")
    for flag in ("--send", "--project"):
        evaluate = ("--from-job", "pets", flag, ".", "--get", "out")
        ran = jobctl("run", "-d", *evaluate, "cat data model/w > out", code=0)
        assert artifacts(node, node.ended(ran.text.strip())["id"]) == {"out": b"catscats"}
        assert "left out" not in ran.err
    assert (tmp_path / "cats/model/w").read_text() == "outdated"
    assert "no job has" in jobctl("run", "--from-job", "typo", "true").err


@pytest.mark.thorough
def test_node_disk_names_jobs_and_caches_and_prune_takes_a_cache_only_by_name(node, jobctl):
    cache = node.data / "isolated/home/.cache/huggingface"
    write(cache, {"hub/weights": "w" * 2**21})
    job_id = node.submit(name="tuning", shell="echo w > $JOBD_CHECKPOINT/w; false", checkpoint={})
    name = node.ended(job_id)["node"]
    rows = [line.split() for line in jobctl("node", "disk", name, code=0).text.splitlines()]
    assert ["checkpoint", job_id, "tuning"] in [row[:3] for row in rows]
    assert [row[-1] for row in rows if "isolated" in str(row[1:2])] == ["--cache"]
    assert "huggingface" not in jobctl("node", "prune", name, "--dry-run").text
    assert "not found" in jobctl("node", "prune", name, "--cache", "isolated/..", code=1).err
    jobctl("node", "prune", name, "--cache", "isolated/huggingface", code=0)
    assert not cache.exists()


@pytest.mark.thorough
def test_starting_from_a_cancelled_job_without_artifacts_names_its_folder(jobctl, node):
    keys = {"artifacts": ["model"], "checkpoint": {"folder": True}}
    job_id = node.submit(name="stopped", shell="echo 1 > ckpt; echo up; exec sleep 600", **keys)
    until(lambda: node.logs(job_id))
    node.call("POST", f"/jobs/{job_id}/cancel")
    node.ended(job_id)
    ran = jobctl("run", "--from-job", "stopped", "true")
    assert ran.code and f"`jobctl job download {job_id} --folder`" in " ".join(ran.err.split()), ran


@pytest.mark.thorough
def test_a_download_after_a_failed_night_names_the_last_backup(jobctl, node, tmp_path):
    def night(shell, **more):
        job_id = node.submit(name="nightly", shell=shell, artifacts=["backup"], **more)
        return node.ended(job_id)["id"]

    good = night("echo all > backup")
    night("exit 3")
    ran = jobctl("job", "download", "nightly", code=66)
    assert "has left no artifacts (failed: exit code 3" in ran.err
    assert f"jobctl job download {good}" in ran.err
    half = night("echo half > backup; exit 3")
    assert f"jobctl job download {good}" in jobctl("job", "download", "nightly", code=64).err
    night("true")
    ran = jobctl("job", "download", "nightly", code=66)
    assert "has left no artifacts" in ran.err and f"jobctl job download {half}" in ran.err
    empty = night("true", tasks=2)
    assert "has left no artifacts" in jobctl("job", "download", empty, code=66).err
    partly = night('[ "$JOBD_TASK_INDEX" = 0 ] || echo one > backup', tasks=2)
    for _ in range(2):  # the second download finds its files in place
        assert "no artifacts" not in jobctl("job", "download", partly, code=0).err


@pytest.mark.thorough
def test_a_comparison_names_the_files_that_were_edited(jobctl, tmp_path):
    jobs = []
    for rate in ("0.1", "0.02"):
        write(tmp_path, {"train.py": rate, "data": "same"})
        jobs.append(jobctl("run", "-d", "--send", ".", "true", code=0).text.strip())
    _, first, second = jobctl("job", "compare", *jobs, code=0).text.splitlines()
    assert first.endswith("v1") and second.endswith("v2: train.py")


@pytest.mark.thorough
def test_a_command_finds_my_output_folder_and_may_create_its_own_twice(jobctl, tmp_path):
    (tmp_path / "mine").mkdir()
    for _ in range(2):
        jobctl("run", "--get=mine/", "--get=its/", "mkdir its && touch mine/w its/w", code=0)
    assert "no artifact matches mine/" in jobctl("run", "--get=mine/", "true", code=1).err
    partly = jobctl("run", "--get=mine/", "--get=w", "touch w", code=1)
    assert "no artifact matches mine/" in partly.err


def test_the_previous_model_does_not_pass_for_that_of_a_failure(jobctl):
    train = ("run", "--name=typo-after-model", "--send=.", "--get=w")
    jobctl(*train, "echo weights > w", code=0)
    failed = jobctl(*train, "false", code=1)
    assert "You already have" not in failed.err and "Downloaded" not in failed.err
    assert failed.err.count("[unwritten_artifacts]") == 1
    refused = jobctl("run", "--from-job=typo-after-model", "--send=.", "true", code=64)
    newest = refused.err.rpartition("--from-job ")[2].partition("`")[0]
    evaluated = jobctl("run", f"--from-job={newest}", "--send=.", "true", code=0)
    assert "wrote none of its artifacts" in evaluated.err


def test_a_job_that_takes_a_link_from_another_gets_its_contents(jobctl):
    train = "mkdir -p m/3; echo E >m/e; echo W >m/3/w; ln -s e m/last; ln -s 3 m/latest"
    jobctl("run", "--name=linking", "--get=m/", train, code=0)
    taken = ("--from-job=linking:m/last", "--from-job=linking:m/latest/w")
    assert jobctl("run", *taken, "cat m/last m/latest/w", code=0).text == "E\nW\n"


def test_a_link_to_a_sent_file_is_a_result_only_of_the_job_that_makes_it(jobctl, tmp_path):
    write(tmp_path, {"config": "C", "data/a": "A"})
    for name in ("config", "data"):
        run = ("run", "--send=.", f"--get=out-{name}/")
        made = jobctl(*run, f"mkdir out-{name}; ln -s ../{name} out-{name}/link", code=0)
        assert "[unwritten_artifacts]" not in made.err
        (tmp_path / f"sent-{name}").symlink_to(name)
        sent = jobctl("run", "--send=.", f"--get=sent-{name}", "true", code=0)
        assert "[unwritten_artifacts]" in sent.err


def test_a_job_that_would_get_no_file_from_another_is_refused(node, jobctl):
    source = jobctl("run", "-d", "--get=w", "false", code=0).text.strip()
    node.ended(source)
    refused = jobctl("run", "--from-job", source, "true")
    assert refused.code and f"the artifacts of job {source} contain no file" in refused.err
