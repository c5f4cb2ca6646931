"""Jobs of a real node use the datasets that jobctl and the client library push."""

import json

import pytest

from actors.core.files.listing import digest_of
from jobd.client import Client
from tests.integration.job_files.conftest import succeeded, upload
from tests.integration.job_files.unpacking import stalled_unpacking, waits_of
from tests.integration.node_process import Refused, until
from tests.support.jobctl import Laptop

WORDS = [{"dataset": "words"}]


@pytest.fixture
def client(node, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    address = json.loads((node.data / "run" / "node.json").read_text())["cluster"]
    with Client(address, token=node.token) as connected:
        yield connected


@pytest.fixture
def push(client, tmp_path):
    def push(text):
        (tmp_path / "words").mkdir(exist_ok=True)
        (tmp_path / "words/a").write_text(text)
        return client.datasets.push("words", tmp_path / "words")

    return push


def pause(place):
    return f"touch {place}/started; until [ -e {place}/go ]; do sleep 0.02; done"


def test_a_job_and_its_retry_keep_a_dataset_that_is_replaced_and_deleted(
    node, client, push, tmp_path
):
    push("first")
    job_id = node.submit(shell=f"{pause(tmp_path)}; grep first words/a", files=WORDS)
    until((tmp_path / "started").exists)
    second = push("second")
    succeeded(node, node.submit(shell="grep second words/a", files=WORDS))
    seen = []
    client.datasets.download("words", tmp_path / "copy", progress=lambda *step: seen.append(step))
    assert seen[-1][1] == seen[-1][2] > 0
    assert (tmp_path / "copy/a").read_text() == "second"
    client.datasets.delete("words")
    until(lambda: not (node.data / "trees" / second.set).exists())
    with pytest.raises(Refused, match="there is no dataset words"):
        node.submit(shell="true", files=WORDS)
    (tmp_path / "go").touch()
    succeeded(node, job_id)
    succeeded(node, node.call("POST", f"/jobs/{job_id}/retry")["id"])


def test_a_write_fails_the_jobs_that_may_have_seen_it_and_no_others(node, push, tmp_path):
    push("original")
    reader = node.submit(shell=pause(tmp_path), files=WORDS)
    until((tmp_path / "started").exists)
    writer = node.ended(node.submit(shell="chmod u+w words/a; echo x > words/a", files=WORDS))
    assert (writer["state"], writer["reason"]) == ("failed", "files")
    copy = [{"dataset": "words", "copy": True}]
    succeeded(node, node.submit(shell="grep original words/a && echo x > words/a", files=copy))
    succeeded(node, node.submit(shell="grep original words/a", files=WORDS))
    (tmp_path / "go").touch()
    assert "changed the files of the dataset words" in node.ended(reader)["detail"]


def test_all_steps_and_reruns_of_a_run_see_the_same_contents(node, client, push, tmp_path):
    push("first")
    steps = {
        "wait": {"type": "command", "shell": pause(tmp_path)},
        "read": {
            "type": "command",
            "needs": ["wait"],
            "shell": "grep first words/a",
            "files": WORDS,
        },
    }
    node.call("PUT", "/pipelines/same", {"name": "same", "jobs": steps})
    run_id = node.call("POST", "/pipelines/same/trigger", {})["run_id"]
    push("second")
    (tmp_path / "go").touch()
    assert client.runs.wait(run_id).state == "succeeded"
    again = node.call("POST", f"/runs/{run_id}/rerun", {"from": "start"})["run_id"]
    assert client.runs.wait(again).state == "succeeded"


@pytest.mark.thorough
def test_a_job_explains_that_it_waits_for_unpacking(node, push, tmp_path):
    push(text := "word" * 50_000)
    succeeded(node, node.submit(shell="true", files=WORDS))
    (chunk,) = node.data.glob(f"files/chunks/*/{digest_of(text.encode())}")
    with stalled_unpacking(node, chunk):
        job_id = node.submit(shell=pause(tmp_path), files=WORDS)
        until(lambda: "is unpacking the dataset words (50%)" in str(waits_of(node, job_id)))
    until((tmp_path / "started").exists)
    assert waits_of(node, job_id) == []
    (tmp_path / "go").touch()
    succeeded(node, job_id)


@pytest.mark.thorough
def test_a_mistyped_command_leaves_no_scan_for_the_next_start(node, push):
    users = node.data / "trees" / push("untouched").set / "users"
    assert node.ended(node.submit(cmd="no-such-program", files=WORDS))["reason"] == "spawn"
    until(lambda: not list(users.glob("*.unchecked")))
    assert list(users.iterdir())


def test_a_schedule_gets_the_latest_contents(node, client, push):
    push("first")
    spec = {"name": "yearly", "type": "command", "shell": "grep second words/a", "files": WORDS}
    node.call("PUT", "/schedules/yearly", spec | {"trigger": {"cron": "0 0 1 7 *"}})
    push("second")
    succeeded(node, node.call("POST", "/schedules/yearly/fire")["id"])
    client.datasets.delete("words")
    failed = node.ended(node.call("POST", "/schedules/yearly/fire")["id"])
    assert "there is no dataset words" in failed["detail"]


def test_artifacts_become_a_dataset_for_a_python_job(node, client, tmp_path):
    made = succeeded(node, node.submit(shell="echo tuned > weights", artifacts=["weights"]))
    assert client.datasets.create("model", made) in list(client.datasets.list())
    (tmp_path / "use.py").write_text("print(open('in/m/weights').read())")
    ran = Laptop(node, tmp_path)("run", "--dataset", "model:in/m", "-t", "python", "use.py")
    assert (ran.code, ran.out.strip()) == (0, b"tuned"), ran.err


@pytest.mark.thorough
def test_a_dataset_has_every_task_of_a_fan_out(node, client, tmp_path):
    made = succeeded(node, node.submit(shell="echo $JOBD_TASK_INDEX >n", artifacts=["n"], tasks=2))
    assert "2 files" in Laptop(node, tmp_path)("dataset", "create", "all", "--job", made).err
    succeeded(node, node.submit(shell="grep 1 all/1/n", files=[{"dataset": "all"}]))
    assert client.datasets.create("all", made, task=1).files == 1


@pytest.mark.thorough
@pytest.mark.parametrize("fan_out", [{"parallelism": 1, "fail_fast": True}, {"fail_fast": False}])
def test_a_dataset_says_how_many_tasks_it_lacks(node, tmp_path, fan_out):
    """The second task doesn't start, or writes nothing."""
    shell = '[ "$JOBD_TASK_INDEX" = 0 ] && echo 1 >n; false'
    made = node.submit(shell=shell, artifacts=["n"], tasks=2, **fan_out)
    node.ended(made)
    said = Laptop(node, tmp_path)("dataset", "create", "half", "--job", made, code=66).err
    assert "lacks 1 of the tasks" in said and "[incomplete_dataset]" in said


def test_a_cached_job_runs_again_only_for_other_contents(node, push, tmp_path):
    for text in "aab":
        push(text)
        succeeded(
            node, node.submit(shell=f"cat words/a >> {tmp_path}/seen", files=WORDS, cache="1h")
        )
    assert (tmp_path / "seen").read_text() == "ab"


def test_a_dataset_does_not_hide_sent_files(node, push):
    push("first")
    job = node.ended(node.submit(shell="true", files=[upload(node, {"words/b": b""}), *WORDS]))
    assert "other files already contain words" in job["detail"]


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"files": [{"dataset": "words", "target": "."}]}, "a folder of its own"),
        ({"files": [*WORDS, {"dataset": "b", "target": "words/b"}]}, "which this dataset fills"),
        ({"files": [{"dataset": "Words"}]}, "the name of a dataset"),
    ],
)
def test_an_impossible_use_is_rejected(node, spec, message):
    with pytest.raises(Refused) as refusal:
        node.submit(shell="true", **spec)
    assert message in str(refusal.value.body)
