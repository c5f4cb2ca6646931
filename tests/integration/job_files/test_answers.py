"""A run in a workspace gets your files, or it doesn't start."""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path

import pytest

from actors.errors import Conflict
from jobd.client import Client
from tests.integration.job_files import test_workspaces
from tests.integration.node_process import until
from tests.support.jobctl import answering

node, project = test_workspaces.node, test_workspaces.project
TRAIN = "mkdir -p model; echo {} >model/w; echo same >model/config"
ASK = "test -e answers || cp system answers"


def refused(project, script, *flags):
    """Return the two lines that a refusal prints, once no job has been submitted."""
    jobs = project.node.call("GET", "/jobs?limit=1")["items"]
    said = project.run(script, *flags, code=76).err
    assert project.node.call("GET", "/jobs?limit=1")["items"][0]["id"] == jobs[0]["id"]
    lines = re.findall(r"^  To .*`jobctl (run --use (\w+) .*)`\.$", said, re.MULTILINE)
    return {side: shlex.split(line) for line, side in lines}


def train_twice(project):
    for name in ("good", "bad"):
        project.run(TRAIN.format(name), "--name", name, "--get", "model")


@pytest.mark.quick
@pytest.mark.parametrize(("side", "answers"), [("mine", "verbose"), ("theirs", "terse")])
def test_a_run_waits_for_your_answer_about_a_renamed_download(project, side, answers):
    project.write(system="terse")
    project.run(ASK, "--get", "answers")
    project.write(system="verbose")
    Path("answers").rename("answers-terse")
    project.jobctl(*refused(project, ASK, "--get", "answers")[side], code=0)
    assert Path("answers").read_text() == answers
    aside = [path.read_text() for path in project.remote.glob(".jobd-replaced/*/answers")]
    assert aside == (["terse"] if side == "mine" else [])
    assert "warning" not in project.run(ASK).err


@pytest.mark.parametrize("ignored", ["", "model"])
def test_you_can_choose_the_download_of_an_older_job(project, ignored):
    project.write(**{".gitignore": ignored})
    train_twice(project)
    project.jobctl("job", "download", "good", code=0)
    job_id = project.jobctl("get", "good", "-o", "name", code=0).text.strip()
    project.jobctl("job", "delete", job_id.removeprefix("job/"), code=0)
    with answering("mine"):
        ran = project.run("cat model/w")
    assert ran.text == "good\n" and "model/config" not in ran.err
    ran = project.run("cat model/w")
    assert ran.text == "good\n" and "warning" not in ran.err


def test_a_download_to_a_place_of_your_choice_is_none_of_the_workspace_s_business(project):
    project.write(**{".gitignore": "model\npick"})
    train_twice(project)
    for place in ("pick", "model/best"):
        project.jobctl("job", "download", "good", "--to", place, code=0)
        ran = project.run(f"cat model/w; ! test -e {place}")
        assert ran.text == "bad\n" and "warning" not in ran.err
        shutil.rmtree(place)
    project.run("true")


def test_a_download_that_merely_lags_gets_no_word(project, node):
    node.ended(first := project.submit(TRAIN.format(1), "--get", "model"))
    blocker = project.start("true")
    later = project.submit(TRAIN.format(2))
    project.jobctl("job", "download", first, code=0)
    project.jobctl("cancel", blocker, code=0)
    node.ended(later)
    ran = project.run("cat model/w", "--send", "model/w")
    assert ran.text == "2\n" and "warning" not in ran.err


def test_a_rotated_checkpoint_that_you_have_emptied_stays_away(project):
    project.write(model__notes="mine")
    project.run("mkdir model/step-1; touch model/last model/step-1/w", "--get", "model/")
    project.run("rm -r model/step-1")
    Path("model/step-1/w").unlink()
    assert project.run("ls model", "--get", "model/").text == "last\nnotes\n"


