"""Each check of `jobd doctor`, on a machine with the fault that the check looks for."""

from __future__ import annotations

import asyncio
import json
import os
import re
import socket
import socketserver
import threading
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.core.disk.usage import DiskUsage
from actors.core.placement import PoolRoom
from actors.core.scheduling.pool_report import PoolReport
from actors.errors import ConfigError
from jobd.api.views.node_views import Condition
from jobd.node import config as configuration
from jobd.node.doctor import compilers, containers, gpus, history, host, network
from jobd.node.doctor.examination import examine
from jobd.node.doctor.pools import pools
from jobd.node.doctor.subject import Running, Subject
from jobd.node.doctor.variables import variables
from jobd.node.wiring.containers import ContainerClient
from tests.docs.pages import ROOT
from tests.integration.gpu.conftest import machine  # noqa: F401 - a fixture
from tests.support.nvml.cuda import install_cuda
from tests.support.nvml.machine import RTX_4090
from tests.unit.ordinary_user import without_root


@pytest.fixture
def subject(tmp_path):
    def make(settings=None, environment=None, **running):
        flags = {"node.data": str(tmp_path / "data"), **(settings or {})}
        return Subject(
            configuration.load(None, {}, flags),
            {"PATH": str(tmp_path), **(environment or {})},
            node_with(**running) if running else None,
            sysfs=tmp_path / "sys",
        )

    return make


def node_with(conditions=(), members=(), reachable=True, cgroups="v2", cordoned=False, drain=None):
    conditions = [Condition(name, "waits for a quorum") for name in conditions]
    node = SimpleNamespace(
        name="pc", conditions=conditions, cordoned=cordoned, drain=drain, role="voter"
    )
    return Running(node, SimpleNamespace(node="pc", members=members, reachable=reachable), cgroups)


def only(findings):
    (finding,) = findings
    assert bool(finding.remedy) == (finding.status != "ok"), "exactly the faults have a remedy"
    return f"{finding.status}: {finding.message}. {finding.remedy}"


