"""Containers behave as the users of Docker expect: signals, settings of images, usual options."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from actors.backends.machine.proc import machine_memory
from tests.integration.containers.engines import Engine
from tests.integration.containers.jobs import IMAGE, ended, lines
from tests.integration.containers.trainer import TRAINER, build, cancelled
from tests.integration.containers.variants import variant
from tests.integration.node_process import NodeProcess, running, until
from tests.support.jobctl import Jobctl, Laptop


@pytest.fixture(scope="module")
def node(engine: Engine, shared: Path, tmp_path_factory) -> Iterator[NodeProcess]:
    environment = engine.environment | {
        "HOME": str(shared),
        "JOBD_CFG_EXECUTION__CONTAINER__HOST_NETWORK": "trusted",
        "JOBD_CFG_EXECUTION__CONTAINER__NEW_PRIVILEGES": "trusted",
    }
    # Docker's own tools leave such an entry behind, and the `docker` package fails on it.
    (shared / ".docker").mkdir()
    (shared / ".docker" / "config.json").write_text('{"auths": {"r.example": {"auth": ""}}}')
    data = tmp_path_factory.mktemp("node") / "data"
    engine.tag(IMAGE, "trusted:test")
    with running(data, "--slots=4", environment=environment) as node:
        yield node
        until(lambda: not engine.containers())


@pytest.fixture(scope="module")
def trainer(engine: Engine) -> str:
    return build(engine, "trainer", TRAINER)


@pytest.mark.parametrize(
    "spec",
    [
        {"command": "cd /tmp\ntrain\necho next line", "user": "1000"},
        variant({"command": "set -e\ntrain | (trap '' TERM; cat)\necho next line"}),
        variant({"command": "train &\nwait\necho next line"}),
        variant({"command": "exec train"}),
        {"command": "#!/bin/sh -e\ntrain\necho next line", "user": "1000"},
        {"command": ["sh", "/run.sh"]},
        {"entrypoint": ["env", "A=1"], "command": ["sh", "-ec", "sh /run.sh; echo next line"]},
    ],
)
def test_a_program_behind_a_shell_gets_the_signal_and_the_grace_period(node, trainer, spec) -> None:
    assert cancelled(node, image=trainer, **spec) == ["up", "saved on TERM"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "yes | train 2>&1 | tee /dev/shm/log | cat\necho next line",
        variant("/own/sh /run.sh\necho next line"),
        ["env", "/own/sh", "/run.sh"],
        ["env", "/own/sh", "-c", "rm /bin/sh; exec train"],
    ],
    ids=["tee", "wrapper", "wrapper first", "no shell"],
)
def test_a_program_with_a_checkpoint_keeps_its_helpers(node, trainer, command) -> None:
    said = cancelled(node, image=trainer, command=command, checkpoint={"wait": "1m"})
    assert said == ["up", "saved on TERM"]


def test_a_script_stops_at_a_failed_pipe_but_may_leave_work_behind(node) -> None:
    failed = ended(node, command="false | cat\necho next line")
    assert (failed["state"], failed["exit_code"], lines(node, failed)) == ("failed", 1, [])
    assert ended(node, command="sleep 600 &")["state"] == "succeeded"


@pytest.mark.thorough
def test_the_stop_signal_of_the_image_counts_unless_the_job_chooses(engine, node, trainer) -> None:
    image = build(engine, "interrupted", "STOPSIGNAL SIGINT\nCMD train; echo next line", trainer)
    assert cancelled(node, image=image) == ["up", "saved on INT"]
    assert cancelled(node, image=image, kill_signal="TERM") == ["up", "saved on TERM"]
    assert cancelled(node, image=trainer, command=["train"], kill_signal="INT")[1] == "saved on INT"


@pytest.mark.thorough
def test_an_image_with_its_own_init_is_process_one(engine: Engine, node: NodeProcess) -> None:
    script = r"#!/bin/sh\n[ $$ = 1 ] || { echo fatal: can only run as pid 1 >&2; exit 100; }\n"
    made = f"RUN printf '{script}' > /init && chmod +x /init && cp /init /start\n"
    image = build(engine, "supervised", made + 'ENTRYPOINT ["/init"]')
    assert ended(node, image=image)["state"] == "succeeded"
    assert "set `init: false`" in ended(node, image=image, entrypoint=["/start"])["detail"]
    assert ended(node, image=image, entrypoint=["/start"], init=False)["state"] == "succeeded"


def test_the_usual_options_work(jobctl: Jobctl, shared: Path) -> None:
    (shared / ".ollama").mkdir()
    (shared / ".ollama" / "model").write_text("weights\n")
    spec = {
        "name": "usual",
        "type": "container",
        "image": IMAGE,
        "command": "cat model; touch x || echo read-only\n"
        "echo $PYTHONUNBUFFERED; awk '$2 == \"db\" {print $1}' /etc/hosts",
        "volumes": ["~/.ollama:/models:ro,z"],
        "extra_hosts": ["db=10.0.0.5"],
    }
    (shared / "job.json").write_text(json.dumps(spec))
    ran = jobctl("job", "create", "-f", str(shared / "job.json"), "--follow")
    said = ["weights", "read-only", "1", "10.0.0.5"]
    assert (ran.code, ran.text.split()) == (0, said), ran.err


@pytest.mark.thorough
def test_ulimits_hold_inside(node: NodeProcess) -> None:
    ulimits = {"memlock": "32KiB", "stack": {"soft": "1MiB", "hard": -1}}
    job = ended(node, "ulimit -l; ulimit -s; ulimit -Hs", ulimits=ulimits)
    assert lines(node, job) == ["32", "1024", "unlimited"], job


def test_a_container_is_confined_as_with_docker(node: NodeProcess) -> None:
    script = (
        "awk '/^Seccomp:/ {print $2}' /proc/self/status; ls /sys/firmware;"
        "awk '$2 == \"/proc/sys\" {print substr($4, 1, 2)}' /proc/mounts"
    )
    assert lines(node, ended(node, script)) == ["2", "ro"]


@pytest.mark.thorough
def test_any_user_can_listen_on_a_low_port_and_use_shared_memory(node: NodeProcess) -> None:
    script = "httpd -p 80 && head -c 70000000 /dev/zero > /dev/shm/more-than-64-MiB"
    job = ended(node, script, user="1000:1000")
    assert job["state"] == "succeeded", node.logs(job["id"])


@pytest.mark.thorough
def test_a_container_gets_as_much_shared_memory_as_a_command(node: NodeProcess) -> None:
    (kib,) = lines(node, ended(node, "df -Pk /dev/shm | awk 'NR == 2 {print $2}'"))
    sizes = machine_memory()[0] / 2, shutil.disk_usage("/dev/shm").total  # containerd shares it
    assert int(kib) * 1024 in [pytest.approx(size, rel=0.01) for size in sizes]


@pytest.mark.thorough
def test_pytorch_without_enough_shared_memory_gets_advice(node: NodeProcess) -> None:
    job = ended(node, "echo unable to allocate shared memory >&2; exit 1", shm_size="1MiB")
    assert "increase `shm_size`" in job["detail"]


@pytest.mark.thorough
def test_a_container_reaches_its_host_by_name(engine: Engine, node: NodeProcess, tmp_path) -> None:
    (tmp_path / "index.html").write_text("host\n")
    serve = engine.inside("busybox", "httpd", "-f", "-p", "8099", "-h", str(tmp_path))
    fetch = "for h in {}; do until wget -qO- http://$h:8099/; do sleep 0.1; done; done"
    with subprocess.Popen(serve) as server:
        try:
            names = {"pc": "host-gateway"}
            job = ended(node, fetch.format("host.docker.internal pc"), extra_hosts=names)
            assert lines(node, job) == ["host", "host"]
            job = ended(node, fetch.format("127.0.0.1"), image="trusted:test", network="host")
            assert lines(node, job) == ["host"]
        finally:
            server.kill()


def test_only_the_operator_can_weaken_the_isolation(node: NodeProcess) -> None:
    refused = ended(node, "true", network="host")
    assert (refused["state"], refused["exit_code"]) == ("failed", None)
    assert "execution.container.host_network" in refused["detail"]
    show = "awk '/NoNewPrivs/ {print $2}' /proc/self/status"
    assert lines(node, ended(node, show)) == ["1"]
    assert lines(node, ended(node, show, image="trusted:test")) == ["0"]


BUSY_REGISTRY = """
import http.server
class Busy(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.path == "/v2/" else int(self.path.split("/")[2]))
        self.end_headers()
    do_HEAD = do_GET
server = http.server.HTTPServer(("127.0.0.1", 5002), Busy)
print(flush=True)
server.serve_forever()
"""


@pytest.mark.thorough
def test_a_registry_that_is_out_of_service_is_named(engine: Engine, node: NodeProcess) -> None:
    command = engine.inside("python3", "-c", BUSY_REGISTRY)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as registry:
        try:
            registry.stdout.readline()
            job = ended(node, image="127.0.0.1:5002/503:1")
        finally:
            registry.kill()
    assert job["reason"] == "registry", job
    assert "try again later" in job["detail"]


def test_a_docker_run_line_has_the_same_effect_with_jobctl(node, tmp_path) -> None:
    flags = "--rm -w /bin -u 7:8 -e A=b --add-host db:10.0.0.5 --entrypoint sh"
    script = "echo $PWD $(id -u) $(id -g) $A $(grep -w db /etc/hosts)"
    ran = Laptop(node, tmp_path)("run", *flags.split(), "busybox:test", "-c", script, code=0)
    assert ran.text == "/bin 7 8 b 10.0.0.5 db\n"
