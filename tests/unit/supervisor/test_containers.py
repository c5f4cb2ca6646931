"""What an engine is told about a container, and how its errors are put."""

from __future__ import annotations

import asyncio
import shutil
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from docker.api.client import APIClient
from docker.errors import APIError

from actors.backends.engines.container_engine import engine_sockets, find_engine
from actors.core.supervisor.container_rules import Injection
from actors.core.supervisor.launch import Container, Launch, SecretValues, Volume
from actors.runners.job_supervisor.containers.advice import advice_on, complaints_in
from actors.runners.job_supervisor.containers.docker import creation, images
from actors.runners.job_supervisor.containers.docker.daemon import refusing
from actors.runners.job_supervisor.containers.docker.gpus import given_gpus
from actors.runners.job_supervisor.containers.docker.images import Progress
from actors.runners.job_supervisor.containers.docker.kept_output import in_utc
from actors.runners.job_supervisor.containers.docker.mounts import mounts
from actors.runners.job_supervisor.containers.docker.request import create_request
from actors.runners.job_supervisor.containers.meter import Meter, Usage
from actors.runners.job_supervisor.containers.problems import CannotStartError, cannot
from actors.runners.job_supervisor.containers.volumes import with_volumes_ready
from tests.integration.node_process import until
from tests.unit.limits.lowering import lowered


def test_ports_are_on_loopback_unless_an_address_is_given() -> None:
    ports = ("8080:80", "0.0.0.0:8081:80", "53:53/udp")
    launch = Launch(argv=(), container=Container(image="a", ports=ports))
    request = create_request(launch, "k")
    assert request["HostConfig"]["PortBindings"] == {
        "80/tcp": [
            {"HostIp": "127.0.0.1", "HostPort": "8080"},
            {"HostIp": "0.0.0.0", "HostPort": "8081"},
        ],
        "53/udp": [{"HostIp": "127.0.0.1", "HostPort": "53"}],
    }
    assert request["ExposedPorts"] == {"80/tcp": {}, "53/udp": {}}


def test_a_job_cannot_replace_the_variables_of_jobd() -> None:
    launch = Launch(
        argv=(),
        environment={"JOBD_OUTPUT": "/etc/passwd", "A": "1"},
        secrets=SecretValues({"A": "2", "B": "3"}),
        container=Container(image="a"),
    )
    assert sorted(create_request(launch, "attempt/j/0/1")["Env"]) == [
        "A=1",
        "B=3",
        "JOBD_ATTEMPT_KEY=attempt/j/0/1",
        "JOBD_OUTPUT=/jobd/output",
        "NVIDIA_VISIBLE_DEVICES=void",
        "PYTHONUNBUFFERED=1",
    ]


@pytest.mark.parametrize(
    ("way", "visible", "part"),
    [
        (
            "cdi",
            "void",
            {"DeviceRequests": [{"Driver": "cdi", "DeviceIDs": ["nvidia.com/gpu=GPU-1"]}]},
        ),
        ("runtime", "GPU-1", {"Runtime": "nvidia"}),
        (
            "device_request",
            "GPU-1",
            {
                "DeviceRequests": [
                    {"Driver": "nvidia", "DeviceIDs": ["GPU-1"], "Capabilities": [["gpu"]]}
                ]
            },
        ),
    ],
)
def test_a_container_gets_its_cards_and_cannot_ask_for_others(
    way: Injection, visible: str, part: dict[str, Any]
) -> None:
    environment = {"NVIDIA_VISIBLE_DEVICES": "all"}
    launch = Launch(argv=(), environment=environment, container=Container(image="a"))
    gpus = given_gpus(["GPU-1"], way, "attempt/j/0/1")
    request = create_request(launch, "attempt/j/0/1", gpus=gpus)
    assert f"NVIDIA_VISIBLE_DEVICES={visible}" in request["Env"]
    assert part.items() <= request["HostConfig"].items()


