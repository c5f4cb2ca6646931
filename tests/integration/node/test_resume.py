"""A checkpoint outlives a failure on a real node, and a later job continues from it."""

import json
import re
import shutil
from pathlib import Path

import pytest

from actors.errors import Conflict, NotFound
from jobd.client import Client

# Each attempt adds an epoch, and the third epoch is the last.
TRAINING = 'cd $JOBD_CHECKPOINT; echo >>epochs; test "$(wc -l <epochs)" = 3'
SPEC = {"name": "train", "type": "command", "shell": TRAINING, "checkpoint": {}}


@pytest.fixture
def client(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as made:
        yield made


def test_resumes_hand_a_checkpoint_on(node, client, tmp_path):
    spec = SPEC | {"idempotency": {"key": "once"}}
    first = client.submit(spec, wait=True)
    assert [each.tasks for each in first.checkpoints] == [[0]]
    afresh = client.retry(first)
    assert f"{first.id} --resume" in afresh.warnings[0].message
    second = client.wait(client.retry(first, resume=True, idempotency_key="again"))
    assert client.retry(first, resume=True, idempotency_key="again").id == second.id
    with pytest.raises(Conflict, match=f"{second.id} has taken"):
        client.retry(first, resume=True)
    assert node.job(first.id)["resumed_by"] == second.id
    client.download_files(second, to=tmp_path, checkpoint=True)
    assert (tmp_path / "epochs").read_text() == "\n\n"
    assert [f.size_bytes for f in client.list_files(client.wait(afresh), checkpoint=True)] == [1]
    third = client.wait(client.retry(second, resume=True, changes={"priority": 7}))
    assert (third.state, third.priority, len(third.checkpoints)) == ("succeeded", 7, 1)


@pytest.mark.parametrize("is_emptied", [False, True])
def test_a_resume_never_starts_from_scratch(node, client, is_emptied):
    first = client.submit(SPEC, wait=True)
    directory = node.checkpoint(first.id)
    shutil.rmtree(directory)
    if is_emptied:
        directory.mkdir()
    spec = SPEC | {"retry": {"max_attempts": 3}, "artifacts": ["out"]}
    second = client.wait(client.retry(first, resume=True, spec=spec))
    assert (second.state, second.reason, second.attempt) == ("failed", "checkpoint", 1)
    assert not (directory / "epochs").exists()


def test_each_task_continues_from_its_own_checkpoint(client, jobctl, tmp_path):
    job = client.submit(SPEC | {"tasks": 2}, wait=True)
    job = client.wait(client.retry(job, resume=True))
    jobctl("job", "download", job.id, "--checkpoint", "--to", tmp_path, code=0)
    assert [(tmp_path / task / "epochs").read_text() for task in "01"] == ["\n\n"] * 2
    assert client.wait(client.retry(job, resume=True)).state == "succeeded"


def test_jobctl_resumes_after_a_timeout(client, jobctl, tmp_path):
    slow = f"{TRAINING} || sleep 99"
    first = jobctl("run", "-d", "--checkpoint", "--timeout", "2s", slow, code=0).text.strip()
    assert client.wait(first).reason == "timeout"
    assert "epochs" in jobctl("job", "files", first, "--checkpoint", code=0).text
    assert "--resume" in jobctl("job", "retry", first, code=0).err
    hint = jobctl("run", "--resume", first, TRAINING, code=1).err
    second = hint.split("run --resume ")[-1].split()[0]
    (tmp_path / "job.json").write_text(json.dumps(SPEC))
    third = jobctl(
        "job", "retry", second, "--resume", "-f", tmp_path / "job.json", code=0
    ).text.strip()
    assert client.wait(third).state == "succeeded"


def test_a_prune_deletes_a_checkpoint_only_by_name(node, client, jobctl):
    job = client.submit(SPEC, wait=True)
    client.prune_node(job.node)
    listed = jobctl("node", "disk", job.node, code=0).text.splitlines()
    assert any(job.id in line and "prune --checkpoint" in line for line in listed)
    jobctl("node", "prune", job.node, "--checkpoint", job.id, code=0)
    assert not node.checkpoint(job.id).exists()
    with pytest.raises(Conflict, match=r"deleted on .* on request"):
        client.retry(job, resume=True)


def test_a_rerun_resumes_its_steps(client, jobctl):
    step = {key: value for key, value in SPEC.items() if key != "name"}
    client.pipelines.put("nightly", {"name": "nightly", "jobs": {"train": step}})
    run = client.runs.wait(client.pipelines.trigger("nightly"))
    assert run.checkpoints == ["train"]
    assert "--resume" in jobctl("runs", "rerun", run.id, code=0).err
    run = client.runs.wait(client.runs.rerun(run, resume=True))
    jobctl("runs", "rerun", run.id, "--resume", "--wait", code=0)


@pytest.mark.thorough
def test_a_name_means_the_latest_job_of_a_training(client, jobctl):
    spec = SPEC | {"name": "again"}
    client.submit(spec | {"shell": "true"}, wait=True)
    client.submit(spec, wait=True)
    client.wait(jobctl("job", "retry", "again", "--resume", code=0).text.strip())
    jobctl("run", "--resume", "again", TRAINING, code=0)
    for _ in range(2):
        newest = client.submit(spec, wait=True)
    client.submit(spec | {"shell": "typo"}, wait=True)
    assert f"resuming job {newest.id}" in jobctl("job", "retry", "again", "--resume", code=0).err


@pytest.mark.thorough
def test_the_library_reads_a_checkpoint_only_after_a_hold(client):
    job = client.wait(client.submit(SPEC | {"shell": "sleep 99"}), until="running")
    with pytest.raises(NotFound, match=f"jobctl job hold {job.id}"):
        list(client.list_files(job, checkpoint=True))
    client.cancel(job)


@pytest.mark.thorough
def test_a_fixed_script_continues_and_its_model_comes_back(client, jobctl, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("model").mkdir()
    Path("model/best").write_text("an earlier run")
    script = "echo $LR >>epochs; cp epochs model/best; test ! -e bug"
    Path("fit.sh").write_text(script)
    Path("bug").touch()
    flags = ("--resumable", "--send", ".", "--get", "model/", "-e", "LR=3")
    assert jobctl("run", *flags, "sh", "fit.sh", code=1).err.endswith(" --send .\n")
    jobctl("run", "--resume", "fit.sh", "-e", "LR=2", code=1)
    assert Path("model/best").read_text() == "3\n2\n"
    Path("bug").unlink()
    Path("epochs").write_text("1\n")
    said = jobctl("run", "--resume", "fit.sh", "--send", ".", "--timeout", "20h", code=0).err
    assert Path("model/best").read_text() == "1\n2\n"
    assert re.search("warning: .*epochs", said), said
    hint = re.search(
        "keeps 2 files .*, and then while there is room: .*epochs.\n.*\n  jobctl (.*)", said
    )
    assert hint, said
    jobctl(*hint[1].split(), "--to", "kept", code=0)
    assert [path.read_text() for path in Path("kept").glob(".jobd-replaced/*/epochs")] == ["3\n2\n"]
    assert (
        client.wait(jobctl("run", "-d", "--resume", "fit.sh", code=0).text.strip()).exit_code == 0
    )


def test_a_step_resumes_with_the_artifacts_that_it_got(client, jobctl):
    steps = {
        "prepare": {"type": "command", "shell": "touch data", "artifacts": ["data"]},
        "fit": {
            "type": "command",
            "shell": "touch $JOBD_CHECKPOINT/c; test -e $DATA/data",
            "checkpoint": {},
            "files": [{"step": "prepare"}],
            "environment": {"DATA": "typo"},
        },
    }
    client.pipelines.put("weekly", {"name": "weekly", "jobs": steps})
    assert client.runs.wait(client.pipelines.trigger("weekly")).state == "failed"
    assert (
        "[dropped_settings]"
        not in jobctl("run", "--resume", "weekly/fit", "-e", "DATA=.", code=0).err
    )