@contextmanager
def engine_that_says(path, response):
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            while self.rfile.readline().strip():
                pass
            self.wfile.write(response)

    with socketserver.UnixStreamServer(str(path), Handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
        thread.start()
        yield {"DOCKER_HOST": f"unix://{path}"}
        server.shutdown()


def description(**fields):
    return b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps({"ServerVersion": "27.1", **fields}).encode()


@pytest.mark.parametrize("mode", ["v2", "none"])
def test_a_raspberry_pi_is_told_to_turn_on_the_memory_controller(subject, tmp_path, mode):
    (tmp_path / "sys/fs/cgroup").mkdir(parents=True)
    (tmp_path / "sys/fs/cgroup/cgroup.controllers").write_text("cpuset cpu io pids\n")
    findings = list(host.cgroups(subject(cgroups=mode)))
    assert "cgroup_enable=memory" in findings[0].remedy
    assert all(finding.status == "warning" for finding in findings)


def test_wsl_on_an_unknown_drive_gets_a_warning(subject, monkeypatch):
    monkeypatch.setattr(host, "is_wsl", lambda: True)
    assert "which Windows drive" in list(host.disk(subject()))[-1].message


def test_a_check_that_fails_does_not_hide_the_others(subject):
    def broken(_):
        raise OSError("no such device")

    first, second = examine(subject(), [broken, host.disk]).findings
    assert (first.check, first.status, second.check) == ("broken", "problem", "disk")
    assert "no such device" in first.message


@pytest.mark.parametrize(
    ("used", "expected"),
    [(84, "ok: "), (85, "deletes old data early"), (95, "rejects new work")],
)
def test_the_disk_is_judged_by_the_limits_of_the_node(subject, monkeypatch, used, expected):
    monkeypatch.setattr(host, "disk_usage", lambda _: DiskUsage(used, 100))
    assert expected in only(host.disk(subject()))


def test_a_port_in_use_is_named_with_its_key(subject):
    free = {"cluster.bind": "127.0.0.1:0", "telemetry.metrics": ""}
    with socket.create_server(("127.0.0.1", 0)) as other:
        stopped = subject({"http.bind": f"127.0.0.1:{other.getsockname()[1]}", **free})
        assert "or change http.bind" in only(network.ports(stopped))
    assert only(network.ports(stopped)).startswith("ok")


@pytest.mark.parametrize("key", ["http.bind", "streams.kafka.bind"])
def test_a_port_that_needs_root_is_told_from_a_port_in_use(subject, top, key):
    if int(Path("/proc/sys/net/ipv4/ip_unprivileged_port_start").read_text()) <= 443:
        pytest.skip("any user may listen on port 443 here")
    free = dict.fromkeys(("http.bind", "cluster.bind", "telemetry.metrics"), "127.0.0.1:0")
    stopped = subject({**free, key: "127.0.0.1:443", "node.data": str(top)})
    with without_root():
        found = only(network.ports(stopped))
    assert f"Only root may listen on this port, so change {key} to a port from 1024" in found


def test_a_closed_port_of_a_voter_is_told_from_a_link_that_fails(subject):
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{port.getsockname()[1]}"
        cloud = SimpleNamespace(id="c", name="cloud", role="voter", alive=False, address=address)
        closed = only(network.voters(subject(members=[cloud], reachable=False)))
        port.listen()
        failing = only(network.voters(subject(members=[cloud], reachable=True)))
    assert closed.startswith(f"problem: no contact with the voter cloud at {address}: Connection")
    assert "firewall" in closed
    assert failing.startswith("warning: no contact with the voter cloud, although")


def test_a_voter_that_has_not_answered_since_the_start_is_not_in_contact(subject):
    cloud = SimpleNamespace(id="c", name="cloud", role="voter", address="")
    cloud.alive, cloud.heard_ms = True, None  # not suspected yet
    assert "no contact" in only(network.voters(subject(members=[cloud], reachable=False)))


@pytest.mark.parametrize(
    ("check", "running", "expected"),
    [
        (host.clock, {"conditions": ["clock_skew"]}, "problem: the clock differs"),
        (host.disk, {"conditions": ["read_only"]}, "rejects new work"),
        (host.disk, {"conditions": ["disk_short"]}, "warning: the disk"),
        (host.cgroups, {"cgroups": "none"}, "systemd 254 or later"),
        (network.node, {"conditions": ["not_ready"]}, "not ready: it waits for a quorum"),
        (network.node, {"cordoned": True, "drain": "finish"}, "jobctl node uncordon pc"),
    ],
)
def test_a_running_node_contributes_its_own_observations(subject, check, running, expected):
    assert expected in only(check(subject(**running)))


def test_the_clock_of_wsl_is_set_in_windows(subject, monkeypatch):
    monkeypatch.setattr(host, "is_wsl", lambda: True)
    assert "Windows' settings" in only(host.clock(subject(conditions=["clock_skew"])))
    assert "timedatectl" not in only(host.clock(subject()))


def test_a_socket_without_an_engine_is_a_problem(subject, tmp_path):
    path = tmp_path / "s"
    named = subject(environment={"DOCKER_HOST": f"unix://{path}"})
    assert "is not a socket on this machine" in only(containers.containers(named))
    with socket.socket(socket.AF_UNIX) as stale:
        stale.bind(str(path))
    assert "problem: no engine responds" in only(containers.containers(named))


@pytest.mark.parametrize(
    "response", [b"", b"hello\n", b"HTTP/1.0 500 No\r\n\r\n", b"HTTP/1.0 200 OK\r\n\r\n7"]
)
def test_another_program_at_the_socket_is_no_engine(subject, tmp_path, response):
    with engine_that_says(tmp_path / "s", response) as environment:
        found = only(containers.containers(subject(environment=environment)))
    assert "problem: no engine responds" in found


def test_under_wsl_docker_desktop_comes_first_and_an_earlier_engine_has_stopped(
    subject, monkeypatch
):
    monkeypatch.setattr(containers, "engine_sockets", lambda *_: [])
    monkeypatch.setattr(containers, "is_wsl", lambda: True)
    assert "jobs. If you use Docker Desktop" in only(containers.containers(subject()))
    (subject().data / "containers").mkdir(parents=True)
    found = only(containers.containers(subject()))
    assert "has stopped" in found and "Docker Desktop" in found and "install" not in found


@pytest.mark.parametrize(("usage", "lacks_buildx"), [("--force-rm", True), ("--progress", False)])
def test_a_docker_without_buildx_gets_a_warning(subject, tmp_path, usage, lacks_buildx):
    (tmp_path / "docker").write_text(f"#!/bin/sh\necho {usage}")
    (tmp_path / "docker").chmod(0o755)
    with engine_that_says(tmp_path / "s", b"HTTP/1.0 200 OK\r\n\r\n{}") as environment:
        found = list(containers.containers(subject(environment=environment)))
    assert any("docker-buildx" in (finding.remedy or "") for finding in found) == lacks_buildx


def test_a_socket_that_the_user_may_not_open_is_explained(subject, tmp_path, monkeypatch):
    def deny(_):
        raise PermissionError

    monkeypatch.setattr(containers, "describe_engine", deny)  # permissions don't stop root
    (tmp_path / "s").touch()
    if os.geteuid() == 0:
        os.chown(tmp_path / "s", 0, 1)
    found = only(
        containers.containers(subject(environment={"DOCKER_HOST": f"unix://{tmp_path}/s"}))
    )
    assert "may not use the engine" in found
    assert "usermod -aG" in found


@pytest.fixture
def closed_folder(top):
    """A folder like /run/podman, which only root may enter."""
    (top / "podman").mkdir(mode=0)
    return top / "podman"


def test_a_socket_in_a_closed_folder_is_not_taken_for_missing(subject, closed_folder):
    named = subject(environment={"DOCKER_HOST": f"unix://{closed_folder}/s"})
    with without_root():
        found = only(containers.containers(named))
    assert found.startswith("problem: ")
    assert f"may not enter {closed_folder}," in found


def test_podman_gets_the_steps_of_the_guide(subject, closed_folder, monkeypatch):
    path = f"{closed_folder}/podman.sock"
    monkeypatch.setattr(containers, "PODMAN_SOCKET", path)
    monkeypatch.setattr(containers, "engine_sockets", lambda *_: [f"unix://{path}"])
    monkeypatch.setattr(Subject, "group", "jobd")
    stopped = subject()
    with without_root():
        found = only(containers.containers(stopped))
    assert found.startswith("warning: "), "the owner may not want to use Podman"
    guide = (ROOT / "docs/guides/containers.md").read_text()
    steps = re.findall("`([^`]+)`", found)
    assert len(steps) > 3
    assert [step for step in steps if step not in guide] == []


def test_a_node_keeps_waiting_for_a_socket_in_a_closed_folder(closed_folder, caplog):
    async def wait():
        client = ContainerClient([f"unix://{closed_folder}/s"], None, [].append)
        connecting = asyncio.create_task(client.connect())
        await asyncio.sleep(0)
        assert not connecting.done(), connecting.exception()

    with without_root():
        asyncio.run(wait())
    assert "the node's user may not use" in caplog.text


@pytest.mark.parametrize(
    ("engine", "status"),
    [
        ({"Runtimes": {"runc": {}}}, "warning"),
        ({"Runtimes": {"nvidia": {}}}, "ok"),
        ({"DiscoveredDevices": [{"ID": "nvidia.com/gpu=0"}]}, "ok"),
    ],
)
def test_an_engine_beside_a_gpu_needs_the_toolkit(subject, tmp_path, engine, status):
    (tmp_path / "libnvidia-ml.so.1").touch()
    with engine_that_says(tmp_path / "s", description(**engine)) as environment:
        with_driver = subject(environment={"LD_LIBRARY_PATH": str(tmp_path), **environment})
        responds, toolkit = containers.containers(with_driver)
    assert "engine 27.1 responds" in responds.message
    assert (toolkit.check, toolkit.status) == ("toolkit", status)


@pytest.mark.parametrize(
    ("version", "kind", "expected"),
    [
        ("5.3.2", "nvidia.com/gpu", "Upgrade Podman to version 5.4"),
        ("5.4.0", "amd.com/gpu", "nvidia-ctk cdi generate"),
        ("5.4.0", "nvidia.com/gpu", "ok: "),
    ],
)
def test_podman_needs_the_cdi_file(subject, tmp_path, monkeypatch, version, kind, expected):
    monkeypatch.setattr("jobd.node.doctor.toolkit.CDI_FOLDERS", (tmp_path / "missing", tmp_path))
    (tmp_path / "libnvidia-ml.so.1").touch()
    (tmp_path / "nvidia-container-runtime-hook").touch(0o755)
    (tmp_path / "gpus.yaml").write_text(f"kind: {kind}")
    podman = description(Version=version, Components=[{"Name": "Podman Engine"}])
    with engine_that_says(tmp_path / "s", podman) as environment:
        with_driver = subject(environment={"LD_LIBRARY_PATH": str(tmp_path), **environment})
        _, *toolkit = containers.containers(with_driver)
    assert expected in only(toolkit)


def test_a_gpu_without_a_driver_is_noticed(subject, tmp_path, monkeypatch):
    monkeypatch.setattr(gpus, "has_driver", lambda _: False)
    assert "has no NVIDIA GPU" in only(gpus.gpus(subject()))
    device = tmp_path / "sys/bus/pci/devices/0000:01:00.0"
    device.mkdir(parents=True)
    (device / "vendor").write_text("0x10de\n")
    (device / "class").write_text("0x030000\n")
    assert "Install the NVIDIA driver" in only(gpus.gpus(subject()))


@pytest.mark.slow
def test_a_machine_with_a_gpu_needs_compilers_and_pythons_headers(subject, tmp_path, monkeypatch):
    monkeypatch.setattr(compilers.sysconfig, "get_path", lambda _: tmp_path)
    (tmp_path / "libnvidia-ml.so.1").touch()
    pc = subject(environment={"LD_LIBRARY_PATH": str(tmp_path)})
    assert "apt-get install gcc g++ python3." in only(compilers.compilers(pc))
    (tmp_path / "gcc").touch(0o755)
    assert "has no C++ compiler and no Python.h," in only(compilers.compilers(pc))
    (tmp_path / "clang++").touch(0o755)
    (tmp_path / "Python.h").touch()
    assert "jobs can compile" in only(compilers.compilers(pc))


def test_the_driver_is_asked_for_its_gpus(subject, machine):  # noqa: F811
    with_driver = subject(environment=machine.environment)
    machine.set(RTX_4090, driver="550.54", cuda_version=12040)
    found = only(gpus.gpus(with_driver))
    assert "ok: NVIDIA GeForce RTX 4090 with 24 GiB, driver 550.54 for CUDA up to 12.4" in found
    install_cuda(machine)
    machine.set(RTX_4090, cuInit=999)
    found = only(gpus.gpus(with_driver))
    assert found.startswith("problem: ") and "modprobe nvidia_uvm" in found
    machine.set(RTX_4090 | {"fail": 999})
    assert "problem: card 0 is not responding: Unknown Error" in only(gpus.gpus(with_driver))
    machine.set(driver="")
    assert "problem: the GPUs can't be measured" in only(gpus.gpus(with_driver))


@pytest.mark.parametrize(
    ("problem", "found"),
    [
        (None, "warning: only a running node connects"),
        ("", "ok: this node holds it, and is connected to Ray 2"),
        ("connecting", "warning: the cause"),
        ("credential", "problem: the cause"),
    ],
)
def test_a_pool_is_as_its_holder_reports_it(subject, problem, found):
    examined = subject({"execution.pools": {"big": {"ray": {"address": "http://head"}}}})
    if problem is not None:
        room = PoolRoom(kind="ray", slots=1, ahead=1, version="Ray 2")
        reports = [PoolReport("big", "pc", room, problem, "the cause")]
        examined = examined._replace(running=Running(SimpleNamespace(id="pc"), None, None, reports))
    assert only(pools(examined)).startswith(found)


@pytest.mark.parametrize(("boolean", "is_denied"), [("0 0", True), ("1 1", False)])
def test_selinux_keeps_containers_from_the_gpu(subject, tmp_path, boolean, is_denied):
    (tmp_path / "libnvidia-ml.so.1").touch()
    (tmp_path / "sys/fs/selinux/booleans").mkdir(parents=True)
    (tmp_path / "sys/fs/selinux/enforce").write_text("1")
    (tmp_path / "sys/fs/selinux/booleans/container_use_devices").write_text(boolean)
    with engine_that_says(tmp_path / "s", description(SecurityOptions=["name=selinux"])) as engine:
        fedora = subject(environment={"LD_LIBRARY_PATH": str(tmp_path), **engine})
        assert ("setsebool" in str(list(containers.containers(fedora)))) == is_denied
        (tmp_path / "sys/fs/selinux/booleans/container_use_xserver_devices").write_text("1 1")
        assert "setsebool" not in str(list(containers.containers(fedora)))


def test_a_gpu_needs_only_its_render_node(subject, monkeypatch):
    listing = subject({"execution.container.devices": ["/dev/dri"]})
    paths = Path("/dev/dri/card0"), Path("/dev/dri/renderD128")
    found = {path: SimpleNamespace(path=path, gid=0) for path in paths}
    monkeypatch.setattr(containers, "devices_at", lambda _: found)
    monkeypatch.setattr("os.access", lambda path, _: path != paths[0])
    assert next(containers.devices(listing)).status == "ok"


def test_a_listed_device_is_missing_or_closed_to_commands(subject, monkeypatch):
    listing = subject({"execution.container.devices": ["/dev/null", "/dev/unplugged"]})
    assert [each.status for each in containers.devices(listing)] == ["ok", "warning"]
    monkeypatch.setattr("os.access", lambda *_: False)
    assert "commands can't" in next(containers.devices(listing)).message


@pytest.mark.slow
def test_duckdb_is_tried_on_a_processor_without_avx2(subject, tmp_path, monkeypatch):
    """The stage `systemd` has such a processor."""
    monkeypatch.setattr(history, "_CPU_INFO", os.devnull)
    assert not list(history.history(subject()))
    (python := tmp_path / "python").write_text("#!/bin/sh\nulimit -c 0\nkill -ILL $$\n")
    python.chmod(0o700)
    monkeypatch.setattr("sys.executable", str(python))
    assert "records no history. In a virtual machine" in only(history.history(subject()))


def test_variables_that_jobs_lack_or_cannot_use(subject, tmp_path):
    def found(*entries, **environment):
        return list(variables(subject({"execution.inherit_env": entries}, environment)))

    assert not found(HF_TOKEN="secret")
    assert "don't get the node's CUDA_HOME. Add" in only(found(CUDA_HOME="/cuda"))
    assert "names CUDA_HOME, which the node doesn't have" in only(found("CUDA_HOME"))
    assert only(found("HF_HOME", HF_HOME=f"{tmp_path}/new/hub")).startswith("ok")
    assert "can't write to /proc/self/hub (HF_HOME)" in found("HF_HOME=/proc/self/hub")[-1].message
    assert "install --share /proc/self/hub" in found("HF_HOME=/proc/self/hub")[-1].remedy
    for entry in ("NCCL_*", "=1", "A=\0", "JOBD_TOKEN", "CUDA_VISIBLE_DEVICES=0"):
        with pytest.raises(ConfigError, match="inherit_env"):
            found(entry)


def test_a_cordon_without_a_drain_is_no_warning(subject):
    assert only(network.node(subject(cordoned=True))).startswith("ok: pc is a cordoned voter")
