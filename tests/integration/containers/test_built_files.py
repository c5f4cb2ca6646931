"""The files that are built into an image count as sent. The stage `seeds` has more scenarios."""

from __future__ import annotations

import os
import signal
import time
from unittest import mock

import pytest

from actors.model import keys as store_keys
from actors.model.build import BuildKeys
from actors.runners.job_supervisor.containers.docker.client import Client
from actors.runners.job_supervisor.containers.docker.contents import DockerContents
from actors.runners.job_supervisor.containers.engine import ATTEMPT_LABEL
from actors.runners.job_supervisor.containers.places import Places
from actors.runners.job_supervisor.containers.writes import Outcome, Writes
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.engines import IMAGE
from tests.integration.containers.kills import running_job
from tests.integration.job_files.code_scenarios import COSTLY, DOCKERFILE, CodeScenarios, Way
from tests.integration.job_files.conftest import artifacts, kept_files, upload
from tests.integration.node_process import until

pytestmark = pytest.mark.skipif(ENGINE == "containerd", reason="containerd builds no images")


@pytest.fixture
def way(request, tmp_path, shared):
    # Without privileges, Podman's client asks for a network that the tests' engine lacks.
    node = request.getfixturevalue("node" if ENGINE == "podman" else "unprivileged_node")
    return Way("build", node, tmp_path, shared)


class TestLikeSend:
    if ENGINE != "docker":  # which has `test_costly_files.py`
        test_kept_files = CodeScenarios.test_costly_work_keeps_what_it_wrote_beside_its_code
    test_artifacts = CodeScenarios.test_an_old_file_does_not_pass_for_a_result
    test_downloads = CodeScenarios.test_force_keeps_edits_on_a_machine_that_does_not_know_the_upload


def test_only_written_files_are_kept_and_they_hold_neither_secrets_nor_the_image(way, engine):
    old = "mkdir out && touch -t 202001010000 out/base"  # a build may end in the job's first second
    owned = f"RUN {old} && chown -R 1234 .\nVOLUME /app/out\nUSER 1234"
    way.write({"Dockerfile": DOCKERFILE + owned, "src/code": ""})
    way.node.call("PUT", "/secrets/key", b"swordfish", {"Content-Type": "application/octet-stream"})
    line = "umask 077; echo job | tee w ../out/w"
    way.run(COSTLY, "--cwd", "/app/src", "--secret", "KEY=key", line)
    job = way.job
    until(lambda: not [name for name in engine.containers() if "folder" not in name])
    assert "swordfish" not in engine.docker("inspect", *engine.containers())
    engine.remove_image(BuildKeys(**job["spec"]["backend"]["build"]).image)
    assert kept_files(way.node, job["id"]) == {"src/w": b"job\n", "out/w": b"job\n"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("line", "paths"), [("true", set()), ("touch -t 202001010000 /bin/new", {"/bin/new"})]
)
def test_a_quick_success_is_compared_with_its_image_only_if_its_folder_differs(
    engine, tmp_path, line, paths
):
    container = engine.docker("create", IMAGE, "sh", "-c", line)
    engine.docker("start", "--attach", container)
    places = Places(start="/bin", work="/bin", keeps_all=True)
    quick = Outcome(has_succeeded=True, may_be_costly=False, is_quick_success=True)
    with Client(engine.host, 60) as client:
        client.diff = mock.Mock(wraps=client.diff)
        contents = DockerContents(
            client, store_keys.attempt("a", 0, 1), client.inspect_container(container)
        )
        (search,) = Writes(contents, tmp_path, places, quick).searches()
    engine.remove(container)
    assert paths <= search.written.changed
    assert client.diff.called == bool(paths)


@pytest.mark.thorough
def test_an_artifact_in_the_checkpoint_counts_as_written(way):
    assert "warning" not in way.run(COSTLY, "--get", "/checkpoint/w", "touch /checkpoint/w").err


