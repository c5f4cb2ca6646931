"""A costly container keeps no cache, secret or volume, and a full disk costs it no file."""

from __future__ import annotations

import re
import shlex
import shutil

import pytest

from tests.integration.containers.builds import project
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.engines import running_engine
from tests.integration.containers.jobs import IMAGE, ended, lines, submit
from tests.integration.containers.variants import RUNS_ALL, outside_ci, variant
from tests.integration.job_files.conftest import artifacts, kept_files, succeeded, work_directories
from tests.integration.node_process import running, until
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.skipif(ENGINE == "containerd", reason="CRI can't read a container")

MIB = 2**20
DOWNLOAD = f"""blob=$HF/models--a/blobs/{"1" * 40}; test -e "$blob" && exit; echo downloading
mkdir -p $HF/models--a/blobs $HF/.locks; touch $HF/CACHEDIR.TAG
head -c 2097152 /dev/urandom >"$blob\""""
FILL = "mkdir /out; dd if=/dev/zero of=/out/model bs=1M count={}"


def used_bytes(*tops) -> int:
    return sum(file.lstat().st_size for top in tops for file in top.rglob("*") if file.is_file())


@pytest.mark.thorough
def test_thirty_nights_leave_the_disk_as_full_as_one(costly_node, engine, tmp_path):
    node, hub = costly_node, "/app/.cache/huggingface/hub"
    instructions = f'WORKDIR /app\nENV HF={hub}\nCOPY get.sh .\nCMD ["sh", "get.sh"]'
    jobctl = Laptop(node, project(tmp_path, instructions, {"get.sh": DOWNLOAD}))
    jobctl("job", "create", "--name", "nightly", "--build", ".", "--cron", "0 3 1 1 *", code=0)
    things, used = engine.things(), []
    for _ in range(30 if RUNS_ALL else 2):
        jobctl("schedule", "fire", "nightly", code=0)
        job = node.ended(node.call("GET", "/jobs?limit=1")["items"][0]["id"])
        assert job["skipped_caches"] == [{"task": 0, "path": hub, "size_bytes": 2 * MIB}]
        assert (job["state"], job["left_files"]) == ("succeeded", [])
        until(lambda job=job: not (engine.containers() or work_directories(node, job["id"])))
        until(lambda: engine.things() <= things)
        used.append(used_bytes(node.data / "work", *engine.directory.glob("data/**/volumes")))
    assert used[-1] - used[0] < MIB
    assert f"didn't keep these caches: {hub} (2" in jobctl("job", "get", job["id"], code=0).both


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("cache", "flags"),
    [
        ("/root/.cache/huggingface/hub", ()),
        variant("/jobd/work/my hub", ("--send", "."), id="in the working directory"),
        variant("/data/hub", (), id="in a volume of the image"),
    ],
)
def test_the_advised_volume_saves_the_download(costly_node, engine, tmp_path, cache, flags):
    engine.build("getter", project(tmp_path, "VOLUME /data", {}))
    jobctl, script = Laptop(costly_node, tmp_path), DOWNLOAD.replace("$HF", '"$HF"')
    words = (*flags, "--image", "getter", "--env", f"HF={cache}", script)
    first = jobctl("run", *words, code=0)
    job = costly_node.call("GET", "/jobs?limit=1")["items"][0]
    job = costly_node.job(job["id"])
    assert ([each["path"] for each in job["skipped_caches"]], job["left_files"]) == ([cache], [])
    (notice,) = job["notices"]
    assert "[unkept_cache]" in first.err
    volume = shlex.split(re.search("`(-v .*?)`", notice["remedy"])[1])
    again = [jobctl("run", *volume, *words, code=0) for _ in range(2)]
    assert [(ran.text, "warning" in ran.err) for ran in again] == [
        ("downloading\n", False),
        ("", False),
    ]


@pytest.mark.thorough
def test_a_folder_that_stays_for_other_files_loses_its_cache(costly_node, engine):
    script = f"mkdir -p /jobd/work; cd /jobd/work; HF=a/hub; {DOWNLOAD}; echo 1 | tee log a/hub2"
    before = used_bytes(*engine.directory.glob("data/**/volumes"))
    job = ended(costly_node, script, artifacts=["log"])
    assert [each["path"] for each in job["skipped_caches"]] == ["/jobd/work/a/hub"]
    assert kept_files(costly_node, job["id"]) == {"log": b"1\n", "a/hub2": b"1\n"}
    assert used_bytes(*engine.directory.glob("data/**/volumes")) - before < MIB


@pytest.mark.parametrize("folder", ["/jobd/work/models", "/tmp/models"])
def test_a_model_stays_beside_its_base_model(costly_node, folder):
    script = f"touch log; HF={folder}; {DOWNLOAD}; echo 1 >$HF/tuned"
    job = ended(costly_node, script, artifacts=["log"])
    assert [each["path"] for each in job["skipped_caches"]] == [f"{folder}/models--a"]
    kept = f"jobd-container{folder}".removeprefix("jobd-container/jobd/work/")
    assert kept_files(costly_node, job["id"])[f"{kept}/tuned"] == b"1\n"


