"""Container jobs on a real engine: what goes in, what comes out, and how they end."""

from __future__ import annotations

import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from actors.runners.job_supervisor.containers.images import Images
from actors.runners.job_supervisor.containers.open_engine import open_engine
from tests.docs.pages import ROOT, blocks
from tests.docs.session import environment, run, sessions
from tests.integration.containers.engines import Engine
from tests.integration.containers.jobs import IMAGE, ended, lines, submit
from tests.integration.node_process import NodeProcess, until
from tests.support.first_examples import SEED_EXAMPLES
from tests.support.jobctl import Jobctl, Laptop


@pytest.fixture(autouse=True)
def nothing_is_left(engine: Engine, node: NodeProcess) -> Any:
    """After each job its container is removed, however it ended."""
    yield
    until(lambda: not engine.containers())


def test_a_container_runs_as_the_contract_writes_it(engine: Engine, jobctl: Jobctl) -> None:
    engine.tag(IMAGE, "alpine:latest")
    ran = jobctl("job", "create", "build-app", "-t", "container", "alpine:latest", "--wait")
    assert (ran.code, ran.err) == (0, "")


def test_both_streams_and_the_exit_code_come_through(jobctl: Jobctl) -> None:
    words = ["both", "-t", "container", IMAGE, "--follow"]
    ran = jobctl("job", "create", *words, "--", "sh", "-c", "echo out; echo err >&2; exit 7")
    assert (ran.code, ran.out, ran.err) == (7, b"out\n", "err\n")


def test_input_and_output_are_files_in_the_container(node: NodeProcess) -> None:
    job = ended(node, "cat $JOBD_INPUT > $JOBD_OUTPUT", input={"n": 7}, user="1000:1000")
    assert job["state"] == "succeeded", (job, node.logs(job["id"]))
    assert node.call("GET", f"/jobs/{job['id']}/output") == {"n": 7}


def test_a_large_input_comes_by_stdin_while_output_is_written(node: NodeProcess) -> None:
    data = "x" * 1_000_000
    job = ended(node, "head -c 300000 /dev/zero; wc -c", input=data, stdin="input")
    assert lines(node, job)[-1].endswith("1000002")


@pytest.mark.parametrize(
    "made", ["mkdir $JOBD_OUTPUT", "rm -r /jobd && ln -s /jobd /jobd"], ids=["folder", "loop"]
)
def test_an_output_that_is_not_a_file_fails_the_job(node: NodeProcess, made: str) -> None:
    job = ended(node, f"rm $JOBD_OUTPUT && {made}")
    assert (job["state"], job["reason"]) == ("failed", "output")


def test_the_directory_the_user_and_the_share_of_cpu_hold_inside(node: NodeProcess) -> None:
    quota = "cd /sys/fs/cgroup; cat cpu/cpu.cfs_quota_us 2>/dev/null || cut -d' ' -f1 cpu.max"
    script = f"pwd; id -u; id -g; {quota}"
    job = ended(node, script, cwd="/tmp", user="65534:7", resources={"cpu": 0.5})
    assert lines(node, job) == ["/tmp", "65534", "7", "50000"], job


def test_limits_and_no_network_hold_inside(engine: Engine, node: NodeProcess) -> None:
    job_id = submit(
        node,
        "pwd; id -u; ulimit -n; sleep 60",
        cwd="/tmp",
        user="65534",
        network="none",
        shm_size="16MiB",
        limits={"nproc": 50, "nofile": 99},
        resources={"cpu": 0.5, "memory": "64MiB"},
    )
    until(lambda: len(lines(node, node.job(job_id))) == 3 or node.job(job_id)["finished_at"])
    assert lines(node, node.job(job_id)) == ["/tmp", "65534", "99"], node.job(job_id)["detail"]
    (name,) = engine.containers()
    host = json.loads(engine.docker("inspect", name))[0]["HostConfig"]
    wanted = {
        "NetworkMode": "none",
        "ShmSize": 16 * 2**20,
        "PidsLimit": 50,
        "NanoCpus": 500_000_000,
        "Memory": 64 * 2**20,
        "Init": True,
        "SecurityOpt": ["no-new-privileges"],
        "Privileged": False,
    }
    assert {key: host[key] for key in wanted} == wanted
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["state"] == "cancelled"


def test_a_tmpfs_has_its_size_and_is_open_to_any_user(node: NodeProcess) -> None:
    script = "pwd; stat -fc %T /scratch; yes > /scratch/file 2>&1; wc -c < /scratch/file"
    job = ended(node, script, tmpfs={"/scratch": "1MiB"}, user="65534")
    assert lines(node, job) == ["/", "tmpfs", str(2**20)]