def test_the_winner_of_a_sweep_can_enter_the_workspace(project):
    project.run(TRAIN.format("old"), "--get", "model")
    project.jobctl("run", "--get", "model", "--", "sh", "-c", TRAIN.format("winner"), code=0)
    assert project.jobctl(*refused(project, "cat model/w")["mine"], code=0).text == "winner\n"


def test_a_conflict_at_a_queued_run_s_turn_fails_it_before_any_change(project, node):
    project.write(code="old")
    project.run(TRAIN.format(1), "--get", "model")
    blocker = project.start("true")
    project.submit(TRAIN.format(2))
    project.write(model__w="queried", code="new")
    queued = project.submit("touch started", "--retry", "2")
    project.jobctl("cancel", blocker, code=0)
    job = node.ended(queued)
    assert job["state"] == "failed" and "model/w" in job["detail"], job
    assert "`--use mine`" in job["detail"] and "`--use theirs`" in job["detail"]
    assert (project.remote / "code").read_text() == "old"
    assert not (project.remote / "started").exists()
    assert project.jobctl(*refused(project, "cat model/w")["theirs"], code=0).text == "2\n"
    assert Path("model/w").read_text() == "queried"


def test_the_answer_to_a_resume_s_question_changes_no_earlier_answer(project):
    project.run(TRAIN.format(1), "--get", "model")
    shutil.rmtree("model")
    project.node.ended(job_id := project.submit("cat model/w code", "--use=theirs"))
    project.write(code="v2")
    assert project.jobctl("run", "--resume", job_id, "--use=mine", code=0).text == "1\nv2"


def test_a_failure_gets_no_advice_to_send_what_the_workspace_has(project):
    project.write(**{".gitignore": "model\ndata"}, data__labels="")
    project.run(TRAIN.format(1), "--get", "model", "--send", "data")
    for path in ("model/w", "data/labels"):
        said = project.run(f"echo {path}: bad format >&2; false", code=1).err
        assert "--send" not in said and "--from-job" not in said


def test_a_resume_gets_your_data_too(project):
    project.write(**{".gitignore": "data"}, data__labels="old")
    project.run("true", "--send", "data")
    job_id = project.submit("grep new data/labels")
    project.node.ended(job_id)
    project.write(data__labels="new")
    project.jobctl("run", "--resume", job_id, code=0)


def test_a_resumable_job_gets_your_edit_but_no_old_download(project):
    def resume(script, *flags, code=0):
        words = "--resume=train", "--send=.", *flags, "--", "sh", "-c", script
        return project.jobctl("run", *words, code=code)

    project.write(config="1")
    flags = "--name=train", "--resumable", "--send=.", "--get=model"
    project.jobctl("run", *flags, "--", "sh", "-c", f"{TRAIN.format(1)}; echo job >config", code=0)
    first = project.node.call("GET", "/jobs?limit=1")["items"][0]["id"]
    project.node.ended(resume(TRAIN.format(2), "-d").text.strip())
    project.write(config="2")
    ran = resume("cat config model/w .jobd-replaced/*/config")
    assert ran.text == "22\njob\n" and "[workspace_files_replaced]" in ran.err
    project.jobctl("job", "download", first, "--force", code=0)
    assert "downloaded model/w from another job" in resume("true", code=76).err
    assert resume("cat model/w", "--use=mine").text == "1\n"


def test_a_resume_gets_no_download_back_that_the_job_has_deleted(project):
    def run(script, *flags):
        return project.jobctl("run", *flags, "--", "sh", "-c", script, code=0).text

    flags = "--name=rotate", "--resumable", "--send=.", "--get=out"
    run("mkdir -p out/1; touch out/1/w out/last", *flags)
    project.node.ended(run("rm -r out/1", "--resume=rotate", "-d").strip())
    assert run("ls out", "--resume=rotate", "--send=.") == "last\n"


