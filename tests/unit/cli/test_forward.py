"""`jobctl job forward`, `run --forward` and their route reject a job that no tunnel can reach."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from actors.core.job.task_set import advance
from actors.core.tunnel import running_attempt
from jobd.cli.base.client import Client
from jobd.cli.base.failure import NOT_FOUND, USAGE
from jobd.cli.jobs.job_forward import Forward, listening
from jobd.dev.free_port import free_port
from jobd.discovery.choice import Found
from jobd.node.http.dispatch import _send_items
from tests.unit.cli.jobs import newest, spec_of, succeed
from tests.unit.cli.pools import BIG, lease
from tests.unit.memory.node import NOW_MS

UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "A" * 22 + "==",
}


def submit(served, **spec):
    return served.api(
        "POST", "/jobs", {"name": "train", "type": "command", "cmd": "true", **spec}
    ).json["id"]


def interrupt(*_):
    raise KeyboardInterrupt


def refusal(served, job, query=""):
    response = served.api("GET", f"/jobs/{job}/ports/80{query}", headers=UPGRADE)
    return response.status, response.json["detail"]


def test_a_port_is_never_a_host(jobctl):
    for port in ("0", "65536", "65536:80", "db:80", "80:db:80", ""):
        ran = jobctl("job", "forward", "train", port, code=USAGE)
        assert "is not a port such as 8888" in ran.err


def test_a_job_in_a_pool_is_rejected(served, jobctl):
    served.node.pools["big"] = BIG
    lease(served, served.node.name)
    assert "job in a pool" in jobctl("run", "--pool=big", "--forward=0:80", "true").err
    assert served.api("GET", "/jobs").json["items"] == []

    job = submit(served, placement={"pool": "big"})
    served.do(served.node.start, job)
    assert "job in a pool" in jobctl("job", "forward", job, "0:80").err
    assert refusal(served, job) == (
        409,
        f"job {job} runs in the pool big, which tunnels can't reach",
    )


def test_only_a_running_task_is_reached(served, jobctl):
    job = submit(served, tasks=2)
    served.do(served.node.commit, advance(served.node.state, job, NOW_MS))
    attempt = served.do(served.node.start, job, task=1)
    assert running_attempt(served.node.state, job, 1) == attempt
    assert refusal(served, job) == (409, f"task 0 of job {job} is not running")
    assert refusal(served, job, "?task=2")[0] == refusal(served, "nothing")[0] == 404

    ended = submit(served)
    served.do(served.node.run, ended)
    assert refusal(served, ended) == (409, f"job {ended} has ended (succeeded)")
    assert "has ended (succeeded)" in jobctl("job", "forward", ended, "0:80").err


def test_a_task_that_does_not_exist_is_rejected_at_once(served, jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.jobs.job_forward._wait_for_end", lambda *_: "cancelled")
    ran = jobctl("job", "forward", submit(served, tasks=2), "0:80", "--task=2")
    assert (ran.code, ran.out) == (NOT_FOUND, b"")
    assert "has no task 2" in ran.err


def test_run_publishes_the_forwarded_ports_of_a_container(served, jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.jobs.starting.follow_log", succeed)
    ran = jobctl("run", "--image=jupyter/base", "--forward=0:8888", "--forward=0:8888")
    assert ran.err.count("Forwarding 127.0.0.1:") == 2
    assert spec_of(served, newest(served))["backend"]["ports"] == ["8888"]


@pytest.mark.parametrize("is_server", [False, True], ids=["job", "server"])
@pytest.mark.parametrize("network", ["host", "same port", "free port"])
def test_a_container_on_this_machine_keeps_the_port_that_it_needs(
    served, jobctl, monkeypatch, network, is_server
):
    monkeypatch.setattr("jobd.cli.jobs.job_forward._wait_for_end", interrupt)
    monkeypatch.setattr("jobd.cli.jobs.job_forward.time", SimpleNamespace(sleep=interrupt))
    port = free_port()
    spec = {"name": "web", "type": "container", "image": "nginx"} | {
        "host": {"network": "host"},
        "same port": {"ports": [f"{port}:{port}"]},
        "free port": {"ports": [port]},
    }[network]
    if is_server:
        spec["trigger"] = {"serve": {"port": port}}
    served.api("POST", "/jobs", spec)
    ran = jobctl("job", "forward", "web", str(port), code=0)
    assert (f"127.0.0.1:{port} ".encode() in ran.out) == (network == "free port")


def test_a_client_that_leaves_during_the_handshake_is_no_error(served, monkeypatch, caplog):
    job = submit(served)
    served.do(served.node.start, job)
    served.node.gateway.tunnels.open = lambda *_: None
    monkeypatch.setattr(
        "jobd.node.http.dispatch.check_upgrade", lambda each: each.transport.close()
    )
    with pytest.raises(ConnectionError):
        refusal(served, job)
    assert served.api("GET", f"/jobs/{job}").status == 200
    assert "Traceback" not in caplog.text


def test_a_client_that_leaves_before_a_stream_begins_is_no_error(served, monkeypatch, caplog):
    async def leave(request, answer):
        request.transport.close()
        return await _send_items(request, answer)

    monkeypatch.setattr("jobd.node.http.dispatch._send_items", leave)
    with pytest.raises(OSError):
        served.api("GET", "/changes")
    assert served.api("GET", "/status").status == 200
    assert "Traceback" not in caplog.text


def test_a_server_whose_spec_is_hidden_keeps_its_port_on_this_machine(served, jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.jobs.job_forward.time", SimpleNamespace(sleep=interrupt))
    port = free_port()
    spec = {"name": "web", "type": "container", "image": "nginx", "network": "host"}
    served.api("POST", "/jobs", spec | {"trigger": {"serve": {"port": port}}})
    made = served.api("POST", "/tokens", {"name": "shop", "only": ["trigger/web"]}).json
    ran = jobctl("--token", made["token"], "job", "forward", "web")
    assert (ran.code, f"127.0.0.1:{port} ".encode() in ran.out) == (0, False), ran.err


@pytest.mark.parametrize("node", [None, "own", "service"])
def test_a_job_keeps_its_port_on_a_machine_that_has_a_node_but_uses_another(
    tmp_path, monkeypatch, node
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("XDG_RUNTIME_DIR", raising=False)
    monkeypatch.setattr("jobd.discovery.this_machine.SYSTEM_DATA", tmp_path / "service")
    if node == "service":
        (tmp_path / "service").mkdir()  # only its own user can look into it
    if node == "own":
        (tmp_path / "jobd-data/run").mkdir(parents=True)
        (tmp_path / "jobd-data/run/node.json").write_text('{"url": "http://127.0.0.1:1"}')
    client, port = Client(lambda: Found("given", ("https://cloud.invalid",), "token")), free_port()
    with listening(client, {"type": "command"}, [Forward(port)]) as ((listener, _),):
        assert (listener.getsockname()[1] == port) == (node is None)