def test_an_entrypoint_replaces_that_of_the_image(engine: Engine, node: NodeProcess) -> None:
    engine.build("entry:test", _dockerfile(engine))
    assert lines(node, ended(node, image="entry:test", command=["a"])) == ["image a"]
    job = ended(node, image="entry:test", entrypoint=["echo", "mine"], command=["a"])
    assert lines(node, job) == ["mine a"]
    assert lines(node, ended(node, image="entry:test", entrypoint=[], command=["id", "-u"])) == [
        "0"
    ]


def _dockerfile(engine: Engine) -> Path:
    directory = engine.directory / "entry"
    directory.mkdir(exist_ok=True)
    (directory / "Dockerfile").write_text(f'FROM {IMAGE}\nENTRYPOINT ["echo", "image"]\n')
    return directory


def test_secrets_are_masked(node: NodeProcess) -> None:
    node.call(
        "PUT", "/secrets/db", b"hunter2-hunter2", {"Content-Type": "application/octet-stream"}
    )
    job = ended(node, 'echo "it is $TOKEN"', environment={"TOKEN": {"secret": "db"}})
    (line,) = lines(node, job)
    assert line.startswith("it is ")
    assert "hunter2" not in line


def test_nothing_is_lost_of_containers_that_end_at_once(node: NodeProcess) -> None:
    script = "echo first; seq 1 2000; echo last >&2"
    with ThreadPoolExecutor(8) as pool:
        jobs = list(pool.map(lambda i: ended(node, f"{script}; exit {i % 2}"), range(12)))
    assert [job["exit_code"] for job in jobs] == [i % 2 for i in range(12)]
    for job in jobs:
        assert lines(node, job) == ["first", *map(str, range(1, 2001))]
        assert lines(node, job, "stderr") == ["last"]


def test_published_ports_are_on_loopback(engine: Engine, node: NodeProcess) -> None:
    page = "mkdir /w; echo hello > /w/index.html; echo up; exec httpd -f -p 80 -h /w"
    job_id = submit(node, page, ports=["18080:80"])
    until(lambda: node.logs(job_id))
    fetch = engine.inside("busybox", "wget", "-qO-", "http://127.0.0.1:18080/")

    def fetched() -> str:
        return subprocess.run(fetch, capture_output=True, text=True, check=False).stdout

    assert until(fetched) == "hello\n"
    assert node.job(job_id)["addresses"] == ["127.0.0.1:18080"]
    beyond = engine.inside("busybox", "wget", "-qO-", "http://127.0.0.2:18080/")
    assert subprocess.run(beyond, capture_output=True, check=False).returncode
    taken = ended(node, "true", ports=["18080:80"])
    assert taken["reason"] == "port"
    assert "choose another port in `ports`" in taken["detail"]
    node.call("POST", f"/jobs/{job_id}/cancel")
    node.ended(job_id)
    assert ended(node, "true", ports=["18080:80"])["state"] == "succeeded"


def test_containers_of_a_network_find_each_other(engine: Engine, node: NodeProcess) -> None:
    engine.docker("network", "create", "shop")
    serve = "mkdir /www; echo page > /www/index.html; exec httpd -f -h /www"
    server = submit(node, serve, name="web", network="shop")
    call = "until wget -qO- http://web/; do sleep 0.1; done"
    caller = ended(node, call, network="shop", timeout="20s")
    node.call("POST", f"/jobs/{server}/cancel")
    assert lines(node, caller) == ["page"]
    assert node.ended(server)["state"] == "cancelled"


# -- volumes


def test_volumes_show_the_node_and_are_kept(
    engine: Engine, node: NodeProcess, shared: Path
) -> None:
    (shared / "source").mkdir()
    (shared / "source" / "a").write_text("from the node\n")
    here = {"source": str(shared / "source"), "target": "/src"}
    assert lines(node, ended(node, "cat /src/a; echo b > /src/b", volumes=[here])) == [
        "from the node"
    ]
    assert (shared / "source" / "b").read_text() == "b\n"
    refused = ended(node, "echo c > /src/c", volumes=[here | {"read_only": True}])
    assert refused["exit_code"] == 1
    kept = {"source": "cache", "target": "/cache"}
    assert ended(node, "echo kept > /cache/x", volumes=[kept])["state"] == "succeeded"
    assert lines(node, ended(node, "cat /cache/x", volumes=[kept])) == ["kept"]


