"""A container works in a workspace, which its image seeds, and any other run continues there."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest

from jobd.client import Client
from tests.cluster.cluster import running
from tests.integration.containers.conftest import ENGINE, UNPRIVILEGED
from tests.integration.containers.engines import IMAGE
from tests.integration.containers.variants import outside_ci, variant
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Laptop, Ran
from tests.unit.files.local_files import write

COPY = f"FROM {IMAGE}\nWORKDIR /app\nCOPY . .\n"
BUILD, PLAIN = ("--build", "."), ("--image", IMAGE)
builds = pytest.mark.skipif(ENGINE == "containerd", reason="containerd builds no images")


class Project:
    """A Git repository whose runs must give no warning."""

    def __init__(self, node: NodeProcess, folder: Path) -> None:
        self.node, self.folder, self.jobctl = node, folder, Laptop(node, folder)
        subprocess.run(["git", "init", "-q", folder], check=True)

    def write(self, files: dict[str, str]) -> None:
        write(self.folder, {path: text.encode() for path, text in files.items()})

    def read(self, path: str) -> list[str]:
        return (self.folder / path).read_text().split()

    def start(self, *words: str, code: int = 0) -> Ran:
        *flags, line = words
        return self.jobctl("run", "--workspace", ".", *flags, f"set -e; {line}", code=code)

    def run(self, *words: str) -> list[str]:
        ran = self.start(*words)
        assert "warning" not in ran.err, ran.err
        return ran.text.split()

    @property
    def job(self) -> dict:
        return self.node.job(self.node.call("GET", "/jobs?limit=1")["items"][0]["id"])

    @property
    def on_node(self) -> Path:
        return self.node.data / "work" / f"workspace-{self.job['spec']['workspace']['id']}"


@pytest.fixture
def project(node, tmp_path):
    return Project(node, tmp_path)


@pytest.fixture(params=[variant("node"), "unprivileged_node"])
def on_any_node(request, tmp_path):
    return Project(request.getfixturevalue(request.param), tmp_path)


@pytest.fixture(scope="module")
def app_image(engine, tmp_path_factory):
    folder = tmp_path_factory.mktemp("image")
    lines = "WORKDIR /app\nRUN mkdir src; echo image | tee own code src/tool"
    (folder / "Dockerfile").write_text(f"FROM {IMAGE}\n{lines}\n")
    engine.build("with-app", folder)
    return "--image", "with-app"


def test_an_image_without_a_directory_gets_your_edits_and_installs_nothing(project):
    project.write({"code": "one", "old": "", "requirements.txt": "no such == package"})
    assert project.run(*PLAIN, "pwd; cat code >>log; touch $JOBD_CHECKPOINT/c") == ["/jobd/work"]
    project.write({"code": "two"})
    (project.folder / "old").unlink()
    line = "cat code >>log; cat log; ! test -e old; test -e $JOBD_CHECKPOINT/c"
    assert project.run(*PLAIN, line) == ["onetwo"]


@builds
def test_the_workspace_lies_where_each_run_starts(project, app_image):
    project.write({"code": "mine\n", "src/main": ""})
    assert project.run(*app_image, "pwd; cat own code; echo 1 >log") == ["/app", "image", "mine"]
    inside = project.run(*app_image, "-w", "/app/src", "pwd; ls; cat ../log")
    assert inside == ["/app/src", "main", "tool", "1"]
    assert project.run("cat own log") == ["image", "1"]
    elsewhere = project.run(*app_image, "-w", "/work", "pwd; ls; cat /app/code")
    assert elsewhere == ["/work", "code", "log", "src", "image"]
    assert project.run(*app_image, "cat own") == ["image"]
    assert project.run(*PLAIN, "ls") == ["code", "log", "src"]


@pytest.mark.thorough
@pytest.mark.parametrize("flags", [("-w", "/"), ("-w", "/data/x", "-v", "data:/data")])
def test_a_directory_that_cannot_be_the_workspace_is_refused(project, flags):
    refused = project.jobctl("run", "--workspace", ".", *PLAIN, *flags, "true")
    assert refused.code
    assert "leave out cwd" in refused.err.lower()


@pytest.mark.thorough
@pytest.mark.skipif(ENGINE != "containerd", reason="other engines can read an image")
def test_containerd_refuses_a_directory_that_it_cannot_fill(project):
    assert "`cwd: /jobd/work`" in project.start(*PLAIN, "-w", "/app", "true", code=1).err


@builds
def test_a_build_of_the_same_folder_brings_back_no_stale_file(project):
    generate = "RUN cat code >made; echo start >state"
    project.write({"Dockerfile": COPY + generate, "code": "1\n", "old": "", "data": "a\n"})
    project.write({".gitignore": "data"})
    line = "cat code made data; echo job >>state; ls old* || :"
    assert project.run(*BUILD, line) == ["1", "1", "a", "old"]
    project.write({"code": "2\n", "data": "b\n"})
    (project.folder / "old").unlink()
    assert project.run(*BUILD, line) == ["2", "2", "b"]
    (project.folder / "data").unlink()
    assert project.run(*BUILD, "cat state; ls") == [
        *("start", "job", "job"),
        *("Dockerfile", "code", "made", "state"),
    ]


@pytest.mark.thorough
@builds
def test_an_edit_that_only_the_image_brings_wins_too(project):
    project.write({"Dockerfile": f"{COPY}RUN cat data >made", "data": "1", ".gitignore": "data"})
    project.run(*BUILD, "echo job >data; echo job >made")
    project.run(*PLAIN, "true")  # a detour through another image is no edit
    assert project.run(*BUILD, "cat data made") == ["job", "job"]
    project.write({"data": "2\n"})
    ran = project.start(*BUILD, "cat data made .jobd-replaced/*/*")
    assert ran.text.split() == ["2", "2", "job", "job"]
    assert "[workspace_files_replaced]" in ran.err


@pytest.mark.thorough
@builds
def test_a_resumable_build_gets_your_edit_but_no_old_download(project):
    def resume(line: str, *flags: str, code: int = 0) -> Ran:
        return project.jobctl("run", "--resume=train", *flags, "--", "sh", "-c", line, code=code)

    project.write({"Dockerfile": f"{COPY}COPY out out", "config": "1\n", "out/.keep": ""})
    train = "echo job >config; echo 1 >out/last; mkdir out/1; touch out/1/w"
    project.jobctl("run", *BUILD, "--name=train", "--resumable", "--get=out/", train, code=0)
    first = project.job["id"]
    project.node.ended(resume("echo 2 >out/last; rm -r out/1", "-d").text.strip())
    project.write({"config": "2\n"})
    ran = resume("cat config .jobd-replaced/*/* out/last; ls out", *BUILD)
    assert ran.text.split() == ["2", "job", "2", "last"]
    assert "[workspace_files_replaced]" in ran.err
    project.write({"Dockerfile": f"{COPY}RUN cp out/last /baked"})
    assert "jobctl run --send out/last " in resume("cat /baked", *BUILD, code=1).err
    project.jobctl("job", "download", first, "--force", code=0)
    assert "downloaded out/1/w, out/last from another job" in resume("true", *BUILD, code=76).err
    ran = resume("cat /baked out/last", "--use=theirs", "--send", "out/last", *BUILD)
    assert ran.text.split() == ["1", "2"]


@pytest.mark.thorough
@builds
def test_a_build_gets_the_downloads_that_it_needs(project):
    project.write({"Dockerfile": COPY})
    project.run(*BUILD, "--get", "out/", "mkdir -p out/1; echo 1 >out/1/w; touch out/last")
    project.write({"Dockerfile": f"{COPY}RUN cp out/1/w /baked"})
    advice = project.start(*BUILD, "cat /baked", code=1).err
    assert "`!out/1/w`" in advice and "jobctl run --send out/1/w " in advice
    assert project.run("--send", "out/1/w", *BUILD, "cat /baked; rm -r out/1") == ["1"]
    assert project.run(*BUILD, "cat /baked; ls out") == ["1", "last"]


EMBED = "mkdir -p index; cat inbox >>index/all; touch index/$(cat inbox); cat index/all"


@pytest.mark.sampled
@pytest.mark.parametrize("ignored", [variant(""), "index/"])
@pytest.mark.parametrize("image", [pytest.param(BUILD, marks=builds), PLAIN])
def test_each_run_adds_to_the_index_that_you_download(project, image, ignored):
    project.write({"Dockerfile": COPY, ".gitignore": ignored})
    for name in "abc":
        project.write({"inbox": f"{name}\n"})
        project.run(*image, "--get", "index/", EMBED)
    assert project.read("index/all") == ["a", "b", "c"]


@builds
@outside_ci
def test_a_download_causes_no_build(project):
    project.write({"Dockerfile": COPY, "inbox": "a\n"})
    assert "building" in project.start(*BUILD, "--get", "index/", EMBED).err
    assert "building" not in project.start(*BUILD, "--get", "index/", EMBED).err


@builds
@outside_ci
def test_a_build_may_have_a_folder_of_its_own(project):
    project.write({"image/Dockerfile": f"{COPY}USER 1234", "image/tool": "1\n", "code": "a\n"})
    line = "cat tool code >>log; cat log"
    assert project.run("--build", "image", line) == ["1", "a"]
    project.write({"image/tool": "2\n", "code": "b\n"})
    assert project.run("--build", "image", line) == ["1", "a", "2", "b"]


@outside_ci
def test_an_interrupted_container_continues_among_its_files(project):
    project.start(
        "-d", "--resumable", *PLAIN, "echo $JOBD_ATTEMPT >>log; test $JOBD_ATTEMPT = 2 || sleep 600"
    )
    until(lambda: (project.on_node / "files/log").exists())
    job_id = project.job["id"]
    project.jobctl("job", "hold", job_id, code=0)
    until(lambda: project.node.job(job_id)["state"] != "running")
    project.jobctl("job", "release", job_id, code=0)
    assert project.run("cat log") == ["1", "2"]


@pytest.mark.thorough
@builds
def test_a_build_gets_earlier_results_until_its_workspace_has_them(project):
    project.write({"Dockerfile": COPY, ".gitignore": "index/"})
    for name in "ab":
        project.write({"inbox": f"{name}\n"})
        project.jobctl("run", *BUILD, "--resumable", "--get", "index/", EMBED, code=0)
    assert project.read("index/all") == ["a", "b"]
    for name in "cd":
        project.write({"inbox": f"{name}\n"})
        project.run(*BUILD, "--get", "index/", EMBED)
    assert project.run("ls index") == ["a", "all", "b", "c", "d"]
    assert project.read("index/all") == ["a", "b", "c", "d"]


@builds
def test_an_old_download_in_the_image_replaces_nothing(project):
    project.write({"Dockerfile": f"{COPY}COPY out out", "out/.keep": ""})
    for n in "12":
        project.run(*BUILD, "--get", "out/", f"echo {n} >out/last; touch out/{n}")
    project.run("echo 3 >out/last; rm out/2")
    assert project.run(*BUILD, "cat out/last; ls out") == ["3", "1", "last"]


def as_user(user: str) -> tuple[str, ...]:
    return (*PLAIN, "--user", user) if user else ()


PRIVATE = "mkdir -p out/deep; echo {0} >>out/deep/log; chmod 600 out/deep/log; chmod 700 out/deep"


@pytest.mark.thorough
def test_each_user_continues_with_the_private_files_of_the_one_before(on_any_node):
    project, users = on_any_node, ["", "1234", "", "0", "1234", "5678", "0", ""]
    for n, user in enumerate(users):
        project.write({f"src/{n}": ""})
        # Only an owner may change a mode, so each run makes the private files anew.
        again = "if test -e out; then cp -r out new; rm -r out; mv new out; fi"
        line = f"echo {n} >>$JOBD_CHECKPOINT/log; echo >>src/0; {again}; {PRIVATE.format(n)}"
        project.run(*as_user(user), "--get", "out/", f"umask 077; {line}")
        assert project.read("out/deep/log") == list(map(str, range(n + 1)))
    assert (project.on_node / "files").stat().st_mode & 0o777 == 0o700
    assert project.run("cat $JOBD_CHECKPOINT/log") == list(map(str, range(len(users))))


@outside_ci
def test_a_command_finds_the_files_of_a_container_with_their_times_and_modes(on_any_node):
    project, show = on_any_node, "stat -c '%y %a' out/deep out/deep/log"
    project.run(*as_user("1234"), PRIVATE.format(1))
    before = subprocess.check_output(show, shell=True, cwd=project.on_node / "files", text=True)
    assert project.run(f"{show}; chmod 600 out/deep/log") == before.split()


@pytest.mark.thorough
def test_you_can_edit_download_and_delete_what_another_user_has_written(on_any_node):
    project, user = on_any_node, as_user("1234")
    project.run(*user, f"{PRIVATE.format(1)}; cp -a out more; cp -a out rest")
    project.jobctl("job", "download", project.job["id"], "--folder", "out", code=0)
    project.write({"out/deep/log": "mine\n", "out/deep/new": "new\n"})
    assert project.start(*user, "echo 2 >>out/deep/log; cat out/deep/*").text == "mine\n2\nnew\n"
    project.jobctl("workspace", "delete", ".", "more/deep/log", "--yes", code=0)
    assert project.run(*user, "ls more/deep") == []
    folder = project.on_node
    project.jobctl("workspace", "delete", ".", "--all", code=0)
    until(lambda: not folder.exists() and not list(folder.parent.glob(".trash/*")))


@pytest.mark.thorough
@pytest.mark.parametrize("is_root", [variant(True), False])
def test_the_files_of_another_user_move_and_stay_writable(engine, tmp_path, is_root):
    with (
        running([tmp_path / "n1"], environment=engine.environment) as cluster,
        cluster.worker("pc", environment=engine.environment) as pc,
    ):
        for each in () if is_root else (cluster.nodes[0], pc):
            each.stop()
            each.patch(UNPRIVILEGED)
            each.start()
        project, user = Project(cluster.nodes[0], tmp_path / "project"), as_user("1234")
        project.run(*user, "--node", "pc", PRIVATE.format(1))
        project.run(*user, "--node", "n1", "echo 2 >>out/deep/log")
        project.run("--node", "pc", "echo 3 >>out/deep/log")
        project.run(*user, "echo 4 >>out/deep/log; umask 077; echo 5 >out/new")
        project.jobctl("node", "drain", "pc", "--evacuate", "--wait", code=0)
        assert project.on_node.stat().st_mode & 0o777 == 0o700
        assert project.run(*user, "echo 6 >>out/new; cat out/deep/log out/new") == list("123456")


@builds
def test_datasets_secrets_volumes_and_artifacts_come_and_go(project, app_image, tmp_path_factory):
    (data := tmp_path_factory.mktemp("data")).joinpath("rows").write_text("rows\n")
    project.jobctl("dataset", "push", "rows", data, code=0)
    headers = {"Content-Type": "application/octet-stream"}
    project.node.call("PUT", "/secrets/key", b"swordfish", headers)
    project.jobctl("run", "--name", "base", "--get", "base", "echo base >base", code=0)
    secret = ("--set", 'files=[{"secret": "key", "target": "key"}, {"dataset": "rows"}]')
    for image in (), app_image, ():
        line = "cat rows/rows; test $(cat key) = swordfish"
        assert project.run(*image, *secret, line) == ["rows"]
    flags = (
        "-v",
        "kept:/app/cache",
        "--from-job",
        "base",
        "--get",
        "/app/cache/far",
        "--get",
        "near",
    )
    project.run(*app_image, *secret, "cat key >/dev/null")
    project.run(*app_image, *flags, "! test -e key; tee cache/far near <base")
    assert project.read("far") == project.read("near") == ["base"]
    assert project.run("ls cache") == []


@pytest.mark.thorough
@builds
def test_a_resume_gets_your_edits_and_a_retry_its_own_files(project):
    project.write({"Dockerfile": COPY, "code": "1\n"})
    project.run(*BUILD, "-e", "A=1", "--get", "log", "cat code >>log; cat log")
    first = project.job["id"]
    ways = [BUILD, (*BUILD, "--workspace", "."), ("--use", "mine"), (*BUILD, "--send", ".")]
    for n, flags in enumerate(ways, 2):
        project.write({"code": f"{n}\n"})
        ran = project.jobctl("run", "--resume", project.job["id"], *flags, code=0)
        assert ran.text.split()[-1] == str(n), ran.both
    project.jobctl("run", "--resume", project.job["id"], code=0)  # a download is no edit
    project.jobctl("retry", first, "--follow", code=0)
    assert project.run("cat log") == ["1", "2", "3", "4", "5", "5", "1"]


@pytest.mark.thorough
def test_queued_runs_of_both_types_take_turns(project):
    for n, image in enumerate([PLAIN, (), PLAIN]):
        project.write({"code": f"{n}\n"})
        project.start("-d", *image, "cat code >>log; sleep 1; cat code >>log")
    assert project.run("cat log") == list("001122")


def test_a_spec_file_and_the_library_name_a_workspace(project, monkeypatch):
    spec = {"name": "count", "type": "container", "image": IMAGE, "workspace": "."}
    spec["command"] = "echo x >>log"
    project.write({"job.yaml": json.dumps(spec)})
    project.jobctl("validate", "-f", "job.yaml", code=0)
    project.jobctl("plan", "-f", "job.yaml", code=0)
    project.jobctl("run", "-f", "job.yaml", code=0)
    monkeypatch.chdir(project.folder)
    with Client(project.node.url, token=project.node.token) as client:
        assert project.node.ended(client.submit(spec).id)["state"] == "succeeded"
    assert project.run("cat log") == ["x", "x"]
