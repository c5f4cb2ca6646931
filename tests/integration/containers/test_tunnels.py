"""Tunnels to containers. The node and this thread are in the engine's network."""

from __future__ import annotations

import json
import socket
from urllib.parse import urlsplit

import pytest

from tests.environments.pools.engine import in_network
from tests.integration.containers.builds import project
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import IMAGE, submit
from tests.integration.containers.kills import kill_supervisor
from tests.integration.containers.variants import outside_ci
from tests.integration.node_process import NodeProcess, until
from tests.integration.servers.servers import Server
from tests.integration.tunnels.forwards import Listening, client_of, complaint, forwarded
from tests.support.jobctl import Laptop

# Port 7 echoes after the line that `Forwarded.connect` sends. Port 81 is open only on loopback.
SERVERS = """
httpd -f -p 127.0.0.1:81 -h /tmp &
until nc 127.0.0.1 81 </dev/null 2>/dev/null; do sleep 0.05; done
echo up
exec nc -ll -p 7 -e sh -c 'read line; exec cat'
"""


@pytest.fixture(scope="module")
def node(engine, tmp_path_factory):
    made = NodeProcess(tmp_path_factory.mktemp("node") / "data", "--slots=4", "--stop-jobs")
    made.prefix = tuple(engine.inside())
    made.environment = engine.environment | {
        "JOBD_CFG_EXECUTION__CONTAINER__HOST_NETWORK": "busybox"
    }
    with in_network(engine.pid):
        try:
            yield made.start()
            made.stop()
        finally:
            made.end()


def start(node, **spec):
    job = submit(node, SERVERS, kill_grace="1ms", **spec)
    until(lambda: node.logs(job))
    return job


def complaint_about(node, job, port, capfd):
    with forwarded(client_of(node), Listening(job, port)) as local:
        return complaint(capfd, local)


def test_free_ports_lead_to_their_own_containers_even_after_a_crash(engine, node, capfd):
    first, second = start(node, ports=[7, 80, 81]), start(node, ports=[7])
    assert node.job(first)["addresses"] == []
    with forwarded(client_of(node), Listening(second, 7)) as local:
        until(local.works)
    node.call("POST", f"/jobs/{second}/cancel")
    node.ended(second)

    with forwarded(client_of(node), Listening(first, 7)) as local:
        until(local.works)
        kill_supervisor(node)
        node.kill()
        node.start()
    with forwarded(client_of(node), Listening(first, 7)) as local:
        until(local.works)

    assert "Add `ports: [82]` to the job" in complaint_about(node, first, 82, capfd)
    assert "nothing listens on the job's port 80" in complaint_about(node, first, 80, capfd)
    assert "listen on 0.0.0.0" in complaint_about(node, first, 81, capfd)


@pytest.mark.thorough
def test_a_port_that_is_published_on_all_addresses_leads_to_the_container(node):
    job = start(node, ports=["0.0.0.0:8007:7"])
    with forwarded(client_of(node), Listening(job, 7)) as local:
        until(local.works)
    node.call("POST", f"/jobs/{job}/cancel")  # the other tests need its slot


def test_a_container_in_the_nodes_network_has_only_its_own_ports(node, capfd):
    job = start(node, network="host")
    with forwarded(client_of(node), Listening(job, 7)) as local:
        until(local.works)
    assert "another program" in complaint_about(node, job, urlsplit(node.url).port, capfd)


def test_a_port_that_is_not_published_is_not_the_jobs(node, capfd):
    with socket.create_server(("127.0.0.1", 0)) as foreign:
        job = start(node, ports=[f"{foreign.getsockname()[1]}:7"], network="none")
        assert "has not published the port 7" in complaint_about(node, job, 7, capfd)


def test_a_container_is_a_server_on_demand(node):
    script = 'echo "$JOBD_JOB_ID" > /tmp/id; exec httpd -f -p "$JOBD_PORT" -h /tmp'
    wanted = {"name": "web", "type": "container", "image": IMAGE, "command": script}
    trigger = {"serve": {"port": 80, "ready": "/id", "idle": "1s"}}
    node.call("POST", "/jobs", wanted | {"kill_grace": "1ms", "trigger": trigger})
    for _ in range(2):
        response = Server(node, "web").request("GET", "/id")
        assert response.status == 200, response.body
        ended = node.ended(response.body.decode().strip())
        assert (ended["state"], ended["reason"]) == ("succeeded", "idle")


@outside_ci
@pytest.mark.skipif(ENGINE == "containerd", reason="containerd builds no images")
def test_the_start_timeout_of_a_server_begins_after_its_build(node, tmp_path) -> None:
    project(tmp_path, f'RUN sleep 6 # {tmp_path.name}\nCMD exec httpd -f -p "$JOBD_PORT"')
    serve = {"port": 80, "start_timeout": "4s"}
    spec = {"name": "built", "type": "container", "build": ".", "kill_grace": "1ms"}
    (tmp_path / "spec.json").write_text(json.dumps(spec | {"trigger": {"serve": serve}}))
    jobctl = Laptop(node, tmp_path)
    jobctl("apply", "-f", "spec.json", code=0)
    assert jobctl("job", "exec", "built", "--", "pidof", "httpd", code=0).text
    Server(node, "built").delete()