def test_a_volume_needs_a_source_that_is_allowed(node: NodeProcess, shared: Path) -> None:
    (shared / "out").symlink_to("/etc")
    for source, why in (
        (shared / "missing", "create it on this node first"),
        (Path("/etc"), "outside the directories that containers may mount"),
        (shared / "out", "outside the directories that containers may mount"),
    ):
        job = ended(node, "true", volumes=[{"source": str(source), "target": "/x"}])
        assert job["reason"] == "volume"
        assert why in job["detail"]
    assert not (shared / "missing").exists()


def test_an_attempt_goes_on_from_the_one_before(node: NodeProcess) -> None:
    script = "cd $JOBD_CHECKPOINT; pwd; cat step && exit; echo 41 > step; exit 1"
    again = {"max_attempts": 2, "delay": "0s"}
    job = ended(node, script, user="1000:1000", checkpoint={"path": "/ckpt"}, retry=again)
    assert job["state"] == "succeeded"
    assert lines(node, job)[-2:] == ["/ckpt", "41"]


def test_a_resumed_job_gets_the_checkpoint(node: NodeProcess) -> None:
    script = "cd $JOBD_CHECKPOINT; cat step && exit; echo 41 > step; exit 1"
    failed = ended(node, script, user="1000:1000", checkpoint={})
    job = node.ended(node.call("POST", f"/jobs/{failed['id']}/retry?resume=true")["id"])
    assert (job["state"], lines(node, job)[-1]) == ("succeeded", "41")


def test_the_user_of_a_node_can_delete_what_another_wrote_to_a_checkpoint(
    node: NodeProcess,
) -> None:
    script = "cd $JOBD_CHECKPOINT; mkdir step-1; touch step-1/weights; echo saved; sleep 60"
    job_id = submit(node, script, user="1000:1000", checkpoint={"wait": "1m"})
    until(lambda: node.logs(job_id))
    unprivileged = ["setpriv", "--inh-caps=-all", "--bounding-set=-all"]
    saved = node.checkpoint(job_id) / "step-1"
    removal = subprocess.run([*unprivileged, "rm", "-r", saved], capture_output=True, check=False)
    node.call("POST", f"/jobs/{job_id}/cancel")
    node.ended(job_id)
    assert (removal.returncode, removal.stderr) == (0, b"")


def test_a_relative_source_starts_at_the_file_of_its_spec(
    jobctl: Jobctl, node: NodeProcess, shared: Path
) -> None:
    (shared / "project" / "src").mkdir(parents=True)
    (shared / "project" / "src" / "a").write_text("found\n")
    spec = {"name": "rel", "type": "container", "image": IMAGE, "command": ["cat", "/app/a"]}
    volume = {"source": "./src", "target": "/app"}
    file = shared / "project" / "job.json"
    file.write_text(json.dumps(spec | {"volumes": [volume]}))
    ran = jobctl("job", "create", "-f", str(file), "--follow")
    assert (ran.code, ran.out) == (0, b"found\n")
    job = ended(node, volumes=[volume])
    assert job["reason"] == "volume"
    assert "submit the file with" in job["detail"]


# -- the engine itself


@pytest.mark.thorough
def test_a_container_builds_an_image_where_its_operator_lets_it(
    engine: Engine, jobctl: Jobctl, node: NodeProcess, shared: Path
) -> None:
    engine.build_client_image("docker:latest")
    engine.tag("docker:latest", "other:test")
    (shared / "build" / "src").mkdir(parents=True)
    (shared / "build" / "src" / "Dockerfile").write_text(f"FROM {IMAGE}\nRUN echo built > /a\n")
    spec = shared / "build" / "job.yaml"
    spec.write_text(SEED_EXAMPLES["container"])
    ran = jobctl("job", "create", "-f", str(spec), "--follow", code=0)
    assert lines(node, ended(node, image="myapp", command=["cat", "/a"])) == ["built"]
    (shared / "build" / "src" / "Dockerfile").write_text(f"FROM {IMAGE}\nRUN echo sent > /a\n")
    ran = Laptop(node, spec.parent)("job", "create", "-f", "job.yaml", "--follow")
    assert ran.code == 0, ran.err
    assert lines(node, ended(node, image="myapp", command=["cat", "/a"])) == ["sent"]
    refused = ended(node, image="other:test", command=["docker", "ps"])
    assert refused["reason"] == "exit"
    assert "execution: {container: {engine_socket: [" in refused["detail"]


# -- ends