def test_secrets_volumes_and_the_checkpoint_are_not_copied(costly_node):
    node = costly_node
    node.call("PUT", "/secrets/key", b"swordfish", {"Content-Type": "application/octet-stream"})
    script = """cd /app; echo job | tee model data/a $JOBD_CHECKPOINT/a /scratch/a
    ln -s /app/key /alias; ln -s /app/data /data; ln -s $JOBD_CHECKPOINT /saves; grep -c fish key"""
    keys = {"volumes": ["big:/app/data"], "tmpfs": {"/scratch": "1MiB"}, "checkpoint": {}}
    job = ended(node, script, files=[{"secret": "key", "target": "/app/key"}], **keys)
    assert lines(node, job) == ["job", "1"]
    assert kept_files(node, job["id"]) == {"jobd-container/app/model": b"job\n"}


@pytest.mark.thorough
@pytest.mark.parametrize("folders", ["/out /data /app", variant("/")])
def test_a_download_names_the_files_whose_names_are_not_utf8(
    costly_node, engine, tmp_path, folders
):
    engine.build("writer", project(tmp_path, "WORKDIR /app\nVOLUME /data", {}))
    script = f"""x=$(printf '\\377'); mkdir -p /out /in/dir$x; echo 1 | tee good /in/dir$x/inner
    for folder in {folders}; do echo 1 >$folder/bad$x; done"""
    jobctl = Laptop(costly_node, tmp_path)
    job_id = succeeded(costly_node, submit(costly_node, script, image="writer"))
    said = jobctl("job", "download", job_id, "--folder", "--to", "got", code=0).err
    assert said.count("bad?: ") == len(folders.split()) and "dir?/inner: " in said, said
    assert [path.read_text() for path in (tmp_path / "got").rglob("good")] == ["1\n"]


@outside_ci
def test_a_tag_on_the_directory_or_above_an_artifact_hides_nothing(costly_node):
    script = "mkdir -p /out/m; touch CACHEDIR.TAG w /out/CACHEDIR.TAG /out/m/w /out/state"
    job = ended(costly_node, script, cwd="/app/src", artifacts=["/out/m"])
    paths = {"app/src/w", "out/state"}
    assert kept_files(costly_node, job["id"]).keys() == {f"jobd-container/{e}" for e in paths}
    assert job["skipped_caches"] == []


@outside_ci
def test_a_link_of_one_attempt_does_not_redirect_the_files_of_the_next(costly_node):
    script = """if [ -e own ]; then mkdir /out; echo other >/out/own
    else echo own >own; ln -s /jobd/work jobd-container; mkdir /o; ln -s .. /o/../out; exit 1; fi"""
    keys = {"checkpoint": {"folder": True}, "retry": {"max_attempts": 2}, "artifacts": ["**/own"]}
    job = ended(costly_node, script, **keys)
    expected = {"own": b"own\n", "jobd-container/out/own": b"other\n"}
    assert kept_files(costly_node, job["id"]) == expected
    assert artifacts(costly_node, job["id"]) == {"own": b"own\n"}


@outside_ci
def test_a_quick_job_and_a_costly_one_without_files_leave_nothing(node, costly_node, engine):
    before = engine.things()
    for each, script in ((node, "touch /model; false"), (costly_node, "touch /etc/a; false")):
        job = ended(each, script)
        until(lambda each=each, job=job: not work_directories(each, job["id"]))
        assert each.call("GET", f"/jobs/{job['id']}/folders")["items"] == []
    until(lambda: engine.things() <= before)


@pytest.fixture
def tight():
    """A node and its engine on a small disk, and the MiB of a file that fits there only once."""
    with (
        running_engine(ENGINE, disk_mib=200) as engine,
        running(disk := engine.directory / "data" / "pc", environment=engine.environment) as node,
    ):
        yield node, engine, shutil.disk_usage(disk).free // MIB * 6 // 10


@outside_ci
def test_without_room_for_a_copy_the_download_reads_the_container(tight):
    node, engine, size_mib = tight
    job = node.ended(submit(node, FILL.format(size_mib), image=IMAGE, checkpoint={}))
    assert [each["paths"] for each in job["left_files"]] == [["jobd-container/out/model"]]
    assert engine.containers() == [f"jobd-{job['id']}.00000.0001"]
    assert len(kept_files(node, job["id"])["jobd-container/out/model"]) == size_mib * MIB
    node.call("DELETE", f"/jobs/{job['id']}")
    until(lambda: not engine.containers())


@outside_ci
def test_without_room_for_a_copy_a_resumable_job_keeps_its_folder_and_warns(tight):
    node, engine, size_mib = tight
    script = f"echo 1 >step; {FILL.format(size_mib)}"
    job = node.ended(submit(node, script, image=IMAGE, checkpoint={"folder": True}))
    assert job["state"] == "succeeded"
    assert "files_left_in_container" in [each["code"] for each in job["notices"]]
    assert kept_files(node, job["id"]) == {"step": b"1\n"}
    until(lambda: not engine.containers())
