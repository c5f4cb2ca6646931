"""A worker's logs, outputs and artifacts can be read at every voter after the worker has died."""

import json
import sqlite3
from contextlib import closing

import pytest

from tests.cluster.cluster import running
from tests.cluster.files import hidden_worker
from tests.cluster.network import Direct
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

LINES = 200_000
TRAIN = f"""
seq {LINES}
python3 -c 'print(list(range({LINES})))' > "$JOBD_OUTPUT"
mkdir model && seq {LINES} > model/weights
"""
NUMBERS = "".join(f"{n + 1}\n" for n in range(LINES))
ON_PC = {"placement": {"node": "pc"}}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    parent = tmp_path_factory.mktemp("results")
    with running([parent / f"n{number}" for number in (1, 2, 3)], network=Direct()) as three:
        yield three


def logs_of(node, job_id):
    with closing(sqlite3.connect(node.data / "joblogs" / "index.sqlite")) as index:
        return index.execute("SELECT count(*) FROM log WHERE job = ?", (job_id,)).fetchone()[0]


def outputs_of(node, job_id):
    return len(list(node.data.glob(f"artifacts/{job_id}/*")))


def copies(cluster, kind, job_id):
    return sum(kind(node, job_id) for node in cluster.nodes)


def test_results_outlive_their_worker(cluster, tmp_path):
    first = cluster.nodes[0]
    with hidden_worker(cluster, "pc", {"JOBD_CFG_NODE__COPY_ARTIFACTS_UP_TO": "2MiB"}) as pc:
        train = first.submit(shell=TRAIN, artifacts=["model/"], **ON_PC)
        fit = first.submit(shell=f"echo loss=2; seq {LINES}; echo loss=1; sleep 600", **ON_PC)
        until(lambda: first.job(fit)["metrics"].get("loss", {}).get("last") == 1)
        first.call("POST", f"/jobs/{fit}/cancel")
        silent = first.submit(shell="true", **ON_PC)
        large = first.submit(shell="head -c 3000000 /dev/urandom > big", artifacts=["big"], **ON_PC)
        assert {first.ended(job)["state"] for job in (train, silent, large)} == {"succeeded"}
        until(lambda: all(copies(cluster, logs_of, job) for job in (train, silent, fit)))
        until(lambda: copies(cluster, outputs_of, train))
        until(lambda: sum(node.metrics()["jobd_files_sets_held"] for node in cluster.nodes))
        pc.lose_power()

        for node in cluster.nodes:
            assert Jobctl(node.data)("job", "logs", train, code=0).text == NUMBERS
            output = Jobctl(node.data)("job", "output", train, code=0).text
            assert json.loads(output) == list(range(LINES))
            Jobctl(node.data)("job", "download", train, "--to", tmp_path / node.name, code=0)
            assert (tmp_path / node.name / "model" / "weights").read_text() == NUMBERS
            assert node.logs(silent) == []
            (loss,) = node.call("GET", f"/jobs/{fit}/metrics")["series"]
            assert [point["value"] for point in loss["points"]] == [2, 1]

        refused = Jobctl(first.data)("job", "download", large, "--to", tmp_path / "large")
        assert refused.code != 0
        assert "the only copy" in refused.err and "node pc" in refused.err
        assert "node.copy_artifacts_up_to" in refused.err

    assert (copies(cluster, logs_of, train), copies(cluster, outputs_of, train)) == (1, 1)
    Jobctl(first.data)("job", "delete", train, code=0)
    until(lambda: not copies(cluster, logs_of, train) and not copies(cluster, outputs_of, train))


def test_a_copy_that_was_cut_short_is_finished_after_the_worker_restarts(cluster):
    first, lines = cluster.nodes[0], 60_000

    def parts():
        return [path for node in cluster.nodes for path in node.data.glob("copies/incoming/*/*")]

    with hidden_worker(cluster, "laptop") as laptop:
        job = first.submit(shell=f"seq -f %01000g {lines}", placement={"node": "laptop"})
        until(lambda: len(parts()) > 1)
        laptop.kill()
        assert not copies(cluster, logs_of, job)
        laptop.launch()
        until(lambda: copies(cluster, logs_of, job), 90)
    assert not parts()
    last = first.call("GET", f"/jobs/{job}/logs?tail=1")
    assert (int(last["items"][0]["text"]), last["end"], last["gaps"]) == (lines, True, [])
