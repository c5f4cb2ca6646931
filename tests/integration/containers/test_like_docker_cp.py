"""After a costly job, `job download --folder` reaches what `docker cp` reaches after `docker run`.

The twin's whole file system is copied before and after its run. The allowed differences are in
`is_exempt`. CI runs a sample. With JOBD_TEST_ENGINE, each shape meets each ending.
"""

from __future__ import annotations

import io
import os
import re
import subprocess
import tarfile
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.engines import IMAGE
from tests.integration.containers.jobs import lines
from tests.integration.containers.variants import RUNS_ALL
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Laptop

LONG = "é" + "x" * 120
TRAIN = f"""set -e
put() {{ for each; do mkdir -p "$(dirname "$each")"; echo "job $each" >"$each"; done; }}
put model/w checkpoints/1 .state/step "odd/a b*[1]" odd/{LONG} hf/CACHEDIR.TAG hf/models--a/refs/1
put hf/../CACHEDIR.TAG .venv/lib/a.py "$OUT/final/w" /tmp/scratch
touch -t 202001010000 checkpoints/1; ln model/w model/best
ln -s 1 checkpoints/last; ln -s /etc/passwd odd/up; ln -s {"../" * 7}etc odd/far
if [ "$(id -u)" = 0 ]; then
    cd /; put home/me/result home/me/.bash_history srv/daemon/.token root/.cache/pip/a lib64/a.so
    put opt/lib/site-packages/a.py usr/local/share/a opt/tool/log baked/blobs/2
    ln -s nowhere opt/dangling; ln -s ../tmp srv/folder
fi
echo ready
case $END in crash) exit 3 ;; timeout | cancellation) exec sleep 600 ;; esac
"""
BASE = f"""FROM {IMAGE}
RUN mkdir -p /baked /etc /tmp && chmod 1777 /tmp && touch /baked/CACHEDIR.TAG
RUN echo daemon:x:7:7::/srv/daemon: >>/etc/passwd
ENV OUT=/output
"""
_APP = 'WORKDIR /app\nCOPY train.sh .\nCMD ["sh", "train.sh"]'
_AS_USER = "RUN mkdir /output && chown 1234 . /output\nVOLUME /output\nUSER 1234"
_TRAIN = ("--", "sh", "train.sh")


class Shape(NamedTuple):
    """A way to run `train.sh`. The files in `released` have the paths that 0.8.0 gives them."""

    flags: tuple[str, ...]
    directory: str
    released: str = ""
    dockerfile: str = ""  # without instructions, the project is mounted or sent


SHAPES = {
    "sent": Shape(("--send", ".", *_TRAIN), "/jobd/work", "/jobd/work"),
    "built": Shape(("--build", "."), "/app", "/app", _APP),
    "built in /": Shape(("--build", "."), "/", "/", _APP.replace("/app", "/")),
    "built for a user": Shape(("--build", "."), "/app", "/app", f"{_APP}\n{_AS_USER}"),
    "resumable": Shape(("--build", ".", "--resumable"), "/app", "/app", _APP),
    "volume": Shape(("-v", ".:/app", "-w", "/app", *_TRAIN), "/app"),
    "volume, --get": Shape(("-v", ".:/app", "-w", "/app", "--get", "model/", *_TRAIN), "/app"),
    "volume in /usr": Shape(("-v", ".:/usr/src/a", "-w", "/usr/src/a", *_TRAIN), "/usr/src/a"),
    "image": Shape((), "/app", "", _APP),
    "image in /usr": Shape((), "/usr/src/a", "", _APP.replace("/app", "/usr/src/a")),
    "image, --get": Shape(
        ("--get", "other/", "--set=ignore=[unmatched_artifacts]"), "/app", "/app", _APP
    ),
}
ENDINGS = {
    "success": "succeeded",
    "crash": "failed",
    "timeout": "failed",
    "cancellation": "cancelled",
}
SAMPLE = [("volume, --get", "crash"), ("image", "cancellation"), ("resumable", "success")]


def is_exempt(path: str, shape: Shape) -> bool:
    """Say whether a file is in a system folder or a cache, as `reference/containers.md` has it."""
    if re.search(r"/(hf|\.venv)/|/CACHEDIR\.TAG", path):
        return True
    if path.endswith(("/odd/up", "/odd/far")):  # no download writes a link that leaves its folder
        return True
    if path.startswith(f"{shape.directory}/"):
        return False
    if re.match(r"/(dev|etc|jobd|proc|run|sbin|sys|usr|var)/|/root/\.", path):
        return True
    is_new = re.search(r"^/(bin|lib64)/|^/(home/me|srv/daemon)/\.|/site-packages/", path)
    return bool(is_new) and shape.released != "/"


def kept_path(path: str, shape: Shape) -> str:
    if path.startswith("/tmp/"):  # which isn't beside the code, even if that is in /
        return f"jobd-container{path}"
    top = f"{shape.released.rstrip('/')}/"
    return (
        path.removeprefix(top)
        if shape.released and path.startswith(top)
        else f"jobd-container{path}"
    )