@pytest.mark.parametrize(
    ("script", "spec", "reason", "said"),
    [
        ("kill -TERM $$", {}, "signal", "ended by SIGTERM"),
        ("echo a; sleep 60", {"timeout": "1s"}, "timeout", ""),
        ("echo a; sleep 60", {"idle_timeout": "1s"}, "idle_timeout", "wrote nothing for 1 s"),
        (
            "x=$(head -c 100000000 /dev/zero | tr '\\0' x)",
            {"resources": {"memory": "16MiB"}},
            "oom",
            "more than its 16.0 MiB",
        ),
        (
            "(x=$(head -c 100000000 /dev/zero | tr '\\0' x)) || true; sleep 1",
            {"resources": {"memory": "16MiB"}},
            "oom",
            "more than its 16.0 MiB",
        ),
    ],
)
def test_ends_have_their_reason(
    node: NodeProcess, script: str, spec: dict[str, Any], reason: str, said: str
) -> None:
    job = ended(node, script, **spec)
    assert (job["state"], job["reason"]) == ("failed", reason), job
    assert said in job["detail"]


def test_a_missing_program_is_named(node: NodeProcess) -> None:
    job = ended(node, command=["nosuchprogram"])
    assert (job["reason"], job["exit_code"]) == ("exit", 127)
    assert "nosuchprogram" in job["detail"] + "".join(lines(node, job, "stderr"))


@pytest.mark.thorough
def test_an_image_for_another_processor_is_named(engine: Engine, node: NodeProcess) -> None:
    directory = engine.directory / "elsewhere"
    directory.mkdir()
    program = bytearray(Path("/bin/busybox").read_bytes())
    program[18:20] = (0xF3 if os.uname().machine != "riscv64" else 0x3E).to_bytes(2, "little")
    (directory / "true").write_bytes(program)
    (directory / "true").chmod(0o755)
    (directory / "Dockerfile").write_text("FROM scratch\nCOPY true /true\n")
    other = "linux/riscv64" if os.uname().machine != "riscv64" else "linux/amd64"
    engine.build("elsewhere:test", directory, "--platform", other)
    job = ended(node, image="elsewhere:test", command=["/true"])
    assert job["reason"] == "processor", job
    assert "use an image for that architecture" in job["detail"]


@pytest.mark.thorough
def test_a_container_is_measured(node: NodeProcess) -> None:
    job = ended(node, "x=$(head -c 50000000 /dev/zero | tr '\\0' x); sleep 1.5; exit 1")
    (attempt,) = node.call("GET", f"/jobs/{job['id']}/attempts")["items"]
    assert attempt["cpu_ms"] > 100
    assert 40_000_000 < attempt["max_rss_bytes"] < 400_000_000


def test_cancel_asks_first_then_kills(node: NodeProcess) -> None:
    polite = submit(node, "trap 'echo bye; exit 0' TERM; echo up; while :; do sleep 0.1; done")
    stubborn = submit(node, "trap '' TERM; echo up; sleep 100", kill_grace="1s")
    for job_id in (polite, stubborn):
        until(partial(node.logs, job_id))
        node.call("POST", f"/jobs/{job_id}/cancel")
    assert lines(node, node.ended(polite)) == ["up", "bye"]
    assert [node.ended(job_id)["state"] for job_id in (polite, stubborn)] == ["cancelled"] * 2


# -- images


def test_an_image_that_is_not_there(engine: Engine, node: NodeProcess) -> None:
    for image, pull, reason, why in (
        ("nosuch:1", "never", "image", "is not on this node"),
        (
            "127.0.0.1:1/nosuch:1",
            "missing",
            "registry",
            "check that the node can reach the registry",
        ),
        (
            "127.0.0.1:5000/busybox:1",
            "missing",
            "login",
            "set `registry_auth` to a login that can read it",
        ),
    ):
        job = ended(node, image=image, pull=pull)
        assert job["reason"] == reason
        assert image in job["detail"]
        assert why in job["detail"]


@pytest.fixture(scope="module")
def pushed(engine: Engine, node: NodeProcess) -> str:
    """An image that only the registry has."""
    image = "127.0.0.1:5000/pushed:1"
    engine.build(image, _dockerfile(engine), "--label", "only=pushed")
    engine.move_to_registry(image)
    node.call(
        "PUT", "/secrets/registry", b"jobd:secret", {"Content-Type": "application/octet-stream"}
    )
    return image