def test_a_download_sets_aside_your_file_that_an_earlier_run_has_overwritten(project):
    project.write(config="mine")
    project.run("echo job >config")
    project.run("true", "--get", "config")
    assert [path.read_text() for path in Path().glob(".jobd-replaced/*/config")] == ["mine"]


def test_data_that_you_have_sent_once_keeps_arriving(project):
    project.write(**{".gitignore": "data"}, data__labels="old", data__cat="x")
    project.run("true", "--send", "data")
    project.write(data__labels="new", data__dog="x")
    ran = project.run("cat data/labels; ls data")
    assert ran.text.split() == ["newcat", "dog", "labels"] and "warning" not in ran.err
    shutil.rmtree("data")
    ran = project.jobctl(*refused(project, "ls data")["theirs"], code=0)
    assert ran.text.split() == ["cat", "dog", "labels"] and "warning" not in ran.err


def test_a_dataset_can_take_the_place_of_data_that_you_have_sent(project, tmp_path):
    project.write(**{".gitignore": "data"}, data__labels="sent")
    project.run("true", "--send", "data")
    (tmp_path / "pushed").mkdir()
    (tmp_path / "pushed/labels").write_text("pushed")
    project.jobctl("dataset", "push", "data", str(tmp_path / "pushed"), code=0)
    assert project.run("cat data/labels", "--dataset", "data").text == "pushed"
    assert project.run("cat data/labels").text == "sent"


def test_the_start_line_counts_the_deletions_once(project):
    project.write(a="", b="", result="")
    project.run("echo job >result")
    for name in ("a", "b", "result"):
        Path(name).unlink()
    assert "deletes 3 files" in project.run("true").err
    assert "deletes" not in project.run("true").err


def test_data_arrives_although_its_first_run_was_cancelled(project, node):
    project.write(**{".gitignore": "data"}, data__labels="old")
    blocker = project.start("true")
    sending, relying = project.submit("true", "--send", "data"), project.submit("cat data/labels")
    for job_id in (sending, blocker):
        project.jobctl("cancel", job_id, code=0)
    assert node.ended(relying)["state"] == "succeeded"


def test_the_library_raises_the_question_and_takes_the_answer(project, node):
    project.write(**{".gitignore": "data"}, data__a="", data__b="")
    spec = {"name": "j", "type": "command", "shell": "true", "workspace": "."}
    with Client(node.url, token=node.token) as client:
        client.submit(spec | {"files": ["data"]}, wait=True)
        Path("data/a").unlink()
        with pytest.raises(Conflict, match="data/a"):
            client.submit(spec)
        client.submit(spec, wait=True, use={"data": "mine"})
    assert [path.name for path in project.remote.glob("data/*")] == ["b"]


def test_a_folder_that_has_lost_its_mark_starts_no_new_workspace_unasked(project):
    project.run("echo night >model")
    old_id = project.id
    shutil.rmtree(".jobd-workspace")
    assert f"workspace delete {old_id} --all" in project.run("true", code=76).err
    project.jobctl("workspace", "delete", old_id, "--all", code=0)
    project.run("! test -e model")


def test_on_a_terminal_such_a_folder_continues_and_deletes_nothing_unasked(project):
    project.write(**{".gitignore": "data"}, data__labels="old", untracked="x")
    project.run("echo night >model", "--send", "data")
    shutil.rmtree(".jobd-workspace")
    Path("untracked").unlink()
    project.write(data__labels="new")
    with answering(True, "theirs"):
        ran = project.run("cat model untracked data/labels")
    assert ran.text == "night\nxnew"


def test_queued_edits_of_the_same_size_get_different_seconds(project, node):
    blocker = project.start("true")
    jobs = []
    for number in range(2, 5):
        project.write(code=f"v{number}")
        jobs.append(project.submit("stat -c %Y code >>times"))
    project.jobctl("cancel", blocker, code=0)
    until(lambda: node.job(jobs[-1])["state"] == "succeeded")
    times = (project.remote / "times").read_text().split()
    assert times == sorted(set(times)) and len(times) == 3
