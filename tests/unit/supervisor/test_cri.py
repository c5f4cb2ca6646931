"""The parts of the CRI engine that need no containerd: its messages, its log and its requests."""

from __future__ import annotations

import json
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from types import SimpleNamespace
from unittest import mock

import grpc
import pytest

from actors.backends.cri import messages as cri
from actors.backends.cri.engine_setup import Setup, setup_of
from actors.backends.cri.protobuf import decode, encode
from actors.core.files.listing import FileEntry
from actors.core.supervisor.launch import Container, Launch, Volume
from actors.core.supervisor.log_record import STDERR, STDOUT
from actors.errors import ConfigError
from actors.runners.job_supervisor.containers.cri import log_file
from actors.runners.job_supervisor.containers.cri.engine import CriEngine
from actors.runners.job_supervisor.containers.cri.files import mounted_paths
from actors.runners.job_supervisor.containers.cri.log_file import LogFile, output_in
from actors.runners.job_supervisor.containers.cri.request import sandbox_config, unsupported
from actors.runners.job_supervisor.containers.problems import CannotStartError, cannot
from jobd.node import config
from jobd.node.doctor.containers import containers
from jobd.node.doctor.subject import Subject
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import states

STATE = cri.ContainerState(2, 2**62, exit_code=-1, reason="né", labels={"a": "", "b": "c" * 200})


def test_a_message_is_encoded_as_the_specification_of_protocol_buffers_says():
    assert encode(cri.Number(150)) == bytes.fromhex("089601")
    assert encode(cri.Number(-2)) == bytes.fromhex("08feffffffffffffffff01")
    assert encode(cri.ContainerSecurity(uid=cri.Number(0))) == bytes.fromhex("1a002a00")
    assert decode(cri.ContainerStatus, encode(cri.ContainerStatus(STATE))).status == STATE


def test_unknown_fields_of_every_wire_type_are_skipped():
    unknown = bytes.fromhex("1001 19 0102030405060708 2201ff 2d 01020304")
    assert decode(cri.Number, unknown + encode(cri.Number(7))) == cri.Number(7)


def test_damaged_messages_raise_only_value_error():
    rng, valid = random.Random(1), encode(cri.ContainerStatus(STATE, {"info": "{}"}))
    for _ in range(2000):
        data = bytearray(valid[: rng.randrange(1, 2 * len(valid))])
        data[rng.randrange(min(len(data), 50))] = rng.randrange(256)
        with suppress(ValueError):
            assert isinstance(decode(cri.ContainerStatus, bytes(data)), cri.ContainerStatus)
    with pytest.raises(ValueError, match="cut short"):
        decode(cri.ContainerStatus, valid[:-1])


def test_lines_of_the_log_become_output_again():
    lines = b"t stdout P a \nt stdout F \xff\r\nt stdout F \ntorn\nt stderr P t stdout F b\n"
    assert output_in(lines) == [(STDOUT, b"a \xff\r\n\n"), (STDERR, b"t stdout F b")]


def test_any_output_survives_the_log_however_it_is_read(tmp_path, monkeypatch):
    monkeypatch.setattr(log_file, "_READ_BYTES", 32)
    rng, read = random.Random(2), []
    log = SimpleNamespace(write=lambda _, data: read.append(data), settle=lambda: None)
    texts = [bytes(rng.choices(b"aFP \r\0\xff", k=rng.randrange(99))) for _ in range(200)]
    unwritten = b"".join(b"t stdout F %s\n" % text for text in texts)
    reader = LogFile(tmp_path, log, is_inherited=False)
    with (tmp_path / "log").open("wb", buffering=0) as file:
        while unwritten:
            unwritten = unwritten[file.write(unwritten[: rng.randrange(150)]) :]
            reader.read()
    reader.read_rest()
    assert b"".join(read) == b"".join(text + b"\n" for text in texts)


@pytest.mark.limits("CRI_UNREAD_BYTES")
def test_a_backlog_beyond_its_limit_is_skipped_and_noted(tmp_path, monkeypatch):
    monkeypatch.setattr(log_file, "CRI_UNREAD_BYTES", 70)
    (tmp_path / "log").write_bytes(b"".join(b"t stdout F %d\n" % i for i in range(10)))
    said = []
    log = SimpleNamespace(write=lambda _, data: said.append(data), mark_loss=said.append)
    LogFile(tmp_path, log, is_inherited=False).read_rest()
    assert said == ["it was written faster than it could be logged", b"8\n9\n"]


def entries(*paths):
    kinds = {"/": "directory", "@": "link"}
    return [FileEntry(path.rstrip("/@"), kinds.get(path[-1], "file")) for path in paths]


def test_files_hide_as_little_of_an_image_as_possible():
    files = entries("etc/", "etc/a", "etc/d/", "etc/d/l@", "jobd/work/", "jobd/work/l@", "srv/one")
    assert mounted_paths(files, ["/jobd"]) == ["etc/a", "etc/d", "jobd/work", "srv/one"]


@pytest.mark.parametrize(
    ("paths", "why"),
    [
        (["etc/", "etc/l@"], "the link /etc/l"),
        (["data/", "data/a"], "/data/a, which is inside a volume"),
    ],
)
def test_files_that_cannot_be_mounted_are_refused(paths, why):
    with pytest.raises(CannotStartError, match=why):
        mounted_paths(entries(*paths), ["/data"])


