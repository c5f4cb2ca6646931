"""A log that lacks lines is printed, and then jobctl fails and the library raises an error."""

from __future__ import annotations

import pytest

from actors.core.job import Ending, due
from actors.core.job.attempt.launch import ending
from actors.core.supervisor.log_record import MISSING, SUPERVISOR
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import Incomplete, NodeUnreachable
from actors.model import keys
from actors.model.spec import JobSpec
from jobd.api.gateway.reads import Reads
from jobd.cli.jobs.log_copy import LogCopy
from jobd.client import Client, LogLine

JOB = {"name": "j", "type": "command", "cmd": "true", "retry": {"max_attempts": 2, "delay": "0s"}}
HOUR_MS = 3_600_000
WAYS = pytest.mark.parametrize("follow", [False, True])


class Logged:
    """A running job, whose log a test writes."""

    def __init__(self, served, jobctl):
        self.served, self.node, self._jobctl = served, served.node, jobctl
        self.id = served.api("POST", "/jobs", JOB).json["id"]
        self.attempt = served.do(self.node.start, self.id)

    def write(self, *lines):
        """Write lines. `lost` is then removed, and `marker` says that output is missing."""
        for line in lines:
            how = (SUPERVISOR, MISSING) if line == "marker" else ()
            self.served.do(self.node.write_log, self.attempt, f"{line}\n".encode(), *how)
        records = self.node.logs.records[self.attempt]
        records[:] = [each for each in records if each.data != b"lost\n"]

    def end(self, code=0, **more):
        end = Ending("failed" if code else "succeeded", "exit", exit_code=code, **more)
        self.served.do(self.node.end, self.attempt, end)

    def retry(self):
        self.end(code=1)
        now_ms = self.node.clock.time_ms
        txn = due(self.node.state, keys.job(self.id), now_ms=now_ms, rand=0.0, describe_call=str)
        self.served.do(self.node.commit, txn)
        self.attempt = self.served.do(self.node.start, self.id)

    def logs(self, *flags, follow=False, code):
        ran = self._jobctl("logs", self.id, *flags, *["-f"] * follow, code=code)
        assert ran.err.count("[incomplete_log]") == (code != 0)
        return ran.out.decode().split()

    def read(self, **options):
        """Return the lines of stdout that the library yields, and whether it then raises."""
        text = ""
        with Client(self.served.url, token=self.served.token) as client:
            try:
                for line in client.logs(self.id, **options):
                    text += line.text if isinstance(line, LogLine) and line.stream != "jobd" else ""
            except Incomplete:
                return text.split(), True
        return text.split(), False


@pytest.fixture
def job(served, jobctl):
    return Logged(served, jobctl)


@pytest.fixture
def away(monkeypatch):
    """Make the node of each first attempt unreachable, for as many reads as the list has items."""
    read, reads = Reads.log, [None] * 1000

    async def log(self, job_id, task, attempt, *args, **more):
        if attempt == 1 and reads:
            reads.pop()
            raise NodeUnreachable.at("n2", "its log")
        return await read(self, job_id, task, attempt, *args, **more)

    monkeypatch.setattr(Reads, "log", log)
    return reads


@WAYS
@pytest.mark.parametrize("loss", [["lost"], ["marker"], ["marker", "lost", "b", "lost"]])
def test_the_rest_arrives_before_the_failure(job, follow, loss):
    job.write("a", *loss, "c")
    job.end()
    rest = ["a", *["b"] * ("b" in loss), "c"]
    assert job.logs(follow=follow, code=66) == rest
    assert job.read(follow=follow) == job.read(follow=follow, stream="stdout") == (rest, True)


def test_a_loss_behind_the_first_page_counts(job):
    job.write("a\n" * 600 + "a", "lost", "c")
    job.end()
    assert len(job.logs(code=66)) == 602


@WAYS
def test_a_loss_before_the_lines_that_you_ask_for_does_not_count(job, follow):
    job.write("a", "marker", "lost", "b")
    job.node.clock.time_ms += 2 * HOUR_MS
    records = job.node.logs.records[job.attempt]
    records[1] = records[1]._replace(time_ms=job.node.clock.time_ms)  # as at the size limit
    job.write("c", "d")
    job.end()
    assert job.logs("--tail", "3", follow=follow, code=0) == ["b", "c", "d"]
    assert job.logs("--since", "1h", follow=follow, code=0) == ["c", "d"]
    assert job.read(since="1h", follow=follow) == (["c", "d"], False)
    assert job.logs("--tail", "4", follow=follow, code=66) == ["b", "c", "d"]
    assert job.logs("--since", "3h", follow=follow, code=66) == ["a", "b", "c", "d"]


