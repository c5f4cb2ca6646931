"""A laptop's relative volumes end as under `docker run`, and the advice about them works."""

from __future__ import annotations

import json
import re
import shlex
from concurrent.futures import ThreadPoolExecutor

import pytest

from jobd.cli.base.failure import INVALID_SPEC
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import IMAGE
from tests.integration.containers.variants import variant
from tests.integration.containers.volume_scenarios import VolumeScenarios, contents_of, files_in
from tests.integration.job_files.conftest import work_directories
from tests.integration.node_process import until
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.sampled

needs_docker = pytest.mark.skipif(ENGINE == "containerd", reason="CRI can't read an image")
TRAIN = "mkdir -p model; echo step >> model/w"


@pytest.fixture
def run(node, tmp_path):
    def run(*flags, script="sh train.sh", image=("--image", IMAGE), code=0):
        words = "run", *image, *flags, "--", "sh", "-c", script
        return Laptop(node, tmp_path)(*words, code=code)

    (tmp_path / "train.sh").write_text(TRAIN)
    return run


def advised(ran):
    return shlex.split(re.findall(r"`(-[^`]+)`", ran.err)[0])


class TestAnyEngine(VolumeScenarios):
    pass


WRITES = f"""set -e; {TRAIN}; echo 1 >>/out/log; echo new >/out/$(wc -l </out/log); echo 1 >>/db
echo 1 >/app/inner/deep; echo old >old; touch -t 202001010000 old; echo 1 >named/a; cat /data/a"""


@needs_docker
@pytest.mark.parametrize("app", ["/app", variant("/jobd/work")])
def test_your_folder_ends_as_under_docker(node, engine, tmp_path, app):
    folders = tmp_path / "docker", tmp_path / "laptop"
    volumes = {".": app, "./res": "/out", "./data": "/data", "./a.db": "/db", "./b": f"{app}/inner"}
    script = WRITES.replace("/app", app)
    for folder in folders:
        for path in ("res/log", "data/a", "a.db", "b/a"):
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text("mine\n")
    common = "-v", f"named:{app}/named", "-w", app
    for _ in range(2):
        flags = [f"-v{folders[0] / source}:{target}" for source, target in volumes.items()]
        engine.docker("run", "--rm", *flags, *common, IMAGE, "sh", "-c", script)
        flags = [word for each in volumes.items() for word in ("-v", ":".join(each))]
        words = "run", *flags, *common, "--image", IMAGE, "--", "sh", "-c", script
        said = Laptop(node, folders[1])(*words, code=0).err
        assert "warning" not in said and "keeps" not in said, said
        assert contents_of(folders[1]) == contents_of(folders[0])


def test_a_failed_job_brings_its_results_but_no_packages_or_caches(run, tmp_path):
    (tmp_path / "data").mkdir()
    script = """mkdir -p .venv .cache/uv hf/models--a/refs; touch .venv/a .cache/uv/CACHEDIR.TAG
    touch .cache/uv/a hf/CACHEDIR.TAG hf/models--a/refs/main hf/tuned /data/a; exit 3"""
    run("-v", ".:/app", "-v", "./data:/data:ro", "-w", "/app", script=script, code=3)
    assert files_in(tmp_path) == ["hf/tuned", "train.sh"]


@pytest.mark.thorough
def test_it_is_fine_if_nothing_changes(node, run):
    said = run("-v", ".:/app", "-w", "/app", script="cat train.sh").err
    assert len(said.splitlines()) == 1 and "train.sh" not in said, said
    job_id = node.call("GET", "/jobs?limit=1")["items"][0]["id"]
    until(lambda: not work_directories(node, job_id))


@pytest.mark.thorough
@pytest.mark.parametrize("mount", [("./out:/app/out", "/"), (".:/app", "/app")])
def test_a_named_folder_keeps_the_results_that_the_job_had_in_its_volume(run, tmp_path, mount):
    (tmp_path / "out").mkdir()
    flags = "-v", mount[0], "-w", mount[1], "--get", "out"
    for day in "12":
        run(*flags, script=f"touch /app/out/day{day}; echo {day} >>/app/out/log")
    assert contents_of(tmp_path / "out") == {"day1": "", "day2": "", "log": "1\n2\n"}


@pytest.mark.thorough
def test_a_later_download_brings_the_changes_of_a_spec_file(node, tmp_path):
    (tmp_path / "jobs/out").mkdir(parents=True)
    spec = {"name": "a", "type": "container", "image": IMAGE, "volumes": ["./out:/o"]}
    (tmp_path / "jobs/a.yaml").write_text(json.dumps(spec | {"command": ["touch", "/o/r"]}))
    jobctl = Laptop(node, tmp_path)
    jobctl("run", "--detach", "-f", "jobs/a.yaml", code=0)
    job = node.ended(node.call("GET", "/jobs?limit=1")["items"][0]["id"])
    jobctl("job", "download", job["id"], code=0)
    assert files_in(tmp_path) == ["jobs/a.yaml", "jobs/out/r"]
    assert "to: jobs/out" in jobctl("get", job["id"], "--spec", code=0).text


def test_an_edit_that_you_made_meanwhile_stays(node, run, tmp_path, shared):
    for name in "ab":
        (tmp_path / name).write_text("sent")
    script = "touch /s/started; until test -e /s/edited; do sleep 0.1; done; echo job >a"
    with ThreadPoolExecutor() as threads:
        ran = threads.submit(run, "-v", ".:/app", "-v", f"{shared}:/s", "-w", "/app", script=script)
        try:
            until((shared / "started").exists)
            for name in "ab":
                (tmp_path / name).write_text("edited")
        finally:
            (shared / "edited").touch()
        assert "both you and the job changed a" in ran.result().err
    expected = {"a": "edited", "a.from-job": "job\n", "b": "edited", "train.sh": TRAIN}
    assert contents_of(tmp_path) == expected


@pytest.mark.thorough
@needs_docker
@pytest.mark.parametrize("refuser", ["jobctl", "the node"])
def test_a_resumable_job_continues_where_its_refusal_sends_it(run, tmp_path, refuser):
    (tmp_path / "model").mkdir()
    flags = "--resumable", "--name", f"trainer-{len(refuser)}", "--get", "model/"
    if refuser == "jobctl":
        refused = run(*flags, "-v", ".:/app", "-w", "/app", code=INVALID_SPEC)
        assert "sent" not in refused.err
    else:  # only the node knows the directory of the image
        (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nWORKDIR /app\n")
        refused = run(*flags, "-v", ".:/app", image=("--build", "."), code=1)
    assert "warning" not in refused.err and "artifact" not in refused.err
    first = run(*flags, *advised(refused), script="sh train.sh; false", code=1)
    assert "warning" not in first.err
    (tmp_path / "train.sh").write_text(TRAIN.replace("step", "edited"))
    run("--resume", flags[2], *flags, *advised(refused))
    assert (tmp_path / "model/w").read_text() == "step\nedited\n"


@pytest.mark.thorough
def test_an_absolute_volume_of_the_laptop_is_copied_as_advised(run, tmp_path):
    warned = run("-v", f"{tmp_path}:/app", "-w", "/app", code=1)
    run(*advised(warned), "-w", "/app")