def test_an_image_is_pulled_with_a_login(engine: Engine, node: NodeProcess, pushed: str) -> None:
    spec: dict[str, Any] = {
        "image": pushed,
        "registry_auth": "secret/registry",
        "command": ["pulled"],
    }
    job = ended(node, **spec)
    assert lines(node, job) == ["image pulled"]
    digest = engine.digest(pushed)
    assert digest.partition("@")[2] in json.dumps(node.logs(job["id"]))
    *_, completed = node.call("GET", f"/jobs/{job['id']}/events")["items"]
    assert completed["data"]["image"] == digest.partition("@")[2]
    until(lambda: not engine.containers())
    engine.remove_image(pushed)
    assert lines(node, ended(node, **spec | {"image": digest})) == ["image pulled"]
    missing = ended(node, **spec | {"image": pushed + "23"})
    assert "check the image's name and tag" in missing["detail"]


@pytest.mark.thorough
def test_tasks_with_a_wrong_password_name_its_secret(node: NodeProcess) -> None:
    node.call(
        "PUT", "/secrets/stale", b"jobd:mistyped", {"Content-Type": "application/octet-stream"}
    )
    job = ended(node, image="127.0.0.1:5000/private:1", registry_auth="secret/stale", tasks=2)
    assert "check that the secret stale holds" in job["sentence"]
    assert "registry_auth" not in job["sentence"]


@pytest.mark.limits("IMAGE_KEEP_S")
def test_only_images_that_jobd_has_pulled_are_removed_when_no_job_uses_them(
    engine: Engine, node: NodeProcess, pushed: str, tmp_path: Path
) -> None:
    spec: dict[str, Any] = {"image": pushed, "registry_auth": "secret/registry"}
    engine.tag(IMAGE, "127.0.0.1:5000/mine:1")
    ended(node, **spec, pull="always")
    (file,) = (node.data / "containers" / "images").iterdir()
    images = Images(open_engine(engine.host, "tests", tmp_path), file.parent)
    images.remove_unused()
    assert file.exists()
    os.utime(file, (0, 0))
    ended(node, **spec)  # a use
    images.remove_unused()
    assert file.exists()
    os.utime(file, (0, 0))
    until(lambda: not engine.containers())  # they go after the end of their jobs
    images.remove_unused()
    assert not file.exists()
    left = engine.images()
    assert pushed not in left
    assert {IMAGE, "127.0.0.1:5000/mine:1"} <= set(left)


@pytest.mark.thorough
def test_an_image_that_arrives_damaged_is_refused(
    engine: Engine, node: NodeProcess, pushed: str
) -> None:
    image = "127.0.0.1:5000/damaged:1"
    directory = engine.directory / "damaged"
    directory.mkdir()
    (directory / "Dockerfile").write_text(f"FROM {IMAGE}\nRUN head -c 99999 /dev/urandom > /a\n")
    engine.build(image, directory)
    before = set((engine.directory / "registry").rglob("data"))
    engine.move_to_registry(image)
    new = set((engine.directory / "registry").rglob("data")) - before
    blob = max(new, key=lambda path: path.stat().st_size)
    blob.write_bytes(blob.read_bytes()[:-9] + b"123456789")
    job = ended(node, image=image, registry_auth="secret/registry")
    assert job["reason"] == "damaged"
    assert f"the image {image} can't be pulled" in job["detail"]


@pytest.mark.thorough
def test_a_kill_reaches_a_pull_that_hangs(engine: Engine, node: NodeProcess) -> None:
    listen = (
        "import socket as s; x = s.create_server(('127.0.0.1', 5001)); print(1, flush=1); input()"
    )
    command = engine.inside("python3", "-c", listen)
    registry = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert registry.stdout is not None
    registry.stdout.readline()  # it listens, and never answers
    try:
        job_id = submit(node, image="127.0.0.1:5001/slow:1")
        until(lambda: "pulling" in json.dumps(node.logs(job_id)))
        began = time.monotonic()
        node.call("POST", f"/jobs/{job_id}/cancel")
        job = node.ended(job_id)
        assert job["state"] == "cancelled", job
        assert time.monotonic() - began < 5
    finally:
        registry.communicate()


def test_the_examples_of_the_guide_run(engine: Engine, node: NodeProcess, tmp_path: Path) -> None:
    engine.tag("busybox:test", "alpine:latest")
    (tmp_path / "jobd-data").symlink_to(node.data)
    guide = (ROOT / "docs" / "guides" / "containers.md").read_text()
    found = list(sessions(blocks(guide, "test with an engine")))
    assert found
    for block in found:
        assert not run(block, tmp_path, environment(tmp_path))
