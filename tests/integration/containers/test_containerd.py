"""The cases in which containerd differs from Docker. `scripts/test engines` runs all the others."""

from __future__ import annotations

import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from actors.backends.gpu.host import Host
from actors.core.supervisor.attempt_mark import mark_of
from actors.model import keys
from jobd.node import config
from jobd.node.doctor.containers import containers
from jobd.node.doctor.subject import Subject
from tests.integration.containers import builds, dns_server
from tests.integration.containers.engines import SCRIPT, Containerd, running_engine
from tests.integration.containers.jobs import ended, lines, submit
from tests.integration.containers.kills import is_gone, kill_supervisor, running_job
from tests.integration.containers.variants import outside_ci
from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.integration.node_process import NodeProcess, until

WAIT = "until [ -e /go ]; do sleep 0.1; done"


@pytest.fixture(scope="module")
def engine() -> Iterator[Containerd]:
    with running_engine("containerd") as engine:
        yield engine


@pytest.fixture(autouse=True)
def nothing_is_left(engine, node):
    yield
    until(lambda: not engine.things() and not list(node.data.glob("containers/mounts/*")))


@pytest.fixture(autouse=True)
def resolv_conf(tmp_path, monkeypatch):
    """The file that the doctor reads instead of this machine's own."""
    file = tmp_path / "resolv.conf"
    file.write_text("nameserver 192.0.2.1")
    monkeypatch.setattr("actors.backends.cri.dns._FILES", [file])
    return file


def doctor(engine: Containerd) -> str:
    settings = config.load(None, engine.environment, {})
    found = containers(Subject(settings, {}))
    return "\n".join(f"{each.status}: {each.message}. {each.remedy}" for each in found)


def test_a_job_gets_its_input_and_files_and_leaves_its_results(node):
    job_id = submit(
        node,
        r"cat > $JOBD_OUTPUT; mv in out; printf 'a\r\nb'; echo c >&2",
        user="1234",
        input={"n": 7},
        stdin="input",
        files=[upload(node, {"in": b"1"})],
        artifacts=["out"],
    )
    assert artifacts(node, succeeded(node, job_id)) == {"out": b"1"}
    assert node.call("GET", f"/jobs/{job_id}/output") == {"n": 7}
    stdout = [each["text"] for each in node.logs(job_id) if each["stream"] == "stdout"]
    assert ("".join(stdout), lines(node, {"id": job_id}, "stderr")) == ("a\nb", ["c"])


def test_an_output_that_is_a_link_is_not_followed_on_the_node(node, tmp_path):
    (tmp_path / "private").write_text("1")
    job = ended(node, f"ln -sf {tmp_path}/private $JOBD_OUTPUT")
    assert (job["state"], job["reason"]) == ("failed", "output")


@pytest.mark.thorough
def test_a_program_without_a_shell_gets_the_signal_that_its_job_has_chosen(node):
    trap = "trap 'echo interrupted; exit' INT; echo up; while :; do sleep 0.1; done"
    job_id = running_job(node, "", command=["env", "sh", "-c", trap], kill_signal="INT")
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert lines(node, node.ended(job_id)) == ["up", "interrupted"]


@pytest.mark.thorough
def test_the_gpu_probe_can_tell_whose_process_it_sees(engine, node):
    job_id = running_job(node)
    (name,) = engine.containers()
    _, mark = Host().process(engine.process(name))
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert mark == mark_of(keys.attempt(job_id, 0, 1))


@outside_ci
def test_output_with_secrets_is_exact_after_all_has_been_killed(engine, node):
    node.call(
        "PUT", "/secrets/db", b"hunter2-hunter2", {"Content-Type": "application/octet-stream"}
    )
    many = 'seq 50000 | sed "s/$/ $TOKEN/"'  # more than is read at a time
    script = f"{many}; echo up >&2; {WAIT}; echo $TOKEN; touch /said; "
    script += "until [ -e /end ]; do sleep 0.1; done; exit 3"
    job_id = submit(node, script, environment={"TOKEN": {"secret": "db"}})
    until(lambda: "50000 ***" in lines(node, {"id": job_id}))
    (name,) = engine.containers()
    process, memory = Path(f"/proc/{engine.process(name)}"), engine.memory_of(name)
    log = (memory / "log").stat()
    assert log.st_blocks * 512 < log.st_size / 2, "the part that was read is freed"
    kill_supervisor(node)
    engine.halt(signal.SIGKILL)
    (process / "root" / "go").touch()
    until((process / "root" / "said").exists)
    engine.start()
    (process / "root" / "end").touch()
    job = node.ended(job_id)
    assert (job["reason"], job["exit_code"], job["attempt"]) == ("exit", 3, 1), job
    assert lines(node, job) == [*(f"{number + 1} ***" for number in range(50000)), "***"]
    assert lines(node, job, "stderr") == ["up"]
    assert "may be missing" not in str(node.logs(job_id))
    until(lambda: not memory.exists())


