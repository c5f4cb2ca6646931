"""`jobctl queue` and the commands that steer jobs."""

import re
from pathlib import Path

import pytest

from actors.core.cluster.session import end_session
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.node import NodeRecord
from jobd.api.jobs import job_details
from jobd.api.jobs.job_details import _mark_irrelevant
from jobd.cli.base.progress import node_lines, why_lines
from jobd.cli.jobs import queue
from tests.unit.http.members import set_level


def _rows(jobctl):
    rows = [line.split() for line in jobctl("queue").text.splitlines()[1:]]
    return [(place, name, priority) for place, _, name, priority, *_ in rows]


@pytest.fixture
def pc(served):
    served.do(served.node.commit, Txn((), ((keys.node("w1"), encode(NodeRecord("pc"))),)))
    set_level(served, SCHEMA)
    return "pc"


@pytest.mark.slow
def test_the_queue_shows_each_change(served, jobctl):
    for name in ("train", "bulk", "sweep", "eval"):
        jobctl("job", "create", name, "-t", "command", "true")
    for words in ("next eval", "hold train", "update sweep --priority 70 --timeout 20h"):
        jobctl("job", *words.split(), code=0)
    first = [("1", "eval", "50"), ("2", "sweep", "70")]
    assert _rows(jobctl) == [*first, ("3", "bulk", "50"), ("held", "train", "50")]
    assert "the first 1 of 4 jobs" in jobctl("queue", "--limit", "1").err
    assert b" 20h\n" in jobctl("get", "sweep").out
    assert b"on hold" in jobctl("ps").out
    assert b"jobctl job release" in jobctl("job", "why", "train").out
    assert "release it first" in jobctl("job", "next", "train").err
    jobctl("job", "release", "train")
    assert _rows(jobctl) == [*first, ("3", "train", "50"), ("4", "bulk", "50")]


@pytest.mark.parametrize("timeout", ["", "20", "0s", "-1h", "99999d"])
def test_a_bad_timeout_changes_nothing(served, jobctl, timeout):
    jobctl("job", "create", "train", "-t", "command", "true")
    ran = jobctl("job", "update", "train", "--priority=1", f"--timeout={timeout}")
    assert "not a valid timeout" in ran.err
    assert _rows(jobctl) == [("1", "train", "50")]


def test_a_job_that_can_never_move_is_not_interrupted(served, jobctl, pc, monkeypatch):
    monkeypatch.setattr(queue, "_while_held", lambda *_: pytest.fail("the job is being stopped"))
    job = jobctl("job", "create", "train", "--resumable", "--cwd", "/srv", "--", "true").text
    served.do(served.node.start, job.strip())
    assert "its own `cwd`" in jobctl("job", "update", "train", "--node", pc).err


def test_a_move_from_a_lost_node_says_how_to_end_its_wait(served, jobctl, pc, monkeypatch):
    job = jobctl("job", "create", "train", "--resumable", "--", "true").text.strip()
    served.do(served.node.start, job)
    node = served.node
    served.do(node.commit, Txn((), ((keys.node(node.name), encode(NodeRecord("n1"))),)))
    served.do(lambda: node.commit(end_session(node.state, node.name, "lost", node.clock.time_ms)))
    monkeypatch.setattr(queue, "_has_attempts", lambda _: False)
    assert "`jobctl cluster remove n1`" in jobctl("job", "update", job, "--node", pc).err


def test_a_move_names_the_volumes_that_stay_behind(jobctl, pc):
    jobctl("run", "-d", "--name", "train", "--image", "trainer", "-v", "runs:/runs", code=0)
    assert "warning" not in jobctl("job", "update", "train", "--priority=1", code=0).err
    moved = jobctl("job", "update", "train", "--node", pc, code=0)
    assert "volumes don't move with a job" in moved.err and "/runs" in moved.err
    assert "[volumes_stay_behind]" in moved.err


def test_lists_tell_a_sweep_apart_and_say_why_it_waits(served, jobctl):
    jobctl("job", "create", "train", "--sweep", "lr=1,2", "--node", "pc", "--", "./train", "{lr}")
    ambiguous = jobctl("job", "next", "train").err
    for text in (jobctl("queue").text, jobctl("ps").text, ambiguous):
        (row,) = [line for line in text.splitlines() if "train lr=2" in line]
        assert "queued for node pc" in row
    assert b"; no node meets the job's requirements" in jobctl("queue").out
    assert jobctl("job", "why", "train").out.startswith(b"queued for node pc (train lr=2, job/")


