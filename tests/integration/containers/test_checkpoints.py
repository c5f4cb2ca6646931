"""A node without privileges keeps the checkpoint of a container that runs as another user."""

from pathlib import Path
from typing import ClassVar

import pytest

from tests.cluster.cluster import running
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import IMAGE, submit
from tests.integration.containers.variants import RUNS_ALL, variant
from tests.integration.job_files.conftest import kept_files, succeeded
from tests.integration.job_files.folder_scenarios import RESUMABLE, FolderScenarios
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl

# safetensors also makes its files readable only by their owner.
TRAINING = """cd $JOBD_CHECKPOINT; cat step/weights && exit
trap 'mkdir step; echo 41 >step/weights; chmod 600 step/weights; exit' TERM
echo up; sleep 99 & wait"""


@pytest.fixture(scope="module")
def node(unprivileged_node):
    return unprivileged_node


@pytest.mark.thorough
@pytest.mark.skipif(ENGINE != "docker", reason="other engines leave the folder to the node's user")
def test_a_resumable_container_owns_its_folder_as_git_demands(engine, tmp_path):
    node = NodeProcess(tmp_path / "data")
    access = ("--inh-caps=+dac_override", "--ambient-caps=+dac_override")  # to this checkout
    node.prefix = ("setpriv", "--reuid=65534", "--securebits=+no_setuid_fixup", *access)
    node.environment |= engine.environment
    try:
        node.start()
        for user in ("0", "65534"):
            job_id = submit(node, "test -O /jobd/work", user=user, checkpoint={"folder": True})
            assert node.ended(job_id)["state"] == "succeeded", user
    finally:
        node.end()


def test_private_files_are_downloaded_and_resumed(node, engine, tmp_path):
    job_id, jobctl = submit(node, TRAINING, user="1000:1000", checkpoint={}), Jobctl(node.data)
    until(lambda: any(line["text"] == "up\n" for line in node.logs(job_id)))
    if ENGINE != "containerd":
        for pid in (node.pid, node.supervisor_pid(node.data / "containers")):
            assert f"CapPrm:\t{0:016}" in Path(f"/proc/{pid}/status").read_text()
    node.call("POST", f"/jobs/{job_id}/hold")
    until(lambda: node.job(job_id)["state"] == "pending")
    jobctl("job", "download", job_id, "--checkpoint", "--to", str(tmp_path / "got"), code=0)
    assert (tmp_path / "got/step/weights").read_text() == "41\n"
    node.call("POST", f"/jobs/{job_id}/cancel")
    resumed = node.call("POST", f"/jobs/{job_id}/retry?resume=true")
    assert node.ended(resumed["id"])["state"] == "succeeded"
    until(lambda: not engine.containers())


