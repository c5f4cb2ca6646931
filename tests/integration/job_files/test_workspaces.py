"""A workspace on a real node behaves like the project's folder in a shell."""

from __future__ import annotations

import io
import json
import os
import re
import shlex
import shutil
from pathlib import Path

import pytest

from actors.errors import Forbidden
from jobd.client import Client
from tests.integration.node_process import NodeProcess, Refused, until
from tests.support.jobctl import InProcess
from tests.support.parts import need

SECRET_FILE = {"secret": "key", "target": "key.txt"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    home = tmp_path_factory.mktemp("pc")
    node = NodeProcess(home / "data")
    node.environment["HOME"] = str(home)
    try:
        yield node.start()
    finally:
        node.end()


class Project:
    def __init__(self, node, folder, jobctl):
        self.node, self.folder, self.jobctl = node, folder, jobctl

    def write(self, **files):
        for name, text in files.items():
            (path := self.folder / name.replace("__", "/")).parent.mkdir(exist_ok=True)
            path.write_text(text)

    def run(self, script, *flags, code=0):
        return self.jobctl("run", "--workspace", ".", *flags, "--", "sh", "-c", script, code=code)

    def submit(self, script, *flags):
        return self.run(script, "-d", *flags).text.strip()

    def start(self, script, *flags):
        """Submit a job that runs a script, and then waits to be stopped."""
        job_id = self.submit(f"{script}; touch begun; exec sleep 600", *flags)
        until((self.remote / "begun").exists)
        return job_id

    def codes(self, job_id):
        return [notice["code"] for notice in self.node.ended(job_id)["notices"]]

    @property
    def id(self):
        return json.loads((self.folder / ".jobd-workspace/workspace.json").read_text())["id"]

    @property
    def remote(self):
        return self.node.data / f"work/workspace-{self.id}/files"


@pytest.fixture
def project(node, tmp_path, monkeypatch, capfdbinary):
    (folder := tmp_path / "birds").mkdir()
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(folder)
    project = Project(node, folder, InProcess(capfdbinary))
    project.write(code="v1")
    return project


def test_numbered_runs_share_one_path_and_keep_their_own_artifacts(project, tmp_path):
    script = "n=1; while test -e runs/$n; do n=$((n+1)); done; mkdir -p runs/$n; pwd >runs/$n/at"
    first = project.run(script, "--get", "runs/", "--name", "first")
    second = project.run(f"{script}; ls -A", "--get", "runs/")
    assert "the workspace is new" in first.err and "continuing in the workspace" in second.err
    assert "warning" not in first.err + second.err
    assert second.text.split() == ["code", "runs"]
    assert {path.read_text() for path in Path().glob("runs/*/at")} == {f"{project.remote}\n"}
    assert sorted(path.name for path in Path("runs").iterdir()) == ["1", "2"]
    project.jobctl("job", "download", "first", "--to", tmp_path / "old", code=0)
    assert [path.name for path in (tmp_path / "old/runs").iterdir()] == ["1"]


def test_your_edits_win_and_only_your_deletions_delete(project):
    project.write(config="mine", old="x", hidden="x", both="x", pkg__a="x")
    project.run("echo job >config; echo job >both")
    assert project.run("cat config").text == "job\n"
    project.write(**{"config": "edited", ".jobdignore": "hidden"})
    for name in ("old", "both"):
        Path(name).unlink()
    shutil.rmtree("pkg")
    ran = project.run("cat config .jobd-replaced/*/config .jobd-replaced/*/both; ls")
    assert ran.text.split() == ["editedjob", "job", "code", "config", "hidden"]
    assert "workspace_files_replaced" in ran.err and "list of your changes" not in ran.err
    assert "warning" not in project.run("true").err


def test_downloads_are_not_sent_back_but_an_undone_change_is(project, tmp_path):
    project.write(table="original")
    project.run("echo 1 >model; echo job >table", "--get", "model", "--get", "table")
    project.run("echo 2 >model")
    shutil.rmtree(tmp_path / "cache")
    project.write(table="original")
    assert project.run("cat model table").text == "2\noriginal"


@pytest.mark.thorough
def test_a_new_time_makes_no_download_an_edit_but_an_undone_edit_stays_one(project):
    project.run("echo 1 | tee model old new; ln -s old best", "--get", ".")
    project.run("echo 2 >model; ln -sfn new best")
    for name in ("model", "best"):  # as after `cp -r` or `git checkout`
        os.utime(name, (1e9, 1e9), follow_symlinks=False)
    assert project.run("cat model; readlink best").text == "2\nnew\n"
    Path("model").rename("backup")
    project.write(model="3\n")
    assert project.run("cat model", "--use=mine").text == "3\n"
    Path("backup").replace("model")
    assert project.run("cat model").text == "1\n"


@pytest.mark.thorough
def test_a_download_never_changes_which_workspace_a_folder_has(project):
    project.run("true")
    workspace_id = project.id
    project.run("mkdir .jobd-workspace; echo x >.jobd-workspace/workspace.json", "--get", ".")
    assert project.id == workspace_id


def test_a_download_brings_the_changes_and_the_deletions(project):
    project.write(**{".jobdignore": "out"})
    project.run("mkdir -p out/old; echo 9 | tee out/old/best out/best out/notes", "--get", "out")
    project.write(out__notes="mine")
    project.run("rm -r out/old; echo 12 >out/best", "--get", "out")
    assert sorted(path.name for path in Path("out").iterdir()) == ["best", "notes"]
    assert Path("out/notes").read_text() == "mine"
    assert [path.read_text() for path in Path().glob(".jobd-replaced/*/out/old/best")] == ["9\n"]


@pytest.mark.thorough
def test_the_folder_of_a_deleted_download_is_not_sent_back_empty(project):
    project.run("mkdir -p out/step-1; echo 1 >out/step-1/weights", "--get", "out")
    project.run("mv out/step-1 out/step-2")
    Path("out/step-1/weights").unlink()
    assert project.run("ls out").text == "step-2\n"
    assert project.run("ls out", "--get", "out").text == "step-2\n"
    assert project.run("ls out").text == "step-2\n"


def test_a_resume_that_got_your_edit_replaces_it_without_a_warning(project):
    project.write(table="mine ")
    project.run("true", "--name", "appends")
    ran = project.run("echo job >>table", "--resume", "appends", "--get", "table")
    assert "warning" not in ran.err and Path("table").read_text() == "mine job\n"


def test_queued_runs_get_their_own_files_and_wait_through_a_hold_and_a_crash(project, node):
    first = project.start("cat code >>seen", "--name", "train", "--get", "seen", "--resumable")
    project.write(code="v2")
    second = project.submit("cat code >>seen", "--priority", "99")
    project.write(code="v3")
    third = project.submit("cat code >>seen")
    assert node.job(second)["sentence"].startswith("waiting for job train")
    assert "has not finished" in project.jobctl("workspace", "delete", ".", "--all").err
    project.jobctl("job", "hold", first, code=0)
    until(lambda: node.job(first)["state"] == "pending")
    node.kill()
    node.start()
    assert "job train" in project.jobctl("job", "why", second).text
    project.jobctl("cancel", first, code=0)
    assert (project.codes(second), project.codes(third)) == ([], [])
    assert (project.remote / "seen").read_text() == "v1v2v3"
    project.jobctl("job", "download", first, code=0)  # they were stored before the second run
    assert Path("seen").read_text() == "v1"


def test_only_the_newest_job_is_resumed_and_other_artifacts_are_copied_once(project):
    project.jobctl("run", "--name", "base", "--get", "w", "--", "sh", "-c", "echo base >w", code=0)
    Path("w").unlink()
    project.run("true", "--name", "older")
    project.run("cat code >>w; test -e fixed", "--from-job", "base", "--name", "tune", code=1)
    assert "only the newest job" in project.jobctl("run", "--resume", "older").err
    project.write(fixed="", code="v2")
    project.jobctl("run", "--resume", "tune", "--project", ".", code=0)
    assert project.run("cat w").text == "base\nv1v2"
    assert project.jobctl("run", "--resume", "base", "--workspace", ".").code


@pytest.mark.thorough
def test_a_resume_from_a_clone_says_that_it_writes_to_the_other_workspace(project, monkeypatch):
    project.run("false", "--name", "cloned", code=1)
    own = project.jobctl("run", "--resume", "cloned", "--project", ".", code=1)
    (clone := project.folder.with_name("clone")).mkdir()
    (clone / "code").write_text("v2")
    monkeypatch.chdir(clone)
    by_name = project.jobctl("run", "--resume", "cloned", "--project", ".", code=64)
    job_id = by_name.err.partition("`--resume ")[2].partition("`")[0]
    refused = project.jobctl("run", "--resume", job_id, "--workspace", ".")
    resumed = project.jobctl("run", "--resume", job_id, "--project", ".", code=1)
    assert (project.remote / "code").read_text() == "v2"
    told = ["another folder's workspace" in each.err for each in (own, refused, resumed)]
    assert told == [False, True, True]


@pytest.mark.thorough
def test_a_retry_a_printed_spec_and_the_library_use_the_same_workspace(project, node):
    job_id = project.submit("cat code >>seen")
    node.ended(job_id)
    project.write(code="v2")
    node.ended(project.jobctl("job", "retry", job_id, code=0).text.strip())
    (printed := project.folder.with_name("job.yaml")).write_text(
        project.jobctl("get", job_id, "--spec", code=0).text
    )
    project.jobctl("run", "-f", printed, "--workspace", project.folder, code=0)
    with Client(node.url, token=node.token) as client:
        spec = {"name": "j", "type": "command", "shell": "echo . >>seen", "workspace": "."}
        client.wait(client.submit(spec))
        assert project.id in [workspace.id for workspace in client.workspaces.list()]
    assert (project.remote / "seen").read_text() == "v1v1v2.\n"


def test_a_volume_lasts_only_for_its_own_run(project):
    project.run("echo 1 >data/x", "-v", "birds:data")
    assert project.run("ls").text == "code\n"
    assert project.run("cat data/x", "-v", "birds:data").text == "1\n"


def test_only_its_own_command_deletes_a_workspace(project, node):
    job_id = project.submit("head -c 3000000 /dev/zero >big")
    node.ended(job_id)
    until(lambda: node.call("GET", f"/workspaces/{project.id}")["size_bytes"] >= 3_000_000)
    assert "big" in project.jobctl("job", "files", job_id, "--folder", code=0).text
    name = node.call("GET", f"/workspaces/{project.id}")["node"]
    for flag in ("--checkpoint", "--folder"):
        project.jobctl("node", "prune", name, flag, job_id, code=1)
    project.jobctl("job", "delete", job_id, code=0)
    project.jobctl("node", "prune", name, code=0)
    assert project.id in project.jobctl("node", "disk", name, code=0).text
    assert str(project.folder) in project.jobctl("workspace", "list", code=0).text
    project.run("test -e big")
    remote = project.remote
    project.jobctl("workspace", "delete", ".", "--all", code=0)
    assert not remote.parent.exists()
    assert "the workspace is new" in project.run("! test -e big").err


def test_an_isolated_run_sees_the_workspace_and_closes_it_to_other_runs(project):
    need("bubblewrap", shutil.which("bwrap") is not None, "bwrap is not installed")
    project.run("echo plain >seen")
    assert project.run("cat seen", "--isolated").text == "plain\n"
    assert "only isolated runs" in project.run("true", code=None).err


def test_a_missing_folder_is_never_replaced_by_an_empty_one(project):
    project.run("true")
    shutil.rmtree(project.remote.parent)
    ran = project.run("true", code=None)
    assert ran.code and "jobctl workspace delete" in ran.err
    assert not project.remote.exists()


def test_a_copied_folder_is_refused_without_a_terminal(project, monkeypatch):
    project.run("true")
    monkeypatch.chdir(shutil.copytree(project.folder, project.folder.with_name("copy")))
    ran = project.run("true", code=None)
    assert ran.code and "moved or copied" in ran.err
    assert project.jobctl("workspace", "delete", ".", "--all").code and project.remote.exists()


def test_a_workspace_outlasts_a_restore_that_has_never_heard_of_it(project, node, tmp_path):
    older = project.jobctl("backup", "create", tmp_path / "backups", code=0).text.strip()
    project.run("echo night >model")
    assert "lacks the files" in project.jobctl("backup", "create", tmp_path / "b", code=0).err
    restored = NodeProcess(tmp_path / "restored")
    project.jobctl("backup", "restore", older, "--data", restored.data, "--no-hold", code=0)
    shutil.copytree(project.remote.parent, restored.data / "work" / project.remote.parent.name)
    try:
        restored.start()
        until(lambda: project.id in str(restored.call("GET", "/workspaces")))
        flags = "--data", restored.data, "run", "--workspace", "."
        ran = project.jobctl(*flags, "--", "cat", "model", code=0)
        assert ran.text == "night\n" and "workspace_path_changed" in ran.err
        assert restored.call("GET", f"/workspaces/{project.id}")["folder"] == str(project.folder)
    finally:
        restored.end()


def test_a_workspace_is_not_deleted_with_the_only_copy_of_a_jobs_artifacts(project, node):
    held = project.start("echo night >model", "--get", "model", "--resumable")
    project.jobctl("job", "hold", held, code=0)
    until(lambda: node.job(held)["state"] == "pending")
    project.jobctl("cancel", held, code=0)
    assert held in project.jobctl("workspace", "delete", ".", "--all", code=None).err
    project.run("true")
    project.jobctl("workspace", "delete", ".", "--all", code=0)
    project.jobctl("job", "download", held, code=0)
    assert Path("model").read_text() == "night\n"
    assert "workspace delete" not in project.jobctl("job", "retry", held).err


@pytest.mark.thorough
def test_a_new_workspace_names_the_downloads_that_it_starts_with(project):
    project.run("mkdir out; echo 1 >out/epoch", "--get", "out")
    project.jobctl("workspace", "delete", ".", "--all", code=0)
    assert "gets your download of out/epoch" in project.run("date >out/epoch", "--get", "out").err


@pytest.mark.thorough
def test_the_library_renews_its_downloads_and_diff_sees_no_change(project, node):
    spec = {"name": "d", "type": "command", "shell": "echo $JOBD_JOB_ID >w", "workspace": "."}
    project.write(**{"job.json": json.dumps(spec | {"artifacts": ["w"]}), "old": ""})
    with Client(node.url, token=node.token) as client:
        for _ in range(2):
            client.wait(job := client.submit(spec | {"artifacts": ["w"]}))
            client.download_files(job)
            assert Path("w").read_text() == f"{job.id}\n"
            Path("old").unlink(missing_ok=True)
    project.jobctl("diff", "-f", "job.json", code=0)


@pytest.mark.thorough
def test_a_run_without_its_artifacts_names_no_date_for_the_folder(project):
    said = project.run("true", "--get", "missing", code=None).err
    assert "--folder" in said and "kept until you delete the workspace." in said


def test_a_deleted_path_is_like_one_that_a_job_has_deleted(project, node):
    project.run("mkdir -p ckpt/a; touch ckpt/a/x ckpt/b '*' $JOBD_CHECKPOINT/s; chmod 500 ckpt")
    project.jobctl("workspace", "delete", ".", "./ckpt/a/", "ckpt/a/x", "code", "*", code=0)
    project.jobctl("workspace", "delete", project.id, "--checkpoint", "s", code=0)
    ran = project.run("find . $JOBD_CHECKPOINT -type f")
    assert ran.text == "./ckpt/b\n" and "workspace_files_missing" in ran.err
    project.write(code="v2")
    assert project.run("cat code").text == "v2"
    with Client(node.url, token=node.token) as client:
        assert not client.workspaces.delete_paths(project.id).paths
        client.workspaces.delete_paths(project.id, "code", dry_run=True)
        assert client.workspaces.delete_paths(project.id, "ckpt").paths[0].path == "ckpt"
    assert [path.name for path in project.remote.iterdir()] == ["code"]


def test_a_deletion_never_leaves_the_workspace_or_takes_all_of_it(project, tmp_path):
    (outside := tmp_path / "outside").mkdir()
    (outside / "file").touch()
    project.run(f"mkdir out; ln -s {outside} out/link; ln -s out inner; touch plain")
    before = sorted(project.remote.parent.rglob("*"))
    whole = "", ".", "./", "/", "out/..", "..", "../sent", str(outside)
    for path in (*whole, "out/link/file", "inner/link", "missing", "plain/x", "o*", "x" * 300):
        assert project.jobctl("workspace", "delete", ".", "code", path).code, path
    assert project.jobctl("workspace", "delete", ".", "--checkpoint").code
    assert sorted(project.remote.parent.rglob("*")) == before
    project.jobctl("workspace", "delete", ".", "inner/", "out", "plain", code=0)
    assert [path.name for path in project.remote.iterdir()] == ["code"]
    project.run(f"cd ..; mv files old; ln -s {outside} files")
    assert "through a link" in project.jobctl("workspace", "delete", ".", "file").err
    assert (outside / "file").exists()


def test_paths_are_deleted_under_a_held_job_but_not_under_a_running_one(project, node):
    job_id = project.start("true")
    assert f"`jobctl cancel {job_id}`" in project.jobctl("workspace", "delete", ".", "begun").err
    project.jobctl("job", "cancel", job_id, code=0)
    project.run("rm begun")
    job_id = project.start("touch old", "--resumable")
    assert f"job hold {job_id}" in project.jobctl("workspace", "delete", ".", "old").err
    assert (project.remote / "old").exists()
    project.jobctl("job", "hold", job_id, code=0)
    until(lambda: node.job(job_id)["state"] == "pending")
    project.jobctl("workspace", "delete", ".", "old", code=0)
    assert not (project.remote / "old").exists()
    project.jobctl("cancel", job_id, code=0)


@pytest.mark.thorough
def test_a_terminal_gets_the_present_size_and_a_question(project, monkeypatch):
    project.run("true")
    (project.remote / "big").write_bytes(bytes(3 * 2**20))
    monkeypatch.setattr("jobd.cli.jobs.workspace.is_attended", lambda: True)
    for paths, gone in ((["big"], project.remote / "big"), ([], project.remote)):
        (project.remote / "big").write_bytes(bytes(3 * 2**20))
        monkeypatch.setattr("sys.stdin", io.StringIO("n\ny\n"))
        declined = project.jobctl("workspace", "delete", ".", *paths)
        assert declined.code and "3.0 MiB" in declined.err and gone.exists()
        project.jobctl("workspace", "delete", ".", *paths, code=0)
        assert not gone.exists()
    project.run("true")
    project.jobctl("workspace", "delete", ".", "--all", code=0)


def test_any_job_reads_the_folder_without_the_secret_files_of_any_run(project, node, tmp_path):
    node.call("PUT", "/secrets/key", b"hush", {"Content-Type": "application/octet-stream"})
    first = project.run("echo 1 >model", "-d").text.strip()
    spec = {"name": "later", "type": "command", "workspace": ".", "files": [SECRET_FILE]}
    with Client(node.url, token=node.token) as client:
        later = client.submit(spec | {"shell": "cp code model; touch begun; exec sleep 600"})
    until((project.remote / "begun").exists)
    assert (project.remote / "key.txt").exists()
    refused = project.jobctl("job", "download", first, "--folder", "--to", tmp_path / "no")
    assert f"job download {later.id} --folder" in refused.err and not (tmp_path / "no").exists()
    project.jobctl("cancel", later.id, code=0)
    node.ended(later.id)
    said = project.jobctl("job", "download", first, "--folder", "--to", tmp_path / "to", code=0).err
    assert "later runs" in said and later.id in said
    assert {path.name for path in (tmp_path / "to").iterdir()} == {"begun", "code", "model"}
    assert (tmp_path / "to/model").read_text() == "v1"
    listed = project.jobctl("job", "files", first, "--folder", code=0)
    assert "begun" in listed.text and "later runs" in listed.err
    assert "later runs" not in project.jobctl("job", "files", later.id, "--folder", code=0).err
    project.jobctl("workspace", "delete", ".", "--all", code=0)
    assert "has been deleted" in project.jobctl("job", "files", first, "--folder").err


@pytest.mark.thorough
def test_a_download_through_an_older_job_is_like_one_through_the_newest(project):
    project.run("echo 1 >model", "--name", "early")
    project.write(code="v2")
    project.run("echo 2 >model")
    project.write(code="v3")
    project.jobctl("job", "download", "early", "--folder", code=0)
    assert (Path("code").read_text(), Path("model").read_text()) == ("v3", "2\n")


def test_nothing_else_reads_the_files_of_later_runs_through_an_older_job(project, node):
    save = "echo {} | tee model $JOBD_CHECKPOINT/save"
    first = project.submit(save.format(1), "--get", "model")
    project.run(save.format(2))
    for query in ("artifacts=true", "artifacts=true&path=model", "checkpoint=true"):
        for attempt in (0, 1):
            with pytest.raises(Refused, match="404"):
                node.call("GET", f"/jobs/{first}/folder/files?{query}&attempt={attempt}")
    assert project.jobctl("run", "--from-job", first, "--", "cat", "model", code=0).text == "1\n"
    assert project.jobctl("run", "--resume", first).code
    for limits in ({"scopes": ["read", "write"]}, {"only": ["pipeline/p"]}):
        token = node.call("POST", "/tokens", {"name": "limited", **limits})["token"]
        with Client(node.url, token=token) as client, pytest.raises(Forbidden):
            list(client.list_files(first, folder=True))


def follow_advice(project, line):
    """Run the commands of a line, and return the last."""
    commands = [shlex.split(command)[1:] for command in line.split(" && ")]
    return [project.jobctl(*command, code=0) for command in commands][-1]


@pytest.mark.thorough
@pytest.mark.parametrize("is_in_file", [False, True])
def test_the_line_of_a_refused_sweep_brings_the_prepared_data_and_no_checkpoint(
    project, is_in_file
):
    project.run("mkdir data; echo tokens >data/train.bin; touch last.ckpt")
    script = "set -e; grep tokens data/train.bin; grep v1 code; test ! -e last.ckpt; echo {lr}"
    sweep = ("--sweep", "lr=1,2", "--wait")
    if is_in_file:
        project.write(spec=json.dumps({"name": "train", "shell": script, "workspace": "."}))
        refused = project.jobctl("run", "-f", "spec", *sweep)
    else:
        refused = project.run(script, *sweep, code=None)
    assert refused.code and "each other's checkpoints" in refused.err
    assert "add --from-job" in refused.err
    project.run("true", "--name", "prepared", "--set", "artifacts=[data/train.bin]")
    _, verb, *words = shlex.split(refused.err.split("`")[1])
    assert "warning" not in project.jobctl(verb, "--from-job", "prepared", *words, code=0).err


@pytest.mark.thorough
def test_the_hint_of_compare_takes_only_the_runs_of_this_folder(project, tmp_path, monkeypatch):
    own = [project.submit("true", "--name", "fit.py") for _ in range(2)]
    (tmp_path / "dogs").mkdir()
    monkeypatch.chdir(tmp_path / "dogs")
    project.submit("true", "--name", "fit.py")
    assert "newest job" not in project.jobctl("job", "compare", "fit", code=0).err
    project.jobctl("run", "-d", "--name", "fit.py", "--", "true", code=0)
    monkeypatch.chdir(project.folder)
    own.append(project.submit("true", "--name", "fit.py"))
    for name in ("fit", "fit.py"):
        (line,) = re.findall(r"`(.+?)`", project.jobctl("job", "compare", name, code=0).err)
        _, *rows = follow_advice(project, line).text.splitlines()
        assert sorted(row.split()[0] for row in rows) == own


@pytest.mark.thorough
def test_a_detached_run_names_the_job_ahead(project):
    board = project.start("true", "--name", "tensorboard")
    assert "the job is waiting for job tensorboard" in project.run("true", "-d").err
    project.jobctl("cancel", board, code=0)


@pytest.mark.thorough
def test_a_run_that_lacks_the_dataset_of_an_earlier_run_gets_the_flag(project, tmp_path):
    (tmp_path / "songs").mkdir()
    (tmp_path / "songs/crow").write_text("caw")
    project.jobctl("dataset", "push", "songs", tmp_path / "songs", code=0)
    project.run("cat audio/crow", "--name", "listen", "--dataset", "songs:audio")
    assert "--dataset" not in project.run("exit 1", "--name", "listen", code=1).err
    failed = project.run("cat audio/crow", "--name", "listen", code=1)
    (line,) = re.findall(r"jobctl run --dataset .*", failed.err)
    assert follow_advice(project, line).text == "caw"


@pytest.mark.thorough
@pytest.mark.parametrize("flag", ["--dataset=calls:audio", "--volume=calls:audio"])
def test_a_mount_covers_sent_files_only_for_its_own_run(project, tmp_path, flag):
    (tmp_path / "calls").mkdir()
    (tmp_path / "calls/crow").write_text("caw")
    project.jobctl("dataset", "push", "calls", tmp_path / "calls", code=0)
    project.write(audio__crow="mine", audio__owl="mine")
    project.run("true")
    project.write(**{".jobdignore": "audio"})
    assert "warning" not in project.run("! test -e audio/owl", flag).err
    Path(".jobdignore").unlink()
    again = project.run("cat audio/*; ! test -e .jobd-replaced")
    assert again.text == "minemine" and "warning" not in again.err


@pytest.mark.thorough
def test_ignored_files_return_after_a_mount_has_replaced_them(project):
    project.write(**{".gitignore": "audio", "audio__owl": "mine"})
    project.run("true", "--send", "audio")
    assert "warning" not in project.run("true", "--volume=calls:audio").err
    again = project.run("cat audio/owl")
    assert again.text == "mine" and "warning" not in again.err
