"""Links among a container's artifacts give what they give on a node."""

from __future__ import annotations

import pytest

from tests.integration.containers.jobs import IMAGE, ended, submit
from tests.integration.containers.trainer import build
from tests.integration.containers.variants import variant
from tests.integration.job_files.conftest import artifacts, succeeded
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.thorough


@pytest.fixture(scope="module", params=["volume", variant("image")])
def run(request, engine, node):
    """Return a function that runs a script in the work volume, or in a directory of the image."""
    image = build(engine, "app", "WORKDIR /app") if request.param == "image" else IMAGE
    spec = {"cwd": "/app"} if request.param == "image" else {}
    return lambda script, *patterns: submit(node, script, image=image, artifacts=patterns, **spec)


def left_out(node, job_id: str) -> list[str]:
    (result,) = node.call("GET", f"/jobs/{job_id}/results")["items"]
    return sorted(each.split(":")[0] for each in result["skipped"])


@pytest.mark.parametrize("target", ["$PWD/b", "h/s/c", "h/s/model"])
def test_a_pattern_may_name_a_link(node, run, target):
    script = (
        "mkdir -p b h/blobs h/s/c h/s/model; echo w | tee b/w > h/blobs/w; "
        f"ln -s ../../blobs/w h/s/c; ln -s ../../blobs/w h/s/model; ln -s {target} model"
    )
    assert artifacts(node, succeeded(node, run(script, "model/"))) == {"model/w": b"w\n"}


def test_a_link_that_a_pattern_names_stays_a_link_to_another_artifact(node, run):
    job_id = succeeded(node, run("echo w > e3; ln -s e3 last", "e3", "last"))
    assert (artifacts(node, job_id), left_out(node, job_id)) == ({"e3": b"w\n"}, [])


def test_no_pattern_matches_through_a_link(node, run):
    script = "mkdir -p run/files; echo s > run/files/s.json; ln -s run latest"
    job = node.ended(run(script, "latest/files/s.json"))
    assert (job["state"], job["reason"]) == ("failed", "artifacts")


def test_links_may_lead_to_several_folders(node, run):
    script = (
        "mkdir -p out a b/1 'c[1]' d; echo a > a/f; echo b > b/1/f; echo c > 'c[1]/*'; "
        "echo d > 'd/模型???'; ln -s $PWD/b/1 latest; ln -s ../a/f out/a; ln -s ../latest/f out/b; "
        "ln -s '../c[1]/*' out/c; ln -s '../d/模型???' out/d; ln -s ../gone/f out/gone"
    )
    job_id = succeeded(node, run(script, "out"))
    assert artifacts(node, job_id) == {f"out/{name}": f"{name}\n".encode() for name in "abcd"}
    assert left_out(node, job_id) == ["out/gone"]


def test_a_link_to_a_loop_costs_no_other_artifact(node, run):
    script = "mkdir out; echo a > a; ln -s loop loop; ln -s ../a ../loop out"
    job_id = succeeded(node, run(script, "out"))
    assert (artifacts(node, job_id), left_out(node, job_id)) == ({"out/a": b"a\n"}, ["out/loop"])


def test_a_folder_of_a_pattern_may_have_any_name(node, run):
    job_id = succeeded(node, run("mkdir 模型~~~; echo w > 模型~~~/w", "模型~~~/w"))
    assert artifacts(node, job_id) == {"模型~~~/w": b"w\n"}


@pytest.mark.parametrize("folder", ["", variant("/app/")])
def test_a_link_to_a_secret_or_a_dataset_gets_no_contents(node, tmp_path, folder):
    node.call("PUT", "/secrets/tok", b"swordfish", {"Content-Type": "application/octet-stream"})
    (tmp_path / "f").write_text("cat")
    Laptop(node, tmp_path)("dataset", "push", "words", ".", code=0)
    files = [
        {"secret": "tok", "target": f"{folder}conf/tok"},
        {"dataset": "words", "target": f"{folder}words"},
    ]
    script = (
        f"cd {folder}.; echo p > conf/plain; mkdir out; ln -s ../conf ../conf/tok ../words out; "
        "ln -s conf/tok tok; ln -s words all; ln -s words/f f"
    )
    inside = succeeded(node, submit(node, script, files=files, artifacts=[f"{folder}out"]))
    assert artifacts(node, inside) == {"out/conf/plain": b"p\n"}
    assert left_out(node, inside) == ["out/tok", "out/words"]
    for name in ("tok", "all", "f"):
        named = ended(node, script, files=files, artifacts=[folder + name])["id"]
        assert (artifacts(node, named), left_out(node, named)) == ({}, [name])


def test_an_absolute_pattern_may_name_a_link(node):
    script = (
        "mkdir -p /app/blobs /app/s/c; cd /app; echo w > blobs/w; ln -s ../../blobs/w s/c; "
        "ln -s s/c model"
    )
    job_id = succeeded(node, submit(node, script, artifacts=["/app/model"]))
    assert artifacts(node, job_id) == {"model/w": b"w\n"}