class TestContainers(FolderScenarios):
    keys: ClassVar = {"type": "container", "image": IMAGE, "user": "1000:1000"}
    # In the other scenarios, the node decides as it does for commands, which run all of them.
    in_ci = (
        FolderScenarios.test_the_newest_written_artifact_outlasts_interruptions,
        FolderScenarios.test_sent_files_keep_their_times_and_still_count_as_sent,
        FolderScenarios.test_a_quick_job_keeps_what_it_wrote,
        FolderScenarios.test_a_resumable_job_continues_in_its_folder,
        FolderScenarios.test_the_place_of_a_secret_is_no_artifact,
    )

    @pytest.fixture(autouse=True)
    def _sample(self, request):
        scenario = getattr(FolderScenarios, request.node.originalname, None)
        if scenario and scenario not in self.in_ci and not RUNS_ALL:
            pytest.skip("stage `engines`")

    @pytest.mark.thorough
    def test_a_resumable_job_keeps_the_directory_of_its_image(self, node, engine, tmp_path):
        (tmp_path / "train").write_text("pwd >>places; test $(wc -l <places) = 2")
        (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nWORKDIR /app\nCOPY train .")
        engine.build("with-code:test", tmp_path)
        keys = {"image": "with-code:test", "user": "0", "checkpoint": RESUMABLE}
        first = node.ended(self.submit(node, "sh train", **keys))
        if ENGINE == "containerd":
            assert "set `cwd: /jobd/work`" in first["detail"]
        else:
            second = succeeded(node, self.submit(node, "sh train", first["id"], **keys))
            assert kept_files(node, second)["places"] == b"/app\n/app\n"


@pytest.fixture(scope="module")
def pair(node, engine, tmp_path_factory):
    """The voter n1 and the worker pc, both without privileges."""
    with (
        running(
            [tmp_path_factory.mktemp("pair") / "n1"], environment=engine.environment
        ) as cluster,
        cluster.worker("pc", environment=engine.environment) as pc,
    ):
        for each in (first := cluster.nodes[0], pc):
            each.stop()
            each.program = node.program
            each.start()
        yield first, pc


@pytest.mark.thorough
def test_private_files_move_with_their_times_and_stay_writable(pair):
    script = """test -e step && { echo 42 >>step/w && grep 41 step/w && stat -c %y step; exit; }
    mkdir -m 700 step; echo 41 >step/w; chmod 600 step/w; stat -c %y step; false"""
    first, _ = pair
    keys = {"user": "1000:1000", "checkpoint": RESUMABLE, "cwd": "/app"}
    old = submit(first, script, placement={"node": "pc"}, **keys)
    first.ended(old)
    ran = Jobctl(first.data)("run", "--resume", old, "--node", "n1", code=0)
    (saved,) = first.logs(old)
    assert saved["text"].partition(".")[0] in ran.text  # Podman rounds to microseconds


@pytest.mark.thorough
@pytest.mark.parametrize("has_returned", [variant(False), True])
def test_an_evacuation_takes_private_files_that_a_job_has_continued_without(pair, has_returned):
    script = """for place in . $JOBD_CHECKPOINT; do
        mkdir -p $place/step; echo $JOBD_ATTEMPT >>$place/step/w; chmod -R go= $place/step
    done; echo attempt $JOBD_ATTEMPT; sleep 600"""
    first, pc = pair
    keys = {"user": "1000:1000", "checkpoint": RESUMABLE | {"wait": "1s"}, "cwd": "/app"}

    jobctl = Jobctl(first.data)

    def await_attempt(n):
        until(lambda: first.job(job)["state"] == "running")
        until(lambda: any(line["text"] == f"attempt {n}\n" for line in first.logs(job)))

    def hold():
        first.call("POST", f"/jobs/{job}/hold")
        until(lambda: first.job(job)["state"] != "running")

    def saves(node, path):
        return [each.read_text() for each in node.data.glob(f"work/{job}.*/{path}/step/w")]

    jobctl("node", "cordon", "n1", code=0)
    job = submit(first, script, **keys)
    await_attempt(1)
    hold()
    pc.stop()
    jobctl("node", "uncordon", "n1", code=0)
    first.call("POST", f"/jobs/{job}/release")
    await_attempt(2)
    pc.start()
    if has_returned:  # the node then sets files aside that only the engine can read
        jobctl("node", "drain", "n1", "--mode", "requeue", code=0)
        await_attempt(3)
        jobctl("node", "uncordon", "n1", code=0)
        hold()
    assert "Only node" not in jobctl("node", "drain", "pc", "--evacuate", code=0).err
    assert saves(first, "*") == ["2\n3\n" if has_returned else "2\n"] * 2
    assert saves(first, "abandoned-*/*") == ["1\n"] * 2

    jobctl("node", "uncordon", "pc", code=0)
    first.call("POST", f"/jobs/{job}/cancel")
    first.ended(job)
    first.call("DELETE", f"/jobs/{job}")
    until(lambda: not any(any(each.data.glob(f"work/**/{job}.*")) for each in pair))


@pytest.mark.thorough
def test_a_running_container_sends_its_private_files(node, tmp_path):
    script = "umask 077; echo 41 > $JOBD_CHECKPOINT/weights; echo up; sleep 99 & wait"
    job_id = submit(node, script, user="1000:1000", checkpoint={})
    until(lambda: any(line["text"] == "up\n" for line in node.logs(job_id)))
    Jobctl(node.data)("job", "download", job_id, "--checkpoint", "--to", tmp_path, code=0)
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    assert (tmp_path / "weights").read_text() == "41\n"
    node.ended(job_id)
