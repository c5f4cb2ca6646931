"""Costly work keeps the same files in every place, however it ends."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.environments.places.places import TRAIN
from tests.environments.places.table import CONTAINERS, PODS
from tests.integration.job_files.conftest import artifacts, kept_files
from tests.integration.node_process import TERMINAL, until
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.timeout(900)

PATIENCE_S = 240
POOLS = ("ray", *PODS)
MODEL = {"model/weights": b"trained\n"}
OTHERS = {"checkpoints/last.json": b"3\n", "metrics.csv": b"1\n2\n3\n"}
STATES = {"success": "succeeded", "crash": "failed", "cancel": "cancelled", "evict": "failed"}
# As in a cache of Hugging Face, and as trainers mark their best checkpoint.
LINKS = """mkdir -p model/3 blobs runs/7/deep; echo w >blobs/w; echo 3 >model/3/w
echo 7 >runs/7/deep/w; ln -s ../../blobs/w runs/7/inner; ln -s runs/7 latest
ln -s ../blobs/w model/file; ln -s ../runs/7 model/folder; ln -s ../latest/deep/w model/chain
ln -s "$PWD/blobs/w" model/absolute; ln -s "$PWD/model/3" model/best; ln -s 3/w model/same
"""


def made(folder):
    folder.mkdir()
    return folder


def readable(top):
    """Return what a program can read below a folder."""
    paths = [Path(at, name) for at, _, names in os.walk(top, followlinks=True) for name in names]
    return {str(each.relative_to(top)): each.exists() and each.read_text() for each in paths}


def only_in(place_name, *places):
    if place_name not in places:
        pytest.skip("the story doesn't apply to this place")


def below(folder, files):
    return {f"jobd-container{folder}/{path}": data for path, data in files.items()}


class Training:
    """A job that runs `TRAIN`, up to its end."""

    def __init__(self, place, folder, ending, *flags, image="tools", command=("sh", "train.sh")):
        (folder / "train.sh").write_text(TRAIN)
        self.node = node = place.node
        flags = [*place.flags(""), *place.costly_flags(), f"--env=ENDING={ending}", *flags]
        flags += ["--image", f"{place.image(image)}:test"] if place.image else []
        words = ["--", *command] if command else []
        submitted = Laptop(node, folder)("run", "--detach", *flags, *words, code=0)
        assert "warning" not in submitted.err
        self.id = submitted.text.strip()
        try:
            until(lambda: self.has_ended() or "trained" in self.log(), PATIENCE_S)
            if ending not in ("success", "crash") and not self.has_ended():
                getattr(place, ending)(self.id)
            until(self.has_ended, PATIENCE_S)
        finally:
            if not self.has_ended():
                place.cancel(self.id)
        self.job = node.job(self.id)
        assert self.job["state"] == STATES.get(ending, "failed"), (self.job["detail"], self.log())

    def has_ended(self):
        return self.node.job(self.id)["state"] in TERMINAL

    def log(self):
        lines = self.node.logs(self.id) if self.node.job(self.id)["attempt"] else ()
        return "".join(each["text"] for each in lines)

    def artifacts(self):
        return artifacts(self.node, self.id)

    def others(self, *artifacts):
        """Return the kept files. Places may differ in keeping sent files and artifacts twice."""
        kept = kept_files(self.node, self.id)
        if self.job["pool"] is None:  # a node needn't copy its folder, so packages stay there
            kept.pop("node_modules/package", None)
        return {path: kept[path] for path in kept.keys() - {"train.sh", "halfway", *artifacts}}


@pytest.mark.parametrize("ending", STATES)
def test_a_training_keeps_its_model_and_its_other_files(place_name, place, ending, tmp_path):
    only_in(place_name, *POOLS, *(() if ending == "evict" else ("node", "docker")))
    training = Training(place, tmp_path, ending, "--send", ".", "--get", "model/")
    assert training.artifacts() == MODEL
    assert training.others(*MODEL) == OTHERS
    assert not training.job["notices"]


def test_a_lost_machine_leaves_a_regular_copy_without_temporary_files(place_name, place, tmp_path):
    only_in(place_name, *POOLS)
    flags = ["--send", ".", "--set=checkpoint.copy_every=2s", "--set=node_lost=fail"]
    command = ["sh", "-ec", "echo >/tmp/scratch; sh train.sh" if place.image else "sh train.sh"]
    training = Training(place, tmp_path, "lose_after_model", *flags, command=command)
    assert training.others() == MODEL | OTHERS
    assert "files_left_in_pool" in str(training.job["notices"])


@pytest.mark.parametrize("ending", ["success", "evict"])
def test_an_image_with_its_own_code_keeps_its_files(place_name, place, ending, tmp_path):
    only_in(place_name, "pod", *(() if ending == "evict" else ("docker",)))
    training = Training(place, tmp_path, ending, image="train", command=())
    assert training.others() == below("/app", MODEL | OTHERS)


@pytest.mark.parametrize(
    ("flags", "others"),
    [
        (("--get", "model/"), OTHERS),
        (("--get", "model/", "--cwd", "/app"), below("/app", OTHERS)),
        (("--get", "/app/model/"), below("/app", OTHERS)),
    ],
    ids=["relative", "cwd", "absolute"],
)
def test_an_image_with_its_own_code_returns_its_model(place_name, place, flags, others, tmp_path):
    only_in(place_name, "docker", "pod")
    training = Training(place, tmp_path, "success", *flags, image="train", command=())
    assert training.artifacts() == MODEL
    assert training.others(*MODEL) == others
    assert not training.job["notices"]


@pytest.mark.parametrize("command", ["sh -c", "env sh -c"])
def test_a_short_job_returns_an_artifact_from_its_cwd(place_name, place, command, tmp_path):
    only_in(place_name, "docker", "pod")
    line = "sleep 0.1; " * command.startswith("env") + "echo 1 >out"
    flags = [*place.flags(""), "--image", "app:test", "--cwd", "/app", "--get", "out"]
    Laptop(place.node, tmp_path)("run", *flags, "--", *command.split(), line, code=0)
    assert (tmp_path / "out").read_text() == "1\n"


@pytest.mark.parametrize(
    "flags",
    [
        "--get model/",
        "--get model/ --resumable",
        "--get model/ --cwd /app",
        "--get model/ --cwd /app --resumable",
        "--get /app/model/ --cwd /app",
    ],
)
def test_links_among_the_artifacts_lead_to_their_contents(place_name, place, flags, tmp_path):
    only_in(place_name, "docker", "pod", *(() if "/app" in flags else ("node", *POOLS)))
    subprocess.run(["sh", "-ec", LINKS], cwd=(twin := made(tmp_path / "twin")), check=True)
    name = "app" if "/app" in flags else "tools"
    image = ["--image", f"{place.image(name)}:test"] if place.image else []
    words = [*place.flags(""), *image, *flags.split(), "--", "sh", "-ec", LINKS]
    done = Laptop(place.node, home := made(tmp_path / "home"))("run", *words, code=0)
    assert readable(home / "model") == readable(twin / "model"), done.both
    assert (home / "model/same").is_symlink()
    assert "warning" not in done.err


@pytest.mark.parametrize(
    ("pattern", "from_image"),
    [("model/", "model/code"), ("/app/model/", "model/code"), ("/app/", "app/train.sh")],
)
def test_artifacts_may_include_files_of_the_image(place_name, place, pattern, from_image, tmp_path):
    only_in(place_name, "docker", "pod")
    flags = [*place.flags(""), "--image", "app:test", "--cwd", "/app", "--get", pattern]
    line = "mkdir model; ln -s ../train.sh model/code"
    Laptop(place.node, tmp_path)("run", *flags, "--", "sh", "-ec", line, code=0)
    assert readable(tmp_path).get(from_image) == TRAIN


@pytest.mark.parametrize(
    ("flags", "line"),
    [
        ("--cwd /app --get *.[ns]*", "ln -s train.sh model.new"),
        (
            "-v ./out:/out",
            "mkdir /out/.cache; cd /out; echo >.cache/CACHEDIR.TAG; cp /app/train.sh .cache/w; "
            "ln -s .cache/w model.new",
        ),
    ],
    ids=["unwritten", "cached"],
)
def test_a_link_to_a_match_that_stays_behind_gets_its_contents(
    place_name, place, flags, line, tmp_path
):
    only_in(place_name, "docker", "pod")
    made(tmp_path / "out")
    flags = [*place.flags(""), "--image", "app:test", *flags.split()]
    Laptop(place.node, tmp_path)("run", *flags, "--", "sh", "-ec", line, code=0)
    assert [each.read_text() for each in tmp_path.rglob("model.new")] == [TRAIN]


def test_a_link_whose_contents_are_lost_is_no_result(place_name, place, tmp_path):
    only_in(place_name, "node", "docker", "pod", "ray")
    flags = [*place.flags(""), *(["--image", "tools:test"] if place.image else [])]
    line = ["sh", "-c", "ln -s /bin/sh model; ln -s missing last"]
    done = Laptop(place.node, tmp_path)("run", *flags, "--get=model", "--get=last", "--", *line)
    assert done.code and "no artifact matches model" in done.err, done.err


def test_a_container_keeps_no_system_files(place_name, place, tmp_path):
    only_in(place_name, *CONTAINERS)
    line = 'mkdir -p "$HOME/.cache"; echo | tee "$HOME/.cache/x" /tmp/kept /etc/x; sh train.sh'
    training = Training(place, tmp_path, "success", "--send", ".", command=["sh", "-c", line])
    assert training.others() == MODEL | OTHERS | below("/tmp", {"kept": b"\n"})


def test_the_next_run_in_a_workspace_finds_the_checkpoint(place_name, place, tmp_path):
    only_in(place_name, "node", "docker", *POOLS)
    flags = ("--workspace", ".", "--get", "model/")
    Training(place, tmp_path, "crash", *flags)
    training = Training(place, tmp_path, "success", *flags, "--env=EPOCHS=5")
    assert "from epoch 3" in training.log()
    assert training.artifacts() == MODEL
    assert kept_files(place.node, training.id)["metrics.csv"] == b"1\n2\n3\n4\n5\n"