@pytest.mark.limits(CRI_FILE_MOUNTS=2)
def test_a_relative_target_needs_only_one_mount():
    def mounts(folder):
        return mounted_paths(entries(*(f"{folder}/{name}" for name in ("", "a", "b", "c"))), [])

    with pytest.raises(CannotStartError, match=r"more than 2 entries .* use a relative `target`"):
        mounts("etc")
    assert mounts("jobd/work") == ["jobd/work"]


@pytest.mark.slow
@pytest.mark.limits("CRI_PULL_S")
def test_a_pull_that_never_finishes_fails_and_the_next_pull_succeeds(tmp_path):
    def pull_image(request, context):
        is_reachable.wait()
        return b""

    is_reachable, server = threading.Event(), grpc.server(ThreadPoolExecutor(2))
    methods = {"PullImage": grpc.unary_unary_rpc_method_handler(pull_image)}
    service = grpc.method_handlers_generic_handler("runtime.v1.ImageService", methods)
    server.add_generic_rpc_handlers([service])
    server.add_insecure_port(f"unix:{tmp_path}/s")
    server.start()
    engine = CriEngine(str(tmp_path / "s"), "owner", tmp_path)
    with ExitStack() as undo:
        undo.callback(lambda: server.stop(None).wait())
        undo.callback(is_reachable.set)
        with lowered(CRI_PULL_S=0.05):
            with pytest.raises(CannotStartError, match="can reach the registry") as raised:
                engine.pull(Container(image="a"), lambda _: True)
            assert states("CRI_PULL_S", str(raised.value))
        is_reachable.set()
        engine.pull(Container(image="a"), lambda _: True)


@pytest.mark.parametrize(
    ("launch", "container", "name"),
    [
        ({}, {"network": "shop"}, "network: shop"),
        ({}, {"ulimits": {"stack": (1, 1)}}, "ulimits"),
        ({}, {"engine_socket": True}, "engine_socket"),
        ({}, {"ports": ("80:80",)}, "portmap"),
        ({"nofile": 9}, {}, "limits.nofile"),
        ({"fsize_bytes": 9}, {}, "limits.fsize"),
        ({"user": "me:staff"}, {}, "`user`"),
        ({"gpus": ("GPU-1",)}, {}, "enable_cdi"),
    ],
)
def test_a_setting_that_cri_lacks_is_named(launch, container, name):
    settings = Launch(argv=(), **launch), Container(image="a", **container)
    (refused,) = unsupported(*settings, Setup(maps_ports=False))
    assert name in refused


@pytest.mark.parametrize(
    ("told", "has_cdi"),
    [({}, False), ({"cdiSpecDirs": [], "enableCDI": False}, False), ({"cdiSpecDirs": []}, True)],
)
def test_cdi_is_on_in_an_engine_that_has_it_without_a_switch(told, has_cdi):
    assert setup_of(cri.Status(info={"config": json.dumps(told)})).has_cdi == has_cdi


def test_the_setup_is_read_from_as_much_as_an_engine_tells():
    runtimes = {"defaultRuntimeName": "r", "runtimes": {"r": {"options": {"SystemdCgroup": True}}}}
    told = {"config": json.dumps({"containerd": runtimes, "enableCDI": True}), "cniconfig": "{}"}
    assert setup_of(cri.Status(info=told)) == Setup(None, "", False, True, True)
    assert setup_of(cri.Status(info={"config": "no JSON"})) == Setup()


def test_a_pause_image_that_cannot_be_pulled_is_not_blamed_on_the_job():
    error = cannot("no", 'failed to get sandbox image "pause:3.6": dial tcp: no such host')
    assert (error.reason, "pause image" in str(error)) == ("spawn", True)


def test_two_keys_cannot_name_different_engines():
    keys = {"engine": "cri+unix:///a", "docker_host": "unix:///b"}
    with pytest.raises(ConfigError, match="different engines"):
        config.load(None, {}, {f"execution.container.{key}": at for key, at in keys.items()})


def test_the_doctor_names_a_missing_extra_and_a_socket_without_cri(tmp_path, monkeypatch):
    (tmp_path / "s").touch()
    settings = config.load(None, {}, {"execution.container.engine": f"cri+unix://{tmp_path}/s"})
    (finding,) = containers(Subject(settings, {}))
    assert "disabled_plugins" in finding.remedy
    monkeypatch.setitem(sys.modules, "grpc", None)
    (finding,) = containers(Subject(settings, {}))
    assert "jobctl node upgrade NODE --extra cri" in finding.remedy


def test_jobs_that_share_files_get_the_same_selinux_level():
    def label(*volumes):
        rest = {"name": mock.Mock(), "labels": {}, "log_directory": "", "dns": None}
        container = Container(image="a", volumes=volumes)
        return sandbox_config(container, mock.Mock(), mock.Mock(), **rest).linux.security.selinux

    dataset = Volume("/tree", "/x", read_only=True, is_own=True)
    for shared in (dataset, Volume("models", "/x"), Volume("/a", "/x", selinux="shared")):
        assert label(shared).level == "s0"
    assert label(Volume("/a", "/x")) is label(Volume("/a", "/x", selinux="private")) is None
