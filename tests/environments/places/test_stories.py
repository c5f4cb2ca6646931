"""Each story, with each ending, has the same results and files on a node and in both pools."""

import json
import os
import shlex
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.cluster.cluster import running
from tests.environments.places.stories import (
    HALFWAY,
    STORIES,
    TRAIN,
    kubernetes_with_python,
    offline,
)
from tests.environments.pools.engine import started
from tests.environments.pools.pool_node import POOL, pool_node
from tests.environments.pools.ray_engine import Ray
from tests.integration.node_process import TERMINAL, until
from tests.support.jobctl import Laptop

PATIENCE_S = 240
# The state and the reason of the job that meets each ending.
ENDS = {
    "success": ("succeeded", "exit"),
    "crash": ("failed", "exit"),
    "cancellation": ("cancelled", "cancelled"),
    "eviction": ("failed", "node_lost"),
}


@pytest.fixture(scope="module", params=["node", "ray", "kubernetes"])
def node(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp(request.param)
    with ExitStack() as stack:
        if request.param == "node":
            yield stack.enter_context(running([folder / "data"])).nodes[0]
            return
        engine = started(Ray(cpus=0)) if request.param == "ray" else kubernetes_with_python(folder)
        yield stack.enter_context(pool_node(folder / "data", stack.enter_context(engine), slots=4))


class Desk:
    """A folder with a story's files, and a shell in it."""

    def __init__(self, node, folder, story, ending):
        self.engine = getattr(node, "engine", None)
        variables = offline(self.engine.shared if self.engine else node.data.parent / "wheels")
        variables["ENDING"] = ending
        keys, flags = {"environment": variables}, [f"-e{k}={v}" for k, v in variables.items()]
        if self.engine:  # the node has no GPU, and keeps the files of quick jobs too
            keys, flags = keys | {"resources": {"gpu": 1}}, [*flags, "--gpu=1"]
        self._words = {
            "POOL": f"--pool {POOL}" if self.engine else "",
            "FLAGS": shlex.join(flags),
            "KEYS": json.dumps(keys),
            "PLACEMENT": json.dumps({"placement": {"pool": POOL}} if self.engine else {}),
        }
        self._folder = folder
        self._environment = {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "HOME": str(node.data.parent / "laptop-home"),
            "JOBD_URL": node.url,
            "JOBD_TOKEN": node.token,
        }
        for name, text in {"train.py": TRAIN, **story.files}.items():
            (folder / name).write_text(self._filled(text))

    def _filled(self, text):
        for word, value in self._words.items():
            text = text.replace(word, value)
        return text

    def start(self, line):
        return subprocess.Popen(
            ["sh", "-c", f"exec 2>&1; {self._filled(line)}"],
            cwd=self._folder,
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            text=True,
        )

    def call(self, line):
        with self.start(line) as process:
            printed = process.stdout.read()
        assert process.returncode == 0, printed
        return printed


@pytest.mark.timeout(900)
@pytest.mark.parametrize("ending", ENDS)
@pytest.mark.parametrize("story", STORIES, ids=lambda story: story.name)
def test_a_story_ends_alike_everywhere(node, story, ending, tmp_path_factory):
    desk = Desk(node, folder := tmp_path_factory.mktemp(story.name), story, ending)
    if ending == "eviction" and not desk.engine:
        pytest.skip("a node evicts nothing")
    jobctl = Laptop(node, folder)
    for name in ("backup", "primes", "app/shop"):
        jobctl("delete", "--yes", name)
    desk.call(story.before)
    earlier = {job["id"] for job in node.call("GET", "/jobs?limit=500")["items"]}

    def jobs():
        return [e for e in node.call("GET", "/jobs?limit=500")["items"] if e["id"] not in earlier]

    def is_halfway(job):
        return job["attempt"] and any(HALFWAY in each["text"] for each in node.logs(job["id"]))

    def all_wait():
        seen = jobs()
        return len(seen) >= (2 if story.name == "sweep" else 1) and all(map(is_halfway, seen))

    with desk.start(story.line) as process:
        try:
            if ending in ("cancellation", "eviction"):
                until(lambda: process.poll() is not None or all_wait(), PATIENCE_S)
            if ending == "cancellation":
                jobctl("job", "cancel", *(job["id"] for job in jobs()))
            elif ending == "eviction":
                desk.engine.evict()
            printed = process.communicate(timeout=PATIENCE_S)[0]
        finally:
            process.kill()
    assert (process.returncode == 0) == (ending == "success"), printed
    until(lambda: all(job["state"] in TERMINAL for job in jobs()), PATIENCE_S)
    assert {job["pool"] for job in jobs()} == {POOL if desk.engine else None}, printed
    end = ENDS[ending]
    if (story.name, ending) == ("map", "crash"):  # its job returns the exception
        assert "the loss is not a number" in printed
        end = ENDS["success"]
    ended = [job for job in jobs() if (job["state"], job["reason"]) == end]
    assert ended and (story.name == "map" or ended == jobs()), (printed, jobs())
    if ending == "success":
        assert story.printed in printed + desk.call(story.after)
    if story.name == "map" and desk.engine:
        assert len(jobs()) <= 4, "each job costs a Pod or a task"
    if story.name not in ("app", "map"):  # a warm worker's calls share their folder
        jobctl("job", "download", ended[-1]["id"], "--folder", "--to", "kept", code=0)
        assert (folder / "kept/last.txt").read_text() == "42"
