"""Jobs that a real node runs in the cluster, as the guide describes them."""

import os

import pytest

from tests.environments.pools import shared_files
from tests.environments.pools.kubernetes_engine import IMAGE
from tests.environments.pools.pool_node import POOL, pool_node
from tests.environments.pools.scenarios import numbers
from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(400)


@pytest.fixture(scope="module")
def node(cluster, tmp_path_factory):
    with pool_node(tmp_path_factory.mktemp("node") / "data", cluster) as running:
        yield running
        assert cluster.leftovers() == []


def test_the_first_job_of_the_guide(node):
    jobctl = Jobctl(node.data)
    assert "v1.34.3" in jobctl("pool", "get", POOL).text
    assert POOL in jobctl("pool", "list").text
    create = ["job", "create", "hello", "--pool", POOL, "-t", "container", "--follow", IMAGE]
    assert jobctl(*create, "--", "echo", "hello").text == "hello\n"


def test_why_a_job_waits(node):
    job = node.run("true", resources={"cpu": 500})
    until(lambda: "Insufficient" in node.why(job))
    assert "1 Insufficient cpu" in Jobctl(node.data)("job", "why", job).text
    node.call("POST", f"/jobs/{job}/cancel", {})


def test_files_arrive_at_their_targets_for_any_user(node):
    long = "ü" * 100 + "/" + "n" * 200
    files = [
        upload(node, {long: b"1", "-dash": b"2"}),
        upload(node, {"a.conf": b"3"}) | {"target": "/bin"},
        upload(node, {"b": b"4", "lib/c": b"5"}) | {"target": "/srv/app"},
    ]
    script = f"cat {long} ./-dash /bin/a.conf /srv/app/b /srv/app/lib/c; touch new /srv/app/new"
    job = node.submit(
        **node.engine.spec(script), placement={"pool": POOL}, files=files, user="1000:1000"
    )
    assert node.written(succeeded(node, job)) == b"12345"


def test_many_artifacts_and_odd_ones_return_from_a_failed_job(node):
    many = "for n in $(seq 3000); do echo $n >out/file-with-a-long-name-$n.txt; done"
    odd = "echo x >hidden; ln hidden 'a *.txt'; echo y >-b.txt; chmod 600 ./-b.txt; ln -s /etc link"
    job = node.run(f"mkdir out; {many}; {odd}; exit 1", artifacts=["**/*.txt", "link/hosts"])
    assert node.ended(job)["exit_code"] == 1
    expected = {f"out/file-with-a-long-name-{n}.txt": b"%d\n" % n for n in range(1, 3001)}
    assert artifacts(node, job) == expected | {"a *.txt": b"x\n", "-b.txt": b"y\n"}


class TestSharedFiles(shared_files.SharedFiles):
    pass


def test_a_large_file_travels_both_ways(node):
    data = os.urandom(100 * 2**20)
    job = node.run("mv data copy", files=[upload(node, {"data": data})], artifacts=["copy"])
    assert artifacts(node, succeeded(node, job)) == {"copy": data}


def test_a_minute_of_100_000_lines_a_second_is_complete_and_masked(node, cluster):
    node.put_secret("word", "swordfish")
    second = "sleep 1 & seq $((i * 100000 + 1)) $((i * 100000 + 100000)); wait"
    line = f"for i in $(seq 0 59); do {second}; done; echo $WORD"
    spec = cluster.spec(["sh", "-c", line]) | {"environment": {"WORD": {"secret": "word"}}}
    job = node.submit(**spec, placement={"pool": POOL})
    until(lambda: list(cluster.directory.glob(f"pod-logs/*{job}*/*/0.log.*.gz")), 120)
    node.kill_supervisor()
    assert node.ended(job)["exit_code"] == 0
    log, notes = Jobctl(node.data).start("job", "logs", job).communicate()
    is_complete = log == numbers(1, 6_000_000) + b"***\n"  # too long for pytest's diff
    assert is_complete and not notes


def test_a_progress_bar_counts_as_output(node):
    succeeded(node, node.run("for i in $(seq 20); do printf .; sleep 1; done", idle_timeout="12s"))


def test_a_silent_job_reaches_its_idle_timeout(node):
    job = node.run("echo once; sleep 600", idle_timeout="3s")
    assert node.ended(job)["reason"] == "idle_timeout"
