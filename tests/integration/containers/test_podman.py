"""The cases in which Podman differs from Docker. `scripts/test engines` runs all tests on it."""

from __future__ import annotations

import json
import signal
import subprocess
from base64 import b64decode
from collections.abc import Iterator
from pathlib import Path

import pytest

from actors.core.supervisor.launch import Container, Launch
from actors.runners.job_supervisor.containers.docker import creation
from actors.runners.job_supervisor.containers.docker.engine import DockerEngine
from actors.runners.job_supervisor.containers.docker.files import files
from actors.runners.job_supervisor.containers.engine import EngineAwayError
from tests.integration.containers import builds
from tests.integration.containers.engines import IMAGE, Engine, running_engine
from tests.integration.containers.jobs import ended
from tests.integration.containers.kills import is_gone, kill_supervisor, running_job
from tests.integration.containers.trainer import TRAINER, build, cancelled
from tests.integration.containers.variants import outside_ci
from tests.integration.node_process import NodeProcess, running, until
from tests.integration.tunnels.shells import check_terminal
from tests.support.nvml.machine import RTX_4090, Machine

KEY = "attempt/j/0/1"


@pytest.fixture(scope="module")
def engine() -> Iterator[Engine]:
    with running_engine("podman") as engine:
        engine.docker("volume", "create", "foreign")
        yield engine


