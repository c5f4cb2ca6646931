"""The requests that wait for each other don't grow with a log's tasks, jobs or lines."""

from __future__ import annotations

import asyncio
import threading

import pytest

from actors.core.job import Ending
from actors.errors import NodeUnreachable
from jobd.api.base import log_cursor
from jobd.api.gateway.reads import Reads
from jobd.cli.jobs.several_logs import print_logs
from jobd.client import AsyncClient, Client
from jobd.client.endpoints import Endpoint, Ops
from jobd.client.runner import Runner
from tests.unit.http.jobs import make_members, submit
from tests.unit.pipelines.over_http import advance, put, trigger

TASKS = 20
LINES = [f"{task} {word}\n" for task in range(TASKS) for word in ("one", "two", "three")]
AT_MOST = ["get_job", "read_logs", "read_logs", "stream_log_pages"]


@pytest.fixture
def requests(monkeypatch):
    """The operations that the clients send, in order."""
    sent = []

    def noting(method):
        def noted(self, asked, *more):
            sent.append(asked.request.operation)
            return method(self, asked, *more)

        return noted

    for name in ("send", "listen"):
        monkeypatch.setattr(Runner, name, noting(getattr(Runner, name)))
    return sent


@pytest.fixture
def fan_out(served):
    """A job whose odd tasks are still running, and whose last task hasn't started."""
    job_id, node = submit(served, tasks=TASKS + 1), served.node
    make_members(served, job_id, TASKS + 1)

    def run():
        for task in range(TASKS):
            attempt = node.start(job_id, task)
            node.write_log(attempt, "".join(LINES[3 * task :][:3]).encode())
            if task % 2 == 0:
                node.end(attempt, Ending("succeeded", "exit", 0))

    served.do(run)
    return job_id


def test_a_fan_out_takes_four_requests(served, jobctl, fan_out, requests, monkeypatch):
    last_two = [line for line in LINES if "one" not in line]
    monkeypatch.setattr(log_cursor, "LOG_TAIL_LINES", 1)  # so that each task has several pages
    for flags, lines in ([], LINES), (["--since", "1h"], LINES), (["--tail", "2"], last_two):
        requests.clear()
        assert jobctl("job", "logs", fan_out, *flags, code=0).text == "".join(lines)
        assert requests == AT_MOST


def test_the_library_reads_a_fan_out_in_the_same_way(served, fan_out, requests):
    async def read():
        async with AsyncClient(served.url, token=served.token) as client:
            return [line async for line in client.logs(fan_out)]

    with Client(served.url, token=served.token) as client:
        lines = list(client.logs(fan_out))
        assert requests == AT_MOST
        assert list(client.logs(fan_out, stream="stderr")) == []
    assert "".join(line.text for line in lines) == "".join(LINES)
    requests.clear()
    assert asyncio.run(read()) == lines
    assert requests == AT_MOST


def test_a_long_log_takes_four_requests_and_stays_within_its_task(
    served, jobctl, fan_out, requests
):
    text = "x\n" * 12_000
    served.do(served.node.write_log, served.do(served.node.start, fan_out, TASKS), text.encode())
    assert jobctl("job", "logs", fan_out, "--task", TASKS, code=0).text == text
    assert requests == AT_MOST
    with served.stream(f"/jobs/{fan_out}/logs/pages?task=2") as frames:
        assert [(name, id_) for name, id_, _ in frames] == [("page", "3.0.0.0"), ("end", "end")]


def test_the_stream_of_pages_resumes_behind_any_id(served, fan_out):
    path = f"/jobs/{fan_out}/logs/pages?tail=3"
    with served.stream(path, Last_Event_ID="7.1.1.2") as frames:
        pages = [
            (page["task"], page["items"][0]["text"]) for *_, page in (next(frames), next(frames))
        ]
    assert pages == [(7, "7 one\n"), (8, "8 one\n8 two\n8 three\n")]
    for id_, status in ("end", 204), ("7.1.1", 400), ("7.1.1.3", 400):
        assert served.api("GET", path, headers={"Last-Event-ID": id_}).status == status