@WAYS
def test_a_loss_behind_the_last_older_line_counts(job, follow):
    job.write("a")
    job.node.clock.time_ms += HOUR_MS
    job.write("b")
    job.node.clock.time_ms += HOUR_MS
    job.write("marker", "c")
    job.end()
    assert job.logs("--since", "1h", follow=follow, code=66) == ["b", "c"]


def test_dropped_redraws_do_not_change_the_last_lines(job):
    job.write("a", "lost", "b")
    assert job.logs("--tail", "5", code=0) == ["a", "b"]


@WAYS
def test_a_log_that_was_deleted_early_differs_from_an_empty_one(served, jobctl, job, follow):
    job.write("a", "b")
    job.end(log_lines=2)
    assert job.logs(follow=follow, code=0) == ["a", "b"]
    job.node.clock.time_ms += 2 * HOUR_MS
    job.node.logs.delete(job.id)
    assert job.logs(follow=follow, code=66) == job.logs("--tail", "1", follow=follow, code=66) == []
    assert job.read(follow=follow) == ([], True)
    assert job.logs("--since", "1h", follow=follow, code=0) == []
    jobctl("cluster", "retention", "--logs", "1h", code=0)
    said = jobctl("logs", job.id, *["-f"] * follow, code=66).err
    assert "[log_expired]" in said and "[incomplete_log]" not in said

    silent = Logged(served, jobctl)
    silent.end()
    assert silent.logs(follow=follow, code=0) == []


def test_an_attempt_whose_node_stays_away(job, away):
    job.retry()
    job.write("b")
    job.end()
    assert job.logs("--attempt", "1", follow=True, code=66) == ["b"]
    assert job.read(attempt=1, follow=True) == (["b"], True)


def test_an_attempt_whose_node_returns_in_time(served, job, away):
    job.write("a")
    with Client(served.url, token=served.token) as client:
        lines = client.logs(job.id, follow=True)
        assert not isinstance(next(lines), LogLine)
        away.clear()
        job.end()
        assert [line.text for line in lines] == ["a\n"]


def test_an_attempt_that_ends_while_its_node_is_away(served, job, away):
    with Client(served.url, token=served.token) as client:
        lines = client.logs(job.id, follow=True)
        next(lines)
        job.end()
        with pytest.raises(Incomplete):
            list(lines)


class TestRun:
    """A repeated idempotency key lets `jobctl run` follow a job that has already finished."""

    LINE = ("run", "--idempotency-key", "k", "--set", "retry={max_attempts: 2, delay: 0s}")

    @pytest.fixture
    def job(self, served, jobctl):
        job = Logged(served, jobctl)
        jobctl(*self.LINE, "-d", "--", "true", code=0)
        job.id = served.api("GET", "/jobs").json["items"][0]["id"]
        job.attempt = served.do(job.node.start, job.id)
        return job

    def test_a_success_fails_if_a_program_lacks_its_output(self, job, jobctl):
        job.write("a", "lost", "b")
        job.end()
        assert jobctl(*self.LINE, "--", "true", code=66).out == b"a\nb\n"

    def test_a_failure_keeps_its_code(self, job, jobctl):
        job.retry()
        job.write("lost", "b")
        job.end(code=3)
        jobctl(*self.LINE, "--", "true", code=3)

    def test_an_earlier_attempt_does_not_count(self, job, jobctl, away):
        job.retry()
        job.end()
        said = jobctl(*self.LINE, "--", "true", code=0).err
        assert "[incomplete_log]" in said and "attempt 1: " in said


@pytest.mark.parametrize(("losses", "lacks"), [([], False), ([0], False), ([0, 1], True)])
def test_in_a_fan_out_only_the_last_attempt_of_each_task_counts(losses, lacks):
    copy = LogCopy("01kb7x3m9q5t2v8w4y6z0a1c2d", lambda _: None)
    for task in losses:
        copy.event("gap", {"task": task, "attempt": 1})
    copy.event("log", {"task": 0, "attempt": 2})
    assert copy.lacks_result({"tasks": 2, "attempt": 0}) == lacks


def test_an_exit_says_how_many_lines_its_log_has():
    exited = ExitRecord(reason="exit", code=0, log_seq=3)
    assert ending(exited, JobSpec(name="j", type="command"), None).log_lines == 3
