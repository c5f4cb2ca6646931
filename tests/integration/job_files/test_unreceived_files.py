"""Before a run starts in a workspace, one notice names your files that it won't get."""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path

import pytest

from jobd.client import Client
from tests.integration.job_files import test_workspaces
from tests.integration.node_process import until
from tests.support.jobctl import answering

node, project = test_workspaces.node, test_workspaces.project
CODE = "workspace_lacks_files"
TRAIN = "mkdir -p model; echo {} >model/w; echo same >model/config"


def notice_in(ran):
    (line,) = (line for line in ran.err.splitlines() if CODE in line)
    return line


def follow(project, ran):
    """Run the lines that the notice prints, and return the output of the last."""
    for line in re.findall(r"`jobctl (run .*?)`", notice_in(ran)):
        last = project.jobctl(*shlex.split(line), code=0)
    assert CODE not in last.err and "unwritten" not in last.err
    return last.text


def train_twice(project):
    for name in ("good", "bad"):
        project.run(TRAIN.format(name), "--name", name, "--get", "model")


@pytest.mark.parametrize("ignored", ["", "model"])
def test_the_download_of_an_older_job_is_named_until_a_run_uses_it(project, ignored):
    project.write(**{".jobdignore": ignored})
    train_twice(project)
    project.jobctl("job", "download", "good", code=0)
    assert "model/w" in notice_in(project.run("true", "-d"))
    ran = project.run("cat model/w")
    assert ran.text == "bad\n" and "model/config" not in notice_in(ran)
    assert follow(project, ran) == "good\n"
    ran = project.run("cat model/w")
    assert ran.text == "good\n" and "warning" not in ran.err


def test_the_line_brings_only_the_named_files_of_each_job(project):
    project.write(out__config="old")
    for name in ("first", "second", "third"):
        project.run(f"echo {name} | tee out/best out/last", "--name", name, "--get", "out")
    project.jobctl("job", "download", "first", "out/best", code=0)
    project.jobctl("job", "download", "second", "out/last", code=0)
    project.write(out__config="new")
    assert follow(project, project.run("cat out/*")) == "first\nnewsecond\n"


def test_a_resume_names_the_flag_that_sends_your_edited_data(project):
    project.write(**{".jobdignore": "data"}, data__labels="old")
    job_id = project.submit("grep new data/labels", "--send", "data")
    project.node.ended(job_id)
    project.write(data__labels="new")
    said = project.jobctl("run", "--resume", job_id, code=1).err
    assert re.search(r"--resume \S+ --send data`", said), said


def test_a_failure_gets_no_hint_about_a_download_at_another_path(project):
    project.write(**{".jobdignore": "model\npick"})
    project.run(TRAIN.format(1), "--get", "model", "--name", "picked")
    project.jobctl("job", "download", "picked", "--to", "pick", code=0)
    assert "--from-job" not in project.run("cat pick/model/w", code=1).err


def test_a_download_that_merely_lags_gets_no_notice(project, node):
    node.ended(first := project.submit(TRAIN.format(1), "--get", "model"))
    blocker = project.start("true")
    later = project.submit(TRAIN.format(2))
    project.jobctl("job", "download", first, code=0)
    project.jobctl("job", "delete", first, code=0)
    project.jobctl("cancel", blocker, code=0)
    node.ended(later)
    ran = project.run("cat model/w", "--send", "model/w")
    assert ran.text == "2\n" and CODE not in ran.err
    assert "model/w: sent no file" in ran.err and "the workspace keeps its own" in ran.err


def test_a_run_that_rewrites_the_file_ends_the_notice(project):
    train_twice(project)
    project.jobctl("job", "download", "good", code=0)
    assert notice_in(project.run(TRAIN.format("newer")))
    assert "warning" not in project.run("true").err


def test_the_winner_of_a_sweep_is_named_and_outlasts_the_next_download(project):
    project.run(TRAIN.format("old"), "--get", "model")
    project.jobctl("run", "--get", "model", "--", "sh", "-c", TRAIN.format("winner"), code=0)
    ran = project.run("cat model/w", "--get", "model")
    assert ran.text == "old\n"
    assert "winner\n" in [path.read_text() for path in Path().glob(".jobd-replaced/*/model/w")]
    assert follow(project, ran) == "winner\n"


def test_a_download_sets_aside_your_file_that_an_earlier_run_has_overwritten(project):
    project.write(config="mine")
    project.run("echo job >config")
    project.run("true", "--get", "config")
    assert [path.read_text() for path in Path().glob(".jobd-replaced/*/config")] == ["mine"]