@pytest.mark.parametrize(
    ("said", "reason", "remedy"),
    [
        ("Get https://r/v2/: no basic auth credentials", "login", "registry_auth"),
        ("Get https://r/v2/: unauthorized: authentication required", "login", "registry_auth"),
        (
            "pull access denied for alpin, repository does not exist or may require 'docker login':"
            " denied: requested access to the resource is denied",
            "image",
            "check the image's name, or",
        ),
        ("manifest for r/a:1 not found: manifest unknown", "image", "name and tag"),
        (
            "no matching manifest for linux/amd64 in the manifest list entries",
            "processor",
            "this node's architecture",
        ),
        ("dial tcp 127.0.0.1:1: connect: connection refused", "registry", "reach"),
        ("filesystem layer verification failed for digest sha256:0f", "damaged", "again"),
        ("write /var/lib/docker/tmp/a: no space left on device", "disk", "free up space"),
        (
            'could not select device driver "nvidia" with capabilities: [[gpu]]',
            "spawn",
            "NVIDIA's Container",
        ),
        ('could not select device driver "cdi" with capabilities: []', "spawn", "version 25"),
        ("Unknown runtime specified nvidia", "spawn", "NVIDIA's Container"),
        ("Bind for 127.0.0.1:80 failed: port is already allocated", "port", "another port"),
        ("toomanyrequests: You have reached your pull rate limit", "registry", "limits pulls"),
        ("unexpected status from HEAD request: 429 Too Many Requests", "registry", "limits pulls"),
        ("received unexpected HTTP status: 503 Service Unavailable", "registry", "later"),
        ('failed to resolve reference "r/a:1": r/a:1: not found', "image", "name and tag"),
        ("no match for platform in manifest: not found", "processor", "architecture"),
        (
            "container-init binary not found on the host: stat /usr/libexec/podman/catatonit: no"
            " such file or directory",
            "spawn",
            "install catatonit",
        ),
        ("error setting rlimit type 8: operation not permitted", "spawn", "lower `ulimits`"),
        ("Minimum memory limit allowed is 6MB", "spawn", "resources.memory"),
        ("network nosuch not found", "spawn", "create that network"),
    ],
)
def test_an_error_of_the_engine_has_a_reason_and_a_remedy(
    said: str, reason: str, remedy: str
) -> None:
    error = cannot("it can't be done", f"{said}\n")
    cause, _, helps = str(error).partition("; ")
    assert (cause, error.reason) == (f"it can't be done: {said}", reason)
    assert remedy in helps


@pytest.mark.parametrize("image", ["a/neural-network", "a/neural-network:2"])
def test_the_name_of_an_image_suggests_no_remedy(image: str) -> None:
    said = 'failed to pull "docker.io/a/neural-network:2": context canceled'
    assert str(cannot(f"the image {image} can't be pulled", said)).endswith(said)


@pytest.mark.parametrize(
    "said",
    [
        "database not open",
        'connection error: desc = "transport: error while dialing: dial unix'
        ' /run/containerd/containerd.sock: connect: connection refused": unavailable',
    ],
)
def test_what_an_engine_says_that_stops_is_no_refusal(said: str) -> None:
    error = APIError("500 Server Error", explanation=said)
    with pytest.raises(APIError), refusing("it can't be done"):
        raise error


def test_only_an_engine_of_this_machine_is_used() -> None:
    assert engine_sockets("unix:///a", {"DOCKER_HOST": "unix:///b"}) == ["unix:///a"]
    assert engine_sockets("", {"DOCKER_HOST": "unix:///b"}) == ["unix:///b"]
    assert engine_sockets("", {"DOCKER_HOST": "tcp://other:2375"}) == []
    assert "unix:///srv/a/.docker/desktop/docker.sock" in engine_sockets("", {"HOME": "/srv/a"})


@pytest.mark.parametrize("scheme", ["unix", "cri+unix"])
def test_a_socket_that_does_not_answer_is_no_engine(tmp_path: Path, scheme: str) -> None:
    async def look() -> str | None:
        def refuse(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            writer.write(b"HTTP/1.0 403 Forbidden\r\n\r\n")
            writer.close()

        async with await asyncio.start_unix_server(refuse, tmp_path / "refuses"):
            return await find_engine(
                [f"{scheme}://{tmp_path}/{name}" for name in ("refuses", "missing")]
            )

    assert asyncio.run(look()) is None


def test_a_pull_tells_how_far_it_is() -> None:
    progress = Progress()
    for step in (
        {"status": "Pulling from big", "id": "1"},
        {"status": "Already exists", "progressDetail": {}, "id": "a"},
        {"status": "Pulling fs layer", "progressDetail": {}, "id": "b"},
        {"status": "Pulling fs layer", "progressDetail": {}, "id": "c"},
        {"status": "Downloading", "progressDetail": {"current": 2_000_000, "total": 9}, "id": "b"},
        {"status": "Downloading", "progressDetail": {"current": 4_000_000, "total": 9}, "id": "b"},
        {"status": "Extracting", "progressDetail": {"current": 1, "total": 9}, "id": "b"},
        {"status": "Pull complete", "progressDetail": {}, "id": "b"},
        {"status": "Downloading", "progressDetail": {"current": 1_000_000, "total": 9}, "id": "c"},
    ):
        progress.take(step)
    assert str(progress) == "5 MB so far, 1 of 2 layers done"


@pytest.mark.limits("PULL_SILENT_S")
def test_a_silent_pull_fails_and_the_next_pull_succeeds(tmp_path: Path) -> None:
    def pull() -> None:
        images.pull(client, Container(image="a"), lambda progress: not told.append(str(progress)))

    told: list[str] = []
    with socket.socket(socket.AF_UNIX) as engine, ThreadPoolExecutor(1) as thread:
        engine.bind(str(tmp_path / "engine"))
        engine.listen()  # it takes the request, and doesn't answer yet
        client = APIClient(f"unix://{tmp_path}/engine", version="1.41")
        message = r"for 0\.001 min; check that the node can reach"
        with lowered(PULL_SILENT_S=0.06), pytest.raises(CannotStartError, match=message):
            pull()
        engine.accept()[0].close()
        pulling = thread.submit(pull)
        with engine.accept()[0] as connection:
            connection.recv(4096)
            step = b'{"status": "Pulling fs layer", "id": "a"}'
            connection.sendall(
                b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(step), step)
            )
            pulling.result()
    assert told == ["0 MB so far, 0 of 1 layers done"]


