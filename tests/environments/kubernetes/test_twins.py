"""Each case runs as a plain Pod and as a job. The job must do at least as well as the Pod."""

import itertools
import json

import pytest

from tests.environments.kubernetes.registry import serving
from tests.environments.pools.kubernetes_engine import IMAGE
from tests.environments.pools.pool_node import POOL, pool_node
from tests.integration.job_files.conftest import artifacts, fetch, kept_files, succeeded, upload
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(600)

SHOW = "echo $VERSION"
_numbers = itertools.count()


class PlainPod:
    """A Pod as a user of Kubernetes would write it."""

    def __init__(self, cluster, line, image=IMAGE, container=None, **spec):
        self.cluster, self.name = cluster, f"plain-{next(_numbers)}"
        only = {"name": "main", "image": image, "command": ["sh", "-c", line]} | (container or {})
        spec |= {"restartPolicy": "Never", "containers": [only]}
        spec["automountServiceAccountToken"] = False  # this cluster doesn't publish its authority
        made = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": self.name}, "spec": spec}
        cluster.kubectl("create", "-f", "-", given=made)

    def status(self):
        return json.loads(self.cluster.kubectl("get", "pod", self.name, "-o", "json"))["status"]

    def await_status(self, text):
        until(lambda: text in str(self.status()), 180)

    def log(self):
        return self.cluster.kubectl("logs", self.name).encode()

    def output(self):
        self.await_status("Succeeded")
        return self.log()


@pytest.fixture(scope="module")
def node(cluster, tmp_path_factory):
    with pool_node(tmp_path_factory.mktemp("node") / "data", cluster) as running:
        yield running


@pytest.fixture(scope="module")
def registry(cluster):
    with serving(cluster) as running:
        yield running


@pytest.fixture(autouse=True)
def _no_pod_remains(cluster):
    yield
    cluster.lose_worker()
    assert cluster.leftovers() == []


def submit(node, image, line=SHOW, **keys):
    keys |= {"type": "container", "image": image, "command": line}
    return node.submit(**keys, placement={"pool": POOL})


def result(node, job):
    """Return a successful job's output, the number of its attempts and the codes of its notices."""
    shown = node.job(succeeded(node, job))
    return node.written(job), shown["attempt"], [each["code"] for each in shown["notices"]]


def test_a_pushed_tag(node, cluster, registry):
    image = registry.name("train")
    for version in (b"first", b"second"):
        registry.push("train", version.decode())
        assert result(node, submit(node, image)) == (version + b"\n", 1, [])
        assert PlainPod(cluster, SHOW, image).output() == version + b"\n"
    registry.push("train", "third")
    assert result(node, submit(node, image, pull="missing")) == (b"second\n", 1, [])


def test_an_imported_image(node, cluster, registry):
    image = registry.name("imported")
    cluster.derive_image(f"{image}:latest", {"Env": ["PATH=/bin", "VERSION=imported"]})
    node.put_secret("word", "swordfish")
    secret = {"environment": {"WORD": {"secret": "word"}}}
    plain = PlainPod(cluster, SHOW, image)
    jobs = [submit(node, image, f"{SHOW} $WORD", **secret, **user) for user in ({}, {"user": "0"})]
    advised, strict = (submit(node, image, pull=pull) for pull in ("missing", "always"))
    absent = submit(node, registry.name("absent"))
    plain.await_status("ImagePullBackOff")
    for job in jobs:
        assert result(node, job) == (b"imported ***\n", 1, ["unpulled_image"])
        assert "`pull: missing`" in str(node.job(job)["notices"])
    assert result(node, advised) == (b"imported\n", 1, [])
    for job in map(node.ended, (strict, absent)):
        assert (job["reason"], job["attempt"], job["notices"]) == ("image", 1, [])
        assert "not found" in job["detail"]


def test_a_registry_that_fails_for_a_while(node, cluster, registry):
    image = registry.name("flaky")
    cluster.derive_image(f"{image}:latest", {"Env": ["PATH=/bin", "VERSION=old"]})
    registry.push("flaky", "new")
    registry.failing.add("flaky")
    plain, job = PlainPod(cluster, SHOW, image), submit(node, image)
    plain.await_status("503")
    until(lambda: "503" in node.why(job) or node.job(job)["state"] in ("failed", "succeeded"), 120)
    registry.failing.clear()
    assert plain.output() == b"new\n"
    assert result(node, job) == (b"new\n", 1, [])


