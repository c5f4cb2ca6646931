"""A real job's progress and metrics reach `jobctl` and Python."""

import pytest

import jobd
from jobd.client import Client
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.shares_node

TRAIN = r"""
test -e tried || { touch tried; echo loss=0.25; exit 1; }
printf '\rtraining:  40%%|####  | 4/10 [40:00<1:05:00, 600s/it, loss=0.5]' >&2
until test -e go; do sleep 0.05; done
printf loss=nan
"""
EPOCH = 'cd "$JOBD_CHECKPOINT"; echo >> epochs; echo loss=$(wc -l < epochs); exit 1'


def test_progress_is_live_and_curves_continue_across_attempts(node, tmp_path):

    job_id = node.submit(shell=TRAIN, cwd=str(tmp_path), retry={"max_attempts": 2})
    until(lambda: node.job(job_id)["progress"])
    assert "training 40%, 1h05m left" in Jobctl(node.data)("ps", code=0).text
    assert node.call("GET", "/queue")["items"][0]["progress"]["done"] == 4
    with Client(node.url, token=node.token) as client:
        assert jobd.Call(job_id, client).progress().remaining_s == 3900
        (tmp_path / "go").touch()
        loss = client.wait(job_id).metrics["loss"]
    assert (loss.last, loss.best, loss.max) == ("NaN", 0.25, 0.5)
    rows = Jobctl(node.data)("job", "metrics", job_id, "-o", "csv", code=0).text.splitlines()[1:]
    assert [row.split(",", 2)[2] for row in rows] == [
        f"{each},{job_id}" for each in ("1,,0.25", "2,,0.5", "2,,NaN")
    ]


def test_the_bar_of_one_epoch_gives_python_only_its_label(node):
    bar = r"\rEpoch 3:  40%%|####  | 4/10 [00:04<00:06, 1.00it/s]"
    job_id = node.submit(shell=f"printf '{bar}'; sleep 600")
    with Client(node.url, token=node.token) as client:
        found = until(jobd.Call(job_id, client).progress)
        client.cancel(job_id)
    assert (found.label, found.done, found.total, found.remaining_s) == ("Epoch 3", 0, None, None)


def test_curves_continue_when_a_job_is_resumed_but_not_when_it_starts_over(node):
    def curve(job_id):
        node.ended(job_id)
        (loss,) = node.call("GET", f"/jobs/{job_id}/metrics")["series"]
        return [(point["job"], point["value"]) for point in loss["points"]]

    jobs = [node.submit(shell=EPOCH, checkpoint={})]
    with Client(node.url, token=node.token) as client:
        for resume in (True, True, False):
            node.ended(jobs[-1])
            jobs.append(client.retry(jobs[-1], resume=resume).id)
    assert curve(jobs[2]) == [(jobs[0], 1), (jobs[1], 2), (jobs[2], 3)]
    rows = node.call("GET", f"/jobs/compare?job={jobs[2]}")["items"]
    assert rows[0]["results"] == {"loss": 3, "loss.best": 1}
    assert curve(jobs[3]) == [(jobs[3], 1)]
    node.call("DELETE", f"/jobs/{jobs[0]}")
    until(lambda: curve(jobs[2]) == [(jobs[1], 2), (jobs[2], 3)])


def test_the_curve_of_a_resumed_step_continues(node):
    steps = {"train": {"type": "command", "shell": EPOCH, "checkpoint": {}}}
    node.call("PUT", "/pipelines/epochs", {"name": "epochs", "jobs": steps})
    run_id = node.call("POST", "/pipelines/epochs/trigger", {})["run_id"]
    with Client(node.url, token=node.token) as client:
        for _ in range(2):
            assert node.call("GET", f"/runs/{run_id}?wait=60s")["state"] == "failed"
            run_id = client.runs.rerun(run_id, resume=True).run_id
    (job,) = until(lambda: node.call("GET", f"/jobs?run={run_id}&state=failed")["items"])
    (loss,) = node.call("GET", f"/jobs/{job['id']}/metrics")["series"]
    assert [point["value"] for point in loss["points"]] == [1, 2, 3]
    assert [point["number"] for point in loss["points"]] == [0, 0, 0]
    for curve, points in (("loss", loss["points"]), ("accuracy", [])):
        found = node.call("GET", f"/jobs/{job['id']}/metrics?curve={curve}")
        assert found["series"] == [loss | {"points": points}]


def test_a_script_reports(node):
    job_id = node.submit(type="javascript", code="jobd.report({ accuracy: 1, loss: NaN })")
    metrics = node.ended(job_id)["metrics"]
    assert (metrics["accuracy"]["best"], metrics["loss"]["last"]) == (1, "NaN")


def test_finished_and_running_tasks_are_ranked_by_their_logs_and_outputs(node):
    script = """
        echo loss=0.$((3 - JOBD_TASK_INDEX)); echo loss=0.$((5 + JOBD_TASK_INDEX))
        test $JOBD_TASK_INDEX = 0 || sleep 600
        echo '{"f1": 1}' > "$JOBD_OUTPUT"
    """
    job_id = node.submit(shell=script, tasks=2)
    expected = [{"loss": 0.5, "loss.best": 0.3, "f1": 1}, {"loss": 0.6, "loss.best": 0.2}]
    with Client(node.url, token=node.token) as client:
        until(lambda: [row.results for row in client.compare_jobs(job_id).items] == expected)
        until(lambda: client.compare_jobs(job_id, sort="loss.best").items[0].task == 1)
        listed = until(lambda: node.call("GET", "/jobs?state=running")["items"][0]["progress"])
        assert (listed["done"], listed["total"]) == (1, 2)
        client.cancel(job_id)
        client.wait(job_id)