@pytest.mark.thorough
def test_costly_work_keeps_a_file_with_an_old_time(way):
    way.run(COSTLY, "touch -t 202001010000 old")
    assert kept_files(way.node, way.job["id"]) == {"old": b""}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("line", "kept"),
    [
        ("tar xf /data.tar", {"data": b"job\n"}),
        ("echo job >same; touch -t 202001010000 same", {"same": b"job\n"}),
    ],
)
def test_a_quick_success_keeps_files_with_old_times(way, line, kept):
    pack = (
        "echo job >data; echo older >same; touch -t 202001010000 *; tar cf /data.tar data; rm data"
    )
    way.write({"Dockerfile": f"FROM {IMAGE}\nWORKDIR /app\nRUN {pack}"})
    way.run(line)
    assert kept_files(way.node, way.job["id"]) == kept


@pytest.mark.thorough
def test_a_quick_success_among_its_built_files_needs_no_further_container(way, engine):
    way.write({"Dockerfile": DOCKERFILE, "code": "new"})
    since = f"--since={time.time()}"
    way.run("true")
    ours = "--filter=event=create", f"--filter=label={ATTEMPT_LABEL}"
    assert len(engine.docker("events", since, f"--until={time.time()}", *ours).splitlines()) == 1


def test_a_download_keeps_your_file_because_the_dockerfile_may_not_have_copied_it(way):
    way.write({"Dockerfile": f"FROM {IMAGE}\nWORKDIR /app", "w": "only copy"})
    assert ".jobd-replaced" in way.run("--get", "w", "echo job >w").err
    assert [file.read_text() for file in way.folder.glob(".jobd-replaced/*/w")] == ["only copy"]


@pytest.mark.thorough
def test_a_resumable_job_keeps_no_copy_of_the_packages_in_its_image(way):
    packages = "RUN mkdir -p .venv/lib; cd .venv/lib; touch -t 202001010000 same changed deleted"
    way.write({"Dockerfile": f"{DOCKERFILE}{packages}; ln -s lib ../lib64"})
    way.run("--resumable", "cd .venv/lib; echo job >changed; rm deleted; false", code=1)
    job_id = way.job["id"]
    assert kept_files(way.node, job_id).keys() == {
        "Dockerfile",
        "requirements.txt",
        ".venv/lib/changed",
    }
    line = "set -e; cd .venv/lib64; ls; cat changed; date -r same +%Y"
    resumed = way.jobctl("run", "--resume", job_id, line, code=0)
    assert resumed.text.split() == ["changed", "same", "job", "2020"]
    assert "warning" not in resumed.err, resumed.err


@pytest.mark.skipif(ENGINE == "podman", reason="Podman removes an image's containers with it")
def test_a_job_keeps_its_files_although_its_image_has_gone(unprivileged_node, engine, tmp_path):
    node = unprivileged_node
    (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nLABEL soon=gone")
    engine.build("gone", tmp_path)
    node.call("PUT", "/secrets/key", b"swordfish", {"Content-Type": "application/octet-stream"})
    keys = {"files": [upload(node, {"code": b""}), {"secret": "key"}], "artifacts": ["w"]}
    job_id = running_job(node, "echo job | tee w log; sleep 600", image="gone", **keys)
    (name,) = [name for name in engine.containers() if job_id in name]
    supervisor = node.supervisor_pid(node.data / "containers")
    os.kill(supervisor, signal.SIGSTOP)
    try:
        engine.docker("kill", name)
        engine.docker("rmi", "--force", engine.docker("images", "-q", "gone"))
    finally:
        os.kill(supervisor, signal.SIGCONT)
    assert node.ended(job_id)["reason"] == "signal", node.job(job_id)["detail"]
    assert artifacts(node, job_id) == {"w": b"job\n"}
    assert kept_files(node, job_id)["log"] == b"job\n"
    until(lambda: name not in engine.containers())