def test_a_registry_that_stays_down(node, cluster, registry):
    image = registry.name("down")
    cluster.derive_image(f"{image}:latest", {"Env": ["PATH=/bin", "VERSION=old"]})
    registry.failing.add("down")
    plain = PlainPod(cluster, SHOW, image)
    job, strict = submit(node, image), submit(node, image, pull="always")
    assert result(node, job) == (b"old\n", 1, ["unpulled_image"])
    assert node.ended(strict)["reason"] == "registry"
    assert plain.status()["phase"] == "Pending"


def test_a_quota(node, cluster):
    cluster.kubectl("create", "quota", "one", "--hard=pods=1,requests.nvidia.com/gpu=0")
    try:
        until(lambda: cluster.items("quota")[0]["status"].get("used", {}).get("pods") == "0", 90)
        first = PlainPod(cluster, "sleep 600", terminationGracePeriodSeconds=1)
        with pytest.raises(AssertionError, match="exceeded quota"):
            PlainPod(cluster, "true")
        jobs, never_fits = {}, node.run("true", priority=100, resources={"gpu": 1})
        for priority, memory in ((10, "50MB"), (50, "60MB"), (30, "50MB"), (99, "50MB")):
            jobs[priority] = node.run("true", priority=priority, resources={"memory": memory})
            until(lambda: "quota" in node.why(jobs[priority]))  # noqa: B023
        cluster.kubectl("delete", "pod", first.name)
        expected = [succeeded(node, jobs[priority]) for priority in (99, 50, 30, 10)]
        assert [job for job, _ in node.starts() if job in expected] == expected
        assert "quota" in node.why(never_fits)
        node.call("POST", f"/jobs/{never_fits}/cancel", {})
        assert node.ended(never_fits)["state"] == "cancelled"
    finally:
        cluster.kubectl("delete", "quota", "one")


SAVES = (
    "mkdir -p ckpt .cache .venv/lib; echo weights >ckpt/last.pt; echo 2 >edited; "
    "touch .cache/CACHEDIR.TAG .cache/blob .venv/lib/package.py; echo ready"
)
WRITTEN = {"ckpt/last.pt": b"weights\n", "edited": b"2\n"}


def training(node, line, **keys):
    """Submit a job with sent files and a secret file."""
    node.put_secret("key", "swordfish")
    files = [upload(node, {"train.sh": b"", "edited": b"1\n"}), {"secret": "key", "target": "key"}]
    return submit(node, IMAGE, line, files=files, **keys)


def test_a_timeout_and_the_other_ends_of_costly_work(node, cluster):
    plain = PlainPod(cluster, f"{SAVES}; sleep 600", activeDeadlineSeconds=62)
    jobs = {
        "timeout": training(node, f"{SAVES}; sleep 600", timeout="62s", artifacts=["model/"]),
        "exit": training(node, f"{SAVES}; sleep 61; exit 1"),
        "": training(node, f"{SAVES}; sleep 61"),
        "cancelled": training(node, f"{SAVES}; sleep 61; echo costly; sleep 600"),
    }
    named = training(node, f"{SAVES}; sleep 61", artifacts=["edited"])
    cheap = training(node, f"{SAVES}; sleep 600", timeout="2s")
    node.await_line(jobs["cancelled"], b"costly")
    node.call("POST", f"/jobs/{jobs['cancelled']}/cancel", {})
    plain.await_status("DeadlineExceeded")
    for reason, job in jobs.items():
        assert reason in (node.ended(job)["reason"] or "")
        assert kept_files(node, job) == WRITTEN
        assert "files_left_in_pool" not in str(node.job(job)["notices"])
    assert artifacts(node, succeeded(node, named)) == {"edited": b"2\n"}
    assert node.ended(cheap)["reason"] == "timeout"
    assert kept_files(node, named) | {"edited": b"2\n"} == WRITTEN
    assert b"ckpt" not in fetch(node, f"/jobs/{cheap}/folder/archive")[2]


def test_an_eviction(node, cluster):
    line = "trap 'echo saved | tee last.pt; exit' TERM; echo ready; while :; do sleep 1; done"
    plain = PlainPod(cluster, line)
    resumable = training(node, f"cat last.pt && exit; {line}", checkpoint={"folder": True})
    costly = training(node, line, checkpoint={}, node_lost="fail")
    plain.await_status("Running")
    for job in (resumable, costly):
        node.await_line(job, b"ready")
    cluster.evict()
    until(lambda: f"pod/{plain.name}" not in cluster.objects())
    assert result(node, resumable)[:2] == (b"saved\n", 2)
    assert node.ended(costly)["reason"] == "node_lost"
    assert kept_files(node, costly) == {"last.pt": b"saved\n"}