def test_the_guides_filter_finds_the_jobs_behind_a_key(served, jobctl):
    create = "job", "create", "train", "--concurrency", "card=1", "--", "true"
    served.do(served.node.start, jobctl(*create).text.strip())
    waiting = jobctl(*create).out
    guide = (Path(__file__).parents[3] / "docs/guides/jobs.md").read_text()
    (listing,) = re.findall(r"jobctl (.*) \| xargs -r jobctl cancel", guide)
    assert jobctl(*listing.split()).out == b"job/" + waiting


def test_why_says_that_preempt_frees_no_key(served, jobctl):
    create = "job", "create", "train", "--concurrency", "card=1"
    served.do(served.node.start, jobctl(*create, "--", "true").text.strip())
    urgent = jobctl(*create, "--preempt", "--", "true").text.strip()
    assert b"`preempt` frees no key" in jobctl("job", "why", urgent).out


def test_why_leaves_out_a_node_that_could_never_run_the_job():
    small, busy, cordoned = (
        {"name": code, "reasons": [{"code": code, "message": "no", "permanent": code != "slots"}]}
        for code in ("gpu", "slots", "cordoned")
    )

    def shown(*nodes):
        _mark_irrelevant(list(nodes))
        return why_lines({"job": "1", "sentence": "queued", "reasons": [], "nodes": nodes})[1:]

    assert shown(small) == ["  node gpu: no"]
    assert shown(small, busy, cordoned) == ["  node slots: no", "  node cordoned: no"]


@pytest.mark.parametrize(
    ("cause", "lines"),
    [("executor", ["pc: cordoned"]), ("queue", ["pc: executor", "pc: cordoned"])],
)
def test_a_node_keeps_the_reasons_that_the_job_does_not_give(cause, lines):
    def reasons(*codes):
        return [{"code": code, "message": code} for code in codes]

    nodes = [{"name": "pc", "reasons": reasons("executor", "cordoned")}]
    assert list(node_lines({"reasons": reasons(cause), "nodes": nodes})) == lines


def test_why_says_only_once_that_no_node_can_run_a_type_of_job(served, jobctl):
    job = jobctl("run", "-d", "--image", "alpine").text.strip()
    said = jobctl("job", "why", job).text
    assert "no node can run jobs of type container" in said
    assert "the node can't run" not in said


@pytest.mark.slow
def test_a_display_name_refers_to_its_job(served, jobctl):
    sweep = "--sweep", "lr=1,2", "--sweep", "text=a b,c"
    jobctl("job", "create", "train", *sweep, "--", "./train", "{lr}", "{text}")
    name = "train lr=2 text=a b"
    jobctl("job", "next", name, code=0)
    assert name in jobctl("queue").text.splitlines()[1]
    assert name in jobctl("job", "why", name).text
    assert "2 jobs that have not finished" in jobctl("job", "hold", "train lr=1").err
    assert "no job has" in jobctl("job", "hold", "train lr=3").err


def test_the_queue_names_every_obstacle_that_why_names(served, jobctl):
    def obstacles():
        return [job["obstacle"] for job in served.api("GET", "/queue").json["items"]]

    def submit(*keys):
        spec = {"name": "j", "type": "command", "cmd": "true"}
        return served.api("POST", "/jobs", spec | {"concurrency": list(keys)}).json["id"]

    keys = [{"key": name, "max": 1} for name in "ab"]
    served.do(served.node.start, submit(*keys))
    submit(*keys)
    both = [f"concurrency key {name}: 1 of 1 in use by job j" for name in "ab"]
    assert obstacles() == [None, "; ".join(both)]


def test_the_queue_names_the_condition_of_the_only_node(served, jobctl, monkeypatch):
    held = [{"code": "read_only", "message": "the disk is full"}]
    monkeypatch.setattr(job_details, "_held_by_the_node", lambda _: held)
    jobctl("job", "create", "train", "-t", "command", "true")
    assert b"the disk is full" in jobctl("job", "why", "train").out
    assert b"queued; the disk is full" in jobctl("queue").out


def test_top_says_how_a_running_job_stands(served, jobctl):
    job_id = jobctl("job", "create", "train", "-t", "command", "true").text.strip()
    served.do(served.node.start, job_id)
    served.api("POST", f"/jobs/{job_id}/cancel", {})
    assert b"stopping" in jobctl("top").out