@pytest.fixture(scope="module")
def node(engine: Engine, tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    machine = Machine(tmp_path_factory.mktemp("nvidia"))
    machine.set(RTX_4090)
    environment = machine.environment | engine.environment
    with running(tmp_path_factory.mktemp("node") / "data", environment=environment) as node:
        yield node


def test_a_container_over_its_memory_limit_ends_as_oom(node: NodeProcess) -> None:
    script = "echo up; sleep 2; x=$(head -c 100000000 /dev/zero | tr '\\0' x)"
    job = ended(node, script, resources={"memory": "16MiB"})
    assert job["reason"] == "oom", job


@pytest.mark.thorough
def test_a_missing_program_has_the_usual_exit_code(node: NodeProcess) -> None:
    job = ended(node, command=["nosuchprogram"])
    assert job["exit_code"] == 127
    assert "has no program nosuchprogram" in job["detail"]


@pytest.mark.thorough
def test_a_job_with_a_gpu_never_runs_without_it(node: NodeProcess) -> None:
    job = ended(node, "true", resources={"gpu": 1})
    assert (job["state"], job["reason"]) == ("failed", "spawn"), job
    assert "5.4" in job["detail"] or "nvidia-ctk" in job["detail"]


@pytest.mark.thorough
def test_a_program_behind_a_shell_gets_its_grace_period(engine: Engine, node: NodeProcess) -> None:
    image = build(engine, "trainer", TRAINER)
    assert cancelled(node, image=image, command="train\necho next") == ["up", "saved on TERM"]


@outside_ci
def test_a_container_that_ends_while_the_service_is_down_keeps_its_result(
    engine: Engine, node: NodeProcess
) -> None:
    until(lambda: not engine.containers())
    wait = "until [ -e /go ]; do sleep 0.1; done"
    job_id = running_job(node, f"printf 'up\\n\\377\\n'; {wait}; seq 3; exit 3")
    (name,) = engine.containers()
    process = Path("/proc", str(engine.process(name)))
    kill_supervisor(node)
    engine.halt(signal.SIGKILL)
    (process / "root" / "go").touch()
    until(lambda: is_gone(process))
    engine.start()
    job = node.ended(job_id)
    assert (job["reason"], job["exit_code"]) == ("exit", 3), job
    records = [each for each in node.logs(job_id) if each["stream"] == "stdout"]
    wrote = [
        each["text"].encode() if "text" in each else b64decode(each["base64"]) for each in records
    ]
    assert b"".join(wrote) == b"up\n\xff\n1\n2\n3\n"


@pytest.mark.thorough
def test_a_shell_has_a_terminal_of_the_right_size(jobctl) -> None:
    check_terminal(jobctl, "run", "--interactive", f"--image={IMAGE}")


@pytest.mark.thorough
def test_the_archive_of_the_input_has_no_padding_that_podman_would_leave_unread() -> None:
    archive = files(Launch(argv=(), input_json=b"1" * 512))
    assert archive.endswith(b"1" + bytes(1024))


def create(opened: DockerEngine, image: str = IMAGE) -> str:
    launch = Launch(argv=(), container=Container(image=image))
    with opened._client() as client:
        return creation.create(client, opened._daemon, KEY, launch, opened.find_image(image))


@outside_ci
def test_a_creation_that_was_cut_short_does_not_block_the_name(engine: Engine) -> None:
    opened = DockerEngine(engine.host, "owner")
    until(lambda: not engine.containers())
    (database,) = (*engine.directory.glob("data/libpod/*.db"), *engine.directory.glob("data/*.sql"))
    before = database.read_bytes()
    create(opened)
    engine.halt(signal.SIGKILL)
    database.write_bytes(before)  # Podman writes to its storage first
    engine.start()
    assert not engine.containers()
    create(opened)
    create(opened)  # as if the request of a killed job supervisor had been served late
    with pytest.raises(EngineAwayError, match="already in use"):
        create(DockerEngine(engine.host, "another"))
    opened.clear(KEY)


@outside_ci
def test_a_removal_that_was_cut_short_does_not_block_later_jobs(
    engine: Engine, node: NodeProcess
) -> None:
    until(lambda: not engine.containers())
    removed = create(DockerEngine(engine.host, "owner"))
    engine.docker("create", "--name", "foreign", IMAGE)
    engine.halt(signal.SIGKILL)
    storage = engine.directory / "data/overlay-containers/containers.json"
    kept = [each for each in json.loads(storage.read_text()) if each["id"] != removed]
    storage.write_text(json.dumps(kept))  # Podman deletes from its storage first
    engine.start()
    assert ended(node, "true")["state"] == "succeeded"
    until(lambda: engine.containers() == ["foreign"])
    engine.remove("foreign")


@outside_ci
def test_a_volume_is_removed_if_its_cleanup_was_cut_short(engine: Engine) -> None:
    opened = DockerEngine(engine.host, "owner")
    engine.docker("rm", create(opened, build(engine, "kept", "VOLUME /kept")))
    assert "jobd-" in engine.docker("volume", "ls")
    with opened._client() as client:
        opened._remove_unused_volumes(client)
    assert "jobd-" not in engine.docker("volume", "ls")


def test_volumes_of_others_stay(engine: Engine, node: NodeProcess) -> None:
    assert ended(node, "true")["state"] == "succeeded"
    assert engine.docker("volume", "ls", "--quiet").split() == ["foreign"]


@outside_ci
def test_a_build_takes_the_keys_of_compose(node: NodeProcess, tmp_path: Path) -> None:
    builds.check_keys_and_modes(node, tmp_path)


def test_a_build_gets_neither_the_logins_nor_the_network_of_the_service(engine, node, tmp_path):
    builds.check_only_own_login(engine, node, tmp_path)


@outside_ci
def test_a_cancellation_ends_the_running_step_of_a_build(engine, node, tmp_path) -> None:
    builds.check_cancel(engine, node, tmp_path)


@outside_ci
def test_a_build_can_skip_its_cache(node, tmp_path) -> None:
    builds.check_no_cache(node, tmp_path)


@outside_ci
def test_a_build_gets_no_secret_that_it_could_copy(node, tmp_path) -> None:
    node.call("PUT", "/secrets/hf", b"hush-hush", {"Content-Type": "application/octet-stream"})
    builds.project(tmp_path, "RUN --mount=type=secret,id=TOKEN,required=true true")
    job = node.ended(builds.submit(node, tmp_path, "--secret=TOKEN=hf"))
    assert "a build on Podman gets no secrets" in job["detail"]


@outside_ci
def test_a_base_without_a_registry_comes_from_docker_hub(engine, node, tmp_path) -> None:
    # Podman gives a mirror no login, so this one serves the same images without it.
    config = (engine.directory / "registry.yml").read_text().partition("auth:")[0]
    (tmp_path / "mirror.yml").write_text(config.replace(":5000", ":5003"))
    serve = engine.inside("docker-registry", "serve", str(tmp_path / "mirror.yml"))
    with subprocess.Popen(serve) as mirror:
        try:
            builds.check_bases(engine, node, tmp_path, "tests/moving")
        finally:
            mirror.kill()