@outside_ci
def test_a_container_that_ends_while_containerd_is_down_keeps_its_exit_code(engine, node):
    job_id = running_job(node, f"echo up; {WAIT}; echo 1 > $JOBD_OUTPUT; echo lost")
    (name,) = engine.containers()
    process = Path(f"/proc/{engine.process(name)}")
    engine.halt(signal.SIGKILL)
    (process / "root" / "go").touch()
    until(lambda: is_gone(process))
    engine.start()
    assert node.call("GET", f"/jobs/{succeeded(node, job_id)}/output") == 1
    assert "its last output may be missing" in str(node.logs(job_id))


def test_settings_that_cri_lacks_are_refused_by_name(node):
    job = ended(node, "true", network="none", tmpfs={"/a": "1MiB"}, limits={"nproc": 9})
    assert (job["reason"], job["exit_code"]) == ("spawn", None)
    assert "doesn't support `network: none`, `tmpfs`, `limits.nproc`;" in job["detail"]


@pytest.mark.thorough
def test_a_port_that_a_program_of_the_machine_has_is_not_taken_over(node):
    with socket.create_server(("127.0.0.1", 0)) as server:
        assert ended(node, "true", ports=[f"{server.getsockname()[1]}:80"])["reason"] == "port"


@pytest.mark.thorough
def test_a_job_resolves_names_on_a_machine_with_systemd_resolved(engine, tmp_path):
    server, inside = "172.31.251.53", [SCRIPT, "inside", engine.directory]
    (tmp_path / "stub").write_text("nameserver 127.0.0.53\n")
    upstream = engine.directory / "run/systemd/resolve/resolv.conf"
    upstream.parent.mkdir(parents=True)
    upstream.write_text(f"nameserver {server}\nsearch home.test a b c d e f\noptions ndots:2\n")
    subprocess.run([*inside, "ip", "address", "add", server, "dev", "lo"], check=True)
    subprocess.run([*inside, "mount", "--bind", tmp_path / "stub", "/etc/resolv.conf"], check=True)
    node = NodeProcess(tmp_path / "data")
    node.prefix = ("nsenter", "--mount", "--target", str(engine.pid))
    node.environment |= engine.environment
    with ExitStack() as stack:
        stack.callback(subprocess.run, [*inside, "umount", "/etc/resolv.conf"])
        dnsd = [*inside, sys.executable, dns_server.__file__, server, "172.31.251.7"]
        stack.callback(stack.enter_context(subprocess.Popen(dnsd)).kill)
        stack.callback(node.end)
        job = ended(node.start(), "cat /etc/resolv.conf; nslookup -type=a nas.home.test 2>&1")
        until(lambda: not engine.things())
        expected = {"Address: 172.31.251.7", *upstream.read_text().splitlines()}
        assert expected <= set(lines(node, job)), lines(node, job)


@pytest.mark.thorough
def test_the_doctor_warns_if_all_dns_servers_are_on_loopback(engine, resolv_conf):
    resolv_conf.write_text("nameserver 127.0.0.1")
    assert "warning: containers can reach none of this machine's DNS" in doctor(engine)


@pytest.mark.thorough
def test_shells_are_rejected(node, jobctl):
    job_id = running_job(node, "echo up; exec sleep 600")
    code, _, err = jobctl("job", "exec", job_id, "--", "true", stdin=b"")
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert (code, "use a node with Docker or Podman" in err) == (126, True)
    job = ended(node, "true", interactive=True)
    assert (job["reason"], "Docker or Podman" in job["detail"]) == ("spawn", True)


@pytest.mark.thorough
def test_a_build_is_refused_with_the_way_to_push_an_image(node, tmp_path) -> None:
    job_id = builds.submit(node, builds.project(tmp_path, ""))
    assert ended(node, "true")["state"] == "succeeded"
    (place,) = node.call("GET", f"/jobs/{job_id}/explain")["nodes"]
    assert "push the image with `docker build" in place["reasons"][0]["message"]
    assert node.job(job_id)["state"] == "pending"


def test_an_engine_with_pods_of_kubernetes_is_refused(engine, node):
    assert doctor(engine).startswith("ok: containerd ")
    engine.run("pod", **{"io.kubernetes.pod.uid": "1"})
    said, job = doctor(engine), ended(node, "true")
    engine.remove("pod")
    assert said.startswith("problem: a kubelet uses this containerd")
    assert (job["reason"], "Kubernetes pool" in job["detail"]) == ("spawn", True), job


@pytest.mark.thorough
def test_a_missing_pause_image_and_a_missing_network_are_explained(engine, node):
    """This test leaves the engine unusable, so it is the last."""
    engine.remove_image("pause:test")
    assert "warning: containerd lacks its pause image pause:test" in doctor(engine)
    engine.halt(signal.SIGTERM)
    (network,) = (engine.directory / "networks").iterdir()
    network.unlink()
    engine.start()
    assert f"problem: containerd has no valid CNI configuration in {network.parent}" in doctor(
        engine
    )
    assert "no valid CNI configuration" in ended(node, "true")["detail"]
