"""Tunnels between real nodes, each of which believes that it has a machine to itself.

Only `cloud` has a public listener. `twin` shares the machine of `pc`, and allows four tunnels.
"""

from __future__ import annotations

import os
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from jobd.dev.free_port import free_port
from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.servers.servers import Server
from tests.integration.tunnels import server
from tests.integration.tunnels.forwards import (
    Forwarded,
    client_of,
    complaint,
    echoes,
    forwarded,
    on_machine,
    read_all,
    start_server,
)
from tests.integration.tunnels.shells import check_hang_up, check_pipes
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tunnels")
    with ExitStack() as stack:
        made = {"cloud": on_machine(public_node(folder / "cloud", "--slots=4"), "cloud")}
        stack.callback(made["cloud"].end)
        made["cloud"].start()
        for name, machine in (("pc", "pc"), ("twin", "pc"), ("nas", "nas")):
            invite = Jobctl(folder / "cloud")("invite", "--node", code=0).text.strip()
            flags = (f"--name={name}", "--slots=4", f"--http=127.0.0.1:{free_port()}")
            made[name] = on_machine(NodeProcess(folder / name, *flags, "--join", invite), machine)
            stack.callback(made[name].end)
            made[name].start()
        yield made
        assert [name for name, node in made.items() if "Traceback" in node.log()] == []


@pytest.fixture(scope="module")
def jobs(nodes):
    cloud = nodes["cloud"]
    started = {name: start_server(cloud, placement={"node": name}) for name in ("cloud", "pc")}
    yield started
    for each in started.values():
        cloud.call("POST", f"/jobs/{each.job}/cancel")
        cloud.ended(each.job)


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("entry", "runner"),
    [("cloud", "pc"), ("pc", "cloud"), ("nas", "pc"), ("twin", "pc")],
    ids=["dialled back", "at the job's node", "at a third node", "on one machine"],
)
def test_two_nodes_meet(nodes, jobs, entry, runner, capfd):
    client = client_of(nodes[entry])
    with forwarded(client, jobs[runner]) as local:
        local.check_transfers()
        with local.connect("reset") as connection, pytest.raises(ConnectionResetError):
            connection.recv(1)
    with forwarded(client, jobs[runner]._replace(port=free_port())) as local:
        assert "nothing listens" in complaint(capfd, local)


def test_the_jobs_node_has_its_own_limit(nodes, capfd):
    job = start_server(nodes["cloud"], placement={"node": "twin"})
    with forwarded(client_of(nodes["cloud"]), job) as local, ExitStack() as stack:
        for _ in range(4):
            last = stack.enter_context(local.connect())
            assert echoes(last)
        assert "twin already has 4 tunnels (TUNNELS), including 4 for token" in complaint(
            capfd, local
        )
        last.close()
        until(local.works)
    nodes["cloud"].call("POST", f"/jobs/{job.job}/cancel")
    nodes["cloud"].ended(job.job)


@pytest.mark.thorough
def test_fifty_first_requests_through_three_nodes_start_one_server(nodes):
    model = Server(nodes["cloud"], "model").define(placement={"node": "pc"})
    entries = [model._replace(node=nodes[name]) for name in ("cloud", "pc", "nas")]
    with ThreadPoolExecutor(50) as pool:
        served_by = set(pool.map(Server.warm, (entries[n % 3] for n in range(50))))
    assert served_by == {job["id"] for job in model.jobs}
    assert len(served_by) == 1
    model.delete()


def test_a_shell_reaches_a_worker_without_a_public_listener(nodes, jobs):
    check_hang_up(Jobctl(nodes["cloud"].data), jobs["pc"].job)
    check_pipes(Jobctl(nodes["nas"].data), "run", "--interactive", "--node=pc")


def test_a_live_file_comes_from_a_worker_without_a_public_listener(nodes, jobs):
    job, cloud = jobs["pc"].job, nodes["cloud"]
    Jobctl(cloud.data)("job", "exec", job, "printf %3000000s 42 > padded")
    assert cloud.call("GET", f"/jobs/{job}/live/file?path=padded") == 42


@pytest.mark.thorough
def test_the_last_bytes_of_a_job_pass_three_nodes_to_a_slow_reader(nodes):
    cloud = nodes["cloud"]
    job = start_server(cloud, placement={"node": "pc"})
    with forwarded(client_of(nodes["nas"]), job) as local, local.connect("last_words 60") as slow:
        received = b""
        while cloud.job(job.job)["state"] == "running":
            received += slow.recv(2**20)
        assert received + read_all(slow) == server.BLOCK * 60


@pytest.mark.thorough
def test_a_sleeping_node_is_named_and_is_reached_again_when_it_wakes(nodes, jobs, capfd):
    with forwarded(client_of(nodes["cloud"]), jobs["pc"]) as local, local.connect() as old:
        assert echoes(old)
        os.kill(nodes["pc"].pid, signal.SIGSTOP)
        try:
            assert "node pc doesn't respond" in complaint(capfd, local)
        finally:
            os.kill(nodes["pc"].pid, signal.SIGCONT)
        until(local.works)
        assert echoes(old)


@pytest.mark.thorough
@pytest.mark.parametrize("restarted", ["pc", "nas"])
def test_the_command_outlasts_the_restart_of_a_node(nodes, jobs, restarted):
    job, nas = jobs["pc"], nodes["nas"]
    with Jobctl(nas.data).start("job", "forward", job.job, f"0:{job.port}", stderr=None) as jobctl:
        try:
            local = Forwarded(int(jobctl.stdout.readline().split()[1].rpartition(b":")[2]))
            with local.connect() as old:
                assert echoes(old)
                nodes[restarted].kill()
                with pytest.raises(ConnectionResetError):
                    old.recv(1)
            nodes[restarted].start()
            until(local.works)
        finally:
            jobctl.send_signal(signal.SIGINT)
    assert jobctl.returncode == 0


def test_a_token_that_another_node_revokes_loses_its_tunnels(nodes, jobs):
    token = nodes["cloud"].call("POST", "/tokens", {"name": "guest", "scopes": ["run", "host"]})
    with forwarded(client_of(nodes["nas"], token["token"]), jobs["pc"]) as local:
        until(local.works)
        with local.connect() as connection:
            assert echoes(connection)
            nodes["cloud"].call("DELETE", f"/tokens/{token['id']}")
            with pytest.raises(ConnectionResetError):
                connection.recv(1)