def test_the_line_works_although_the_downloaded_job_is_gone(project):
    train_twice(project)
    project.jobctl("job", "download", "good", code=0)
    job_id = project.jobctl("get", "good", "-o", "name", code=0).text.strip()
    project.jobctl("job", "delete", job_id.removeprefix("job/"), code=0)
    assert follow(project, project.run("cat model/w")) == "good\n"


def test_a_lost_download_is_named_only_if_you_send_it(project):
    project.run(TRAIN.format(1), "--get", "model")
    project.run("rm -r model")
    assert "warning" not in project.run("true").err
    assert follow(project, project.run("cat model/w", "--send", "model", code=1)) == "1\n"


def test_changes_under_a_path_that_is_no_longer_sent_are_named_and_not_applied(project):
    project.write(**{".jobdignore": "data"}, data__labels="old", data__cat="x", data__same="x")
    project.run("true", "--send", "data")
    assert "warning" not in project.run("true").err
    project.write(data__labels="new")
    Path("data/cat").rename("data/dog")
    ran = project.run("cat data/labels; ls data")
    assert ran.text.split() == ["oldcat", "labels", "same"]
    assert "data/cat, data/dog, data/labels" in notice_in(ran)
    assert follow(project, ran).split() == ["newdog", "labels", "same"]
    assert "warning" not in project.run("true").err
    shutil.rmtree("data")
    ran = project.run("ls data")
    assert ran.text.split() == ["dog", "labels", "same"] and "warning" not in ran.err


def test_one_notice_and_one_line_cover_all_kinds(project):
    project.write(**{".jobdignore": "data"}, data__labels="old")
    project.run("true", "--send", "data")
    train_twice(project)
    project.jobctl("job", "download", "good", code=0)
    project.write(data__labels="new")
    assert follow(project, project.run("cat data/labels model/w")) == "newgood\n"


def test_the_start_line_counts_the_deletions_once(project):
    project.write(a="", b="", result="")
    project.run("echo job >result")
    for name in ("a", "b", "result"):
        Path(name).unlink()
    assert "deletes 2 files" in project.run("true").err
    assert "deletes" not in project.run("true").err


def test_data_whose_run_was_cancelled_before_its_start_is_named(project, node):
    project.write(**{".jobdignore": "data"}, data__labels="old")
    blocker = project.start("true", "--send", "data")
    project.write(data__labels="new")
    sending, relying = project.submit("true", "--send", "data"), project.submit("true")
    for job_id in (sending, blocker):
        project.jobctl("cancel", job_id, code=0)
    assert CODE in project.codes(relying)
    assert "--send data" in notice_in(project.run("true"))
    project.run("true", "--send", "data")
    assert "warning" not in project.run("true").err


def test_deleting_a_path_in_the_workspace_ends_the_notices_about_it(project):
    project.write(notes="1")
    project.run("true")
    project.write(**{".jobdignore": "notes"}, notes="2")
    assert "notes" in notice_in(project.run("rm notes"))
    assert "warning" not in project.run("true").err


def test_the_library_logs_the_entries_that_use_your_files(project, node, caplog):
    project.write(**{".jobdignore": "data"}, data__labels="old")
    spec = {"name": "j", "type": "command", "shell": "true", "workspace": "."}
    with Client(node.url, token=node.token) as client:
        client.wait(client.submit(spec | {"files": ["data"]}))
        project.write(data__labels="new")
        client.wait(client.submit(spec))
    assert [record.notice.code for record in caplog.records] == [CODE]
    assert 'add "data" to `files`' in caplog.text


def test_a_folder_that_has_lost_its_mark_names_its_old_workspace(project):
    project.run("echo night >model")
    old_id = project.id
    shutil.rmtree(".jobd-workspace")
    ran = project.run("! test -e model")
    assert old_id in ran.err and "workspace_left_behind" in ran.err


def test_on_a_terminal_such_a_folder_continues_and_deletes_nothing_unasked(project):
    project.write(**{".jobdignore": "data"}, data__labels="old", untracked="x")
    project.run("echo night >model", "--send", "data")
    shutil.rmtree(".jobd-workspace")
    Path("untracked").unlink()
    project.write(data__labels="new")
    with answering(True):
        ran = project.run("cat model untracked")
    assert ran.text == "night\nx"
    assert "data/labels" in notice_in(ran) and "untracked" in ran.err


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