class Twin:
    """The same work under plain Docker. Contents are bytes, and a link is its target."""

    def __init__(self, engine, shape: Shape, project: Path, ending: str) -> None:
        self._engine, self._shape = engine, shape
        words = ["--env", f"END={ending}", "mine"]
        if not shape.dockerfile:
            place = shape.directory
            words = ["-v", f"{project}:{place}", "-w", place, *words, "sh", "train.sh"]
        container = engine.docker("create", *words)
        before = self._files(container)
        engine.docker("start", container)
        until(lambda: "ready" in engine.docker("logs", container))
        engine.docker(*("wait",) if ending in ("success", "crash") else ("kill",), container)
        self.written = dict(self._files(container).items() - before.items())
        engine.remove(container)

    def _files(self, container: str) -> dict[str, bytes | str]:
        files = {}
        # Podman reaches a volume only by its own path.
        for top in dict.fromkeys(("", self._shape.directory.rstrip("/"), "/output")):
            command = ["docker", "cp", f"{container}:{top}/.", "-"]
            ran = subprocess.run(
                command, env=self._engine.client_environment, capture_output=True, check=False
            )
            with tarfile.open(fileobj=io.BytesIO(ran.stdout + bytes(1024))) as tar:
                for each in tar:
                    path = os.path.normpath(f"{top}/{each.name.lstrip('/')}")
                    if each.issym():
                        files[path] = each.linkname
                    elif each.isreg() or each.islnk():
                        files[path] = tar.extractfile(each).read(1000)
        return files


def files_in(folder: Path) -> dict[str, bytes | str]:
    found = (each for each in folder.rglob("*") if each.is_symlink() or each.is_file())
    return {
        str(each.relative_to(folder)): str(each.readlink())
        if each.is_symlink()
        else each.read_bytes()
        for each in found
    }


def project_in(folder: Path, shape: Shape) -> Path:
    folder.mkdir()
    (folder / "train.sh").write_text(TRAIN)
    (folder / "Dockerfile").write_text(BASE + shape.dockerfile)
    return folder


def run(pc: NodeProcess, jobctl: Laptop, shape: Shape, ending: str) -> dict:
    flags = ["--detach", "--env", f"END={ending}", "--stop-signal", "KILL"]
    flags += ["--timeout", "3s"] * (ending == "timeout")
    flags += ["--image", "mine"] * ("--build" not in shape.flags)
    jobctl("run", *flags, *shape.flags, code=0)
    job_id = pc.call("GET", "/jobs?limit=1")["items"][0]["id"]
    until(lambda: "ready" in lines(pc, {"id": job_id}) or pc.job(job_id)["finished_at"])
    if ending == "cancellation":
        pc.call("POST", f"/jobs/{job_id}/cancel")
    job = pc.ended(job_id)
    assert job["state"] == ENDINGS[ending], (job["detail"], pc.logs(job_id))
    return job


@pytest.mark.skipif(ENGINE == "containerd", reason="CRI can't read a container")
@pytest.mark.parametrize(("name", "ending"), list(product(SHAPES, ENDINGS)) if RUNS_ALL else SAMPLE)
def test_the_same_files(name, ending, engine, costly_node, tmp_path):
    pc = costly_node
    shape = SHAPES[name]
    engine.build("mine", project := project_in(tmp_path / "docker", shape))
    written = Twin(engine, shape, project, ending).written
    wanted = {kept_path(p, shape): data for p, data in written.items() if not is_exempt(p, shape)}
    assert len(wanted) >= 9

    jobctl = Laptop(pc, project_in(tmp_path / "laptop", shape))
    job = run(pc, jobctl, shape, ending)
    jobctl("job", "download", job["id"], "--folder", "--to", tmp_path / "kept", code=0)
    kept = files_in(tmp_path / "kept")
    if ending == "success" and "-v" in shape.flags:  # a success keeps no second copy
        jobctl("job", "download", job["id"], "--to", home := tmp_path / "home", code=0)
        kept |= {f"jobd-container{shape.directory}/{p}": data for p, data in files_in(home).items()}
    if name in ("sent", "resumable"):  # the working directory stays as it is
        is_other = re.compile(r"(hf|\.venv)/|train\.sh|Dockerfile|CACHEDIR").match
        kept = {path: data for path, data in kept.items() if not is_other(path)}
    else:
        skipped = {each["path"] for each in job["skipped_caches"]}
        assert skipped == {os.path.normpath(f"{shape.directory}/hf").replace("//", "/")}
    assert kept == wanted
    assert job["left_files"]
    until(lambda: f"jobd-{job['id']}.00000.0001" not in engine.containers(), 20)


@pytest.mark.thorough
@pytest.mark.skipif(ENGINE != "containerd", reason="only CRI can't read a container")
@pytest.mark.parametrize("name", [name for name in SHAPES if "--build" not in SHAPES[name].flags])
def test_containerd_says_what_it_does_not_keep(name, engine, costly_node, tmp_path):
    pc = costly_node
    shape = SHAPES[name]
    if name == "image, --get":
        shape = shape._replace(flags=(*shape.flags, "-w", "/app"))
    engine.build("mine", project := project_in(tmp_path / "laptop", shape))
    job = run(pc, Laptop(pc, project), shape, "success")
    assert "containerd keeps no files outside" in str(pc.logs(job["id"]))
    is_warned = "files_left_in_container" in {each["code"] for each in job["notices"]}
    assert is_warned == (name != "sent")


@pytest.mark.thorough
@pytest.mark.skipif(ENGINE != "containerd", reason="only CRI can't read a container")
def test_containerd_keeps_the_files_that_follow_its_advice(costly_node, tmp_path):
    def warnings(line, *flags):
        words = "run", "--image", "busybox:test", "-w", "/tmp", *flags, line
        return Laptop(costly_node, tmp_path)(*words, code=0).err

    assert "write them to /jobd/work and name them with --get" in warnings("echo 1 >model")
    said = warnings("echo 1 >/jobd/work/model", "--get", "/jobd/work/model")
    assert "warning" not in said
    assert [path.read_text() for path in tmp_path.rglob("model")] == ["1\n"]