def test_a_node_without_the_stream_is_asked_for_each_page(jobctl, fan_out, monkeypatch):
    unknown = Endpoint("GET /jobs/{id}/logs/unknown", "safe")
    unknown.__set_name__(Ops, "unknown")
    monkeypatch.setattr(Ops, "stream_log_pages", unknown)
    assert jobctl("job", "logs", fan_out, code=0).text == "".join(LINES)


@pytest.mark.parametrize("flags", [[], ["--tail", "3"]])
def test_the_tasks_before_an_unreachable_one_are_printed(jobctl, fan_out, monkeypatch, flags):
    read = Reads.log

    async def log(self, job_id, task, *args, **more):
        if task == 5:
            raise NodeUnreachable.at("n2", "its log")
        return await read(self, job_id, task, *args, **more)

    monkeypatch.setattr(Reads, "log", log)
    ran = jobctl("job", "logs", fan_out, *flags, code=70)
    assert (ran.text, "n2" in ran.err) == ("".join(LINES[:15]), True)


@pytest.mark.parametrize("flags", [[], ["-f"]])
def test_the_jobs_of_a_run_are_read_at_the_same_time(served, jobctl, monkeypatch, flags):
    steps = ", ".join(f"s{number}: {{}}" for number in range(TASKS))
    put(served, f"name: demo\ndefaults: {{type: command, cmd: a}}\njobs: {{{steps}}}".encode())
    run = trigger(served)
    advance(served, run)
    job_ids = sorted(job["id"] for job in served.api("GET", "/jobs").json["items"])
    served.do(lambda: [served.node.run(each, out=f"{each}\n".encode()) for each in job_ids])
    advance(served, run)
    all_have_asked, send = threading.Barrier(TASKS, timeout=60), Runner.send

    def send_together(self, asked, *more):
        if asked.request.operation in ("get_job", "read_logs"):
            all_have_asked.wait()
        return send(self, asked, *more)

    monkeypatch.setattr(Runner, "send", send_together)
    ran = jobctl("logs", f"run/{run}", *flags, code=0)
    assert (ran.text.split(), ran.err.count("==> demo/s")) == (job_ids, TASKS)


@pytest.fixture
def running_step(served):
    """A run, and the attempt of its only step, which has written a line."""
    put(served, b"name: demo\njobs: {one: {type: command, cmd: a}}")
    run = trigger(served)
    advance(served, run)
    attempt = served.do(served.node.start, served.api("GET", "/jobs").json["items"][0]["id"])
    served.do(served.node.write_log, attempt, b"early\n")
    return run, attempt


def test_a_running_step_is_followed_to_its_end(served, jobctl, running_step, monkeypatch):
    (run, attempt), listen = running_step, Runner.listen

    def finish_and_listen(self, asked, *more):
        served.do(served.node.write_log, attempt, b"late\n")
        served.do(served.node.end, attempt, Ending("succeeded", "exit", 0))
        advance(served, run)
        return listen(self, asked, *more)

    def print_once(*arguments, **options):
        print_logs(*arguments, **options)
        assert served.api("GET", f"/runs/{run}").json["state"] == "succeeded"

    monkeypatch.setattr(Runner, "listen", finish_and_listen)
    monkeypatch.setattr("jobd.cli.pipelines.run_logs.print_logs", print_once)
    assert jobctl("logs", "-f", f"run/{run}", code=0).text == "early\nlate\n"


def test_a_step_is_printed_as_far_as_it_could_be_read(jobctl, running_step, monkeypatch):
    read = Reads.log

    async def log(self, job_id, task, attempt, from_seq, *args, **more):
        if from_seq:
            raise NodeUnreachable.at("n2", "its log")
        return await read(self, job_id, task, attempt, from_seq, *args, **more)

    monkeypatch.setattr(Reads, "log", log)
    assert jobctl("logs", f"run/{running_step[0]}", code=70).text == "early\n"
