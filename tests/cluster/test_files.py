"""On real nodes, an accepted job has its files whichever node fails, and wherever it runs."""

import io
import random
import subprocess

import pytest

from actors.folders.archives import pack_tar
from tests.cluster.cluster import running
from tests.cluster.files import VERIFY, download, hidden_worker, make_files, upload
from tests.cluster.network import Direct
from tests.integration.job_files.unpacking import stalled_unpacking, waits_of
from tests.integration.node_process import Refused, until
from tests.support.jobctl import Laptop

MIB = 1 << 20


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    parent = tmp_path_factory.mktemp("files")
    with running([parent / f"n{number}" for number in (1, 2, 3)], network=Direct()) as three:
        yield three


def succeeded(node, job_id):
    job = node.ended(job_id)
    assert job["state"] == "succeeded", job
    return True


def accepted(node, **spec):
    """Submit a job, also while the cluster gets over the loss of a node."""

    def submit():
        try:
            return node.submit(**spec)
        except Refused as refusal:
            if refusal.status != 503:
                raise

    return until(submit)


def test_an_archive_that_curl_sends_to_one_node_is_unpacked_on_the_others(cluster, tmp_path):
    packed, node = make_files(tmp_path / "f", random.Random(1), 5 * MIB), cluster.nodes[0]
    script = (
        'tar -cz -C "$1" . | curl -sSf -X POST -T - -H "Authorization: Bearer $2" '
        '-H "Content-Type: application/gzip" "$3/api/v1/filesets"'
    )
    answer = subprocess.check_output(
        ["sh", "-c", script, "-", tmp_path / "f", node.token, node.url]
    )
    assert packed.summary.digest.encode() in answer
    files = [{"set": packed.summary.digest}]
    for name in ("n2", "n3"):
        assert succeeded(node, node.submit(shell=VERIFY, files=files, placement={"node": name}))


def test_an_accepted_job_has_its_files_whichever_node_fails(cluster, tmp_path):
    for number, victim in enumerate(cluster.nodes):
        digest = upload(victim, make_files(tmp_path / victim.name, random.Random(number), 3 * MIB))
        others = [node for node in cluster.nodes if node is not victim]
        victim.lose_power()
        for node in others:
            spec = {"shell": VERIFY, "files": [{"set": digest}], "placement": {"node": node.name}}
            assert succeeded(node, accepted(node, **spec))
        cluster.recover()


def test_files_travel_from_and_to_workers_that_nobody_can_dial(cluster, tmp_path):
    packed = make_files(tmp_path / "f", random.Random(7), 5 * MIB)
    uncopied = {"JOBD_CFG_NODE__COPY_ARTIFACTS_UP_TO": "1MiB"}
    with hidden_worker(cluster, "pc", uncopied) as pc, hidden_worker(cluster, "laptop") as laptop:
        first = laptop.submit(
            shell=f"{VERIFY} && head -c 3000000 /dev/urandom > new && sha256sum new >> sums",
            files=[{"set": upload(laptop, packed)}],
            artifacts=["."],
            placement={"node": "pc"},
        )
        assert succeeded(laptop, first)
        fetched = [node.metrics()["jobd_files_fetched_bytes_total"] for node in cluster.nodes]
        second = pc.submit(shell=VERIFY, files=[{"job": first}], placement={"node": "laptop"})
        assert succeeded(pc, second)
        assert laptop.metrics()["jobd_files_fetched_bytes_total"] > 3_000_000
        after = [node.metrics()["jobd_files_fetched_bytes_total"] for node in cluster.nodes]
        assert after == fetched, "the voters only relayed the artifacts"
        archive = pack_tar(io.BytesIO(download(cluster.nodes[0], first)), store=lambda *_: None)
        assert archive.summary.files == packed.summary.files + 1


def test_a_dataset_reaches_a_hidden_worker_that_crashes_and_its_jobs_follow_it(cluster, tmp_path):
    make_files(tmp_path / "f", random.Random(8), 80 * MIB)
    voter = cluster.nodes[0]
    laptop, chunks = Laptop(voter, tmp_path), set(voter.data.glob("files/chunks/*/*"))
    with hidden_worker(cluster, "trainer") as pc:
        with laptop.start("dataset", "push", "photos", "f", "--node", "trainer") as pushing:
            until(lambda: len(list(pc.data.glob("files/chunks/*/*"))) > 8)
            pc.kill()
            assert pushing.poll() is None
            pc.launch()
        assert pushing.returncode == 0
        spec = {"shell": f"cd photos && {VERIFY}", "files": [{"dataset": "photos"}]}
        assert succeeded(voter, voter.submit(**spec, tasks=3))
        chunk = next(c for c in pc.data.glob("files/chunks/*/*") if c.suffix != ".part")
        with stalled_unpacking(pc, chunk):
            waiting = voter.submit(shell="true", files=spec["files"])
            until(lambda: "node trainer is unpacking" in str(waits_of(voter, waiting)))
        assert succeeded(voter, waiting)
        pinned = voter.submit(**spec, placement={"node": "n1"})
        assert b"doesn't have the dataset photos" in laptop("job", "why", pinned).out
        laptop("dataset", "download", "photos", code=0)
        subprocess.run(["diff", "-r", "f", "photos"], cwd=tmp_path, check=True)
    assert set(voter.data.glob("files/chunks/*/*")) <= chunks
    assert "node trainer can't be reached" in laptop("dataset", "push", "photos", "f").err