@pytest.mark.parametrize(
    "step", [{"error": "manifest unknown"}, {"errorDetail": {"message": "manifest unknown"}}]
)
def test_an_error_in_the_middle_of_a_pull_fails_it(step, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(images, "_steps", lambda *_: [{"status": "Pulling from a"}, step])
    with pytest.raises(CannotStartError, match="pulled: manifest unknown; check"):
        images.pull(None, Container(image="a"), lambda _: True)


def test_an_selinux_label_goes_on_a_volume_but_never_on_the_home(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / "a").mkdir()

    def binds(volume: Volume) -> list[str]:
        container = Container(image="a", volumes=(volume,), volume_roots=(str(tmp_path),))
        launch = with_volumes_ready(Launch(argv=(), container=container), print)
        given = mounts(launch.container, has_selinux=True)
        return create_request(launch, "k", mounts=given)["HostConfig"]["Binds"]

    assert binds(Volume("~/a", "/x", read_only=True, selinux="private")) == [
        f"{tmp_path}/a:/x:ro,Z"
    ]
    assert binds(Volume(f"{tmp_path}/a", "/x", is_own=True)) == [f"{tmp_path}/a:/x:rw,z"]
    dataset = Volume(f"{tmp_path}/a", "/x", read_only=True, is_own=True)
    assert binds(dataset) == [f"{tmp_path}/a:/x:ro,z"]
    assert binds(Volume("/dev/null", "/x", is_own=True)) == binds(Volume("~/a", "/x")) == []
    with pytest.raises(CannotStartError, match="home directory"):
        binds(Volume("~", "/x", selinux="shared"))
    with pytest.raises(CannotStartError, match="colon"):
        binds(Volume("~/a", "/x:shared", selinux="shared"))


@pytest.mark.parametrize(
    "said",
    [
        b"exec /sbin/docker-init: operation not permitted\n",
        b'standard_init_linux.go:211: exec user process caused "operation not permitted"\n',
    ],
)
def test_the_failure_of_the_snap_package_has_a_remedy(said: bytes) -> None:
    advice = advice_on(None, Container(image="a"), 1, complaints_in(said))
    assert "install Docker from another package" in advice.text
    assert not complaints_in(b"chown: /data: Operation not permitted\n")


def test_vllm_beside_a_desktop_has_a_remedy() -> None:
    said = b"(21.1/24.0 GiB) on startup is less than desired GPU memory utilization (0.9, 21.6 GiB)"
    advice = advice_on(None, Container(image="a"), 1, complaints_in(said))
    assert "--gpu-memory-utilization" in advice.text


@pytest.mark.parametrize(
    ("time", "same"),
    [
        ("2026-01-02T03:04:05.000000006Z", "2026-01-02T03:04:05.000000006Z"),
        ("2026-01-02T03:04:05Z", "2026-01-02T03:04:05.000000000Z"),
        ("2026-01-02T00:04:05.123456789+01:00", "2026-01-01T23:04:05.123456789Z"),
        ("2026-01-02T03:04:05.1234-05:30", "2026-01-02T08:34:05.123400000Z"),
    ],
)
def test_the_time_of_a_log_line_is_read_in_any_zone(time: str, same: str) -> None:
    assert in_utc(time) == same


def test_a_container_is_measured_with_cgroup_v1_alone(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(f"{Meter.__module__}._LOOK_S", 0.02)
    for path, text in {
        "proc/7/cgroup": "4:memory:/docker/c0ffee\n3:cpu,cpuacct:/docker/c0ffee\n",
        "sys/fs/cgroup/cpuacct/docker/c0ffee/cpuacct.usage": "5000000\n",
        "sys/fs/cgroup/memory/docker/c0ffee/memory.stat": "rss 1\ntotal_rss 30\ntotal_shmem 4\n",
        "sys/fs/cgroup/memory/docker/c0ffee/memory.oom_control": "under_oom 0\noom_kill 1\n",
    }.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text)
    meter = Meter(tmp_path)
    meter.follow("c0ffee", lambda: 7)
    assert meter.take("c0ffee") == Usage(5, 34, out_of_memory=True)
    shutil.rmtree(tmp_path / "sys")
    until(lambda: not meter._followed)  # else its thread would go on reading during other tests


def test_under_wsl_a_container_gets_all_gpus_and_cuda_uses_its_own(monkeypatch) -> None:
    monkeypatch.setattr(creation, "is_wsl", lambda: True)
    launch = Launch(argv=("x",), gpus=("GPU-b",), gpu_indexes=(1,))
    docker = SimpleNamespace(podman=(), is_podman_before=lambda *_: False)
    assert creation._gpus(None, docker, "attempt/j/0/1", launch, "runtime").environment == {
        "NVIDIA_VISIBLE_DEVICES": "all",
        "CUDA_VISIBLE_DEVICES": "1",
        "CUDA_DEVICE_ORDER": "PCI_BUS_ID",
    }
