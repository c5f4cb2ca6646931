"""jobctl and the HTTP facade on a real node: real processes, real logs."""

from __future__ import annotations

import http.client
import json
import os
import select
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module", autouse=True)
def oldest(node: NodeProcess) -> str:
    """A job that ended at the beginning: ids of the last seconds can't be deleted at once."""
    Jobctl(node.data)("job", "create", "oldest", "--wait", "-o", "json", "--", "true", code=0)
    return "oldest"


@pytest.mark.quick
def test_first_command_of_the_contract(jobctl: Jobctl) -> None:
    ran = jobctl("job", "create", "my-job", "-t", "command", "echo 'Hello, World!'", "--follow")
    assert (ran.code, ran.out, ran.err) == (0, b"Hello, World!\n", "")
    assert jobctl("job", "logs", "my-job").out == b"Hello, World!\n"


def test_run_is_the_command_itself(jobctl: Jobctl) -> None:
    ran = jobctl("run", "--", "sh", "-c", "echo out; echo err >&2; exit 7")
    assert (ran.code, ran.out, ran.err) == (7, b"out\n", "err\n")


@pytest.mark.parametrize(
    ("words", "code"),
    [
        (["--timeout", "300ms", "--", "sleep", "30"], 124),
        (["--", "sh", "-c", "kill -SEGV $$"], 139),
        (["--", "sh", "-c", "kill -KILL $$"], 137),
        (["--", "true"], 0),
    ],
)
def test_exit_codes(jobctl: Jobctl, words: list[str], code: int) -> None:
    jobctl("run", *words, code=code)


def test_missing_program_says_so(jobctl: Jobctl) -> None:
    ran = jobctl("run", "--", "/no/such/program")
    assert ran.code not in (0, 64)
    assert "/no/such/program" in ran.err


def test_run_prints_either_the_job_or_its_output(jobctl: Jobctl) -> None:
    waited = jobctl("run", "--wait", "-o", "json", "echo hi; exit 3")
    assert (waited.code, json.loads(waited.out)["state"]) == (3, "failed")
    followed = jobctl("run", "--follow", "-o", "json", "echo hi")
    assert (followed.out, "-o has no effect" in followed.err) == (b"hi\n", True)


def test_run_list_suggests_runs_list(jobctl: Jobctl) -> None:
    assert jobctl("run", "list").err.splitlines()[-1] == "  jobctl runs list"
    assert "Did you mean" not in jobctl("run", "no-such-program").err


def test_run_shows_the_warnings_of_a_spec(jobctl: Jobctl, tmp_path: Path) -> None:
    file = tmp_path / "job.yaml"
    file.write_text("{name: j, type: command, cmd: 'true', environment: {A: $B}}")
    assert "in the value is not expanded" in jobctl("run", "-f", str(file)).err


def test_any_bytes_and_long_lines_come_through(jobctl: Jobctl, tmp_path: Path) -> None:
    wanted = b"\xff\x00\x1b[31m\n" + b"x" * 3_000_000 + b"\r\n" + b"no newline at the end"
    file = tmp_path / "bytes"
    file.write_bytes(wanted)
    ran = jobctl("run", "--", "cat", str(file))
    assert (ran.code, ran.out == wanted) == (0, True)


def test_a_fast_writer_loses_nothing(jobctl: Jobctl) -> None:
    ran = jobctl("run", "--", "seq", "200000", code=0)
    assert ran.out == b"".join(b"%d\n" % i for i in range(1, 200_001))


def test_all_attempts_are_told(jobctl: Jobctl, tmp_path: Path) -> None:
    script = f"echo try $JOBD_ATTEMPT; [ -e {tmp_path}/f ] || {{ touch {tmp_path}/f; exit 1; }}"
    spec = tmp_path / "job.yaml"
    spec.write_text(
        "name: flaky\ntype: command\nshell: '" + script.replace("'", "''") + "'\n"
        "retry: {max_attempts: 2, delay: 100ms, jitter: none}\n"
    )
    ran = jobctl("job", "create", "-f", str(spec), "--follow")
    assert (ran.code, ran.out) == (0, b"try 1\ntry 2\n")
    assert jobctl("job", "logs", "flaky").out == b"try 2\n"
    assert jobctl("job", "logs", "flaky", "--attempt", "1").out == b"try 1\n"


def test_tasks_are_told_in_their_order(jobctl: Jobctl) -> None:
    line = "sleep 0.$((9 - JOBD_TASK_INDEX)); echo task $JOBD_TASK_INDEX"
    ran = jobctl("run", "--tasks", "4", line)
    assert (ran.code, ran.out) == (0, b"".join(b"task %d\n" % i for i in range(4)))
    one = jobctl("job", "logs", "sleep", "--task", "2")
    assert one.out == b"task 2\n"


def test_interrupt_cancels(jobctl: Jobctl, node: NodeProcess) -> None:
    line = 'trap "echo bye; exit 0" TERM; echo up; while :; do sleep 0.05; done'
    ctl = jobctl.start("run", "--name", "interrupted", line)
    assert ctl.stdout is not None
    assert ctl.stdout.readline() == b"up\n"
    ctl.send_signal(signal.SIGINT)
    out, _ = ctl.communicate(timeout=30)
    assert (ctl.returncode, out) == (130, b"bye\n")
    (job,) = node.call("GET", "/jobs?name=interrupted")["items"]
    assert (job["state"], job["cancel_requested"]) == ("cancelled", True)


@pytest.mark.parametrize("how", [("--send", ".", "--", sys.executable), ("-t", "python")])
def test_ctrl_c_lets_a_script_save(jobctl: Jobctl, tmp_path: Path, how: tuple[str, ...]) -> None:
    jobctl.folder = tmp_path
    (tmp_path / "train.py").write_text(
        "import time\n"
        "try:\n    print('up', flush=True); time.sleep(600)\n"
        "except KeyboardInterrupt:\n    time.sleep(0.3); print('saved')\n"
    )
    ctl = jobctl.start("run", "--resumable", *how, "train.py")
    assert ctl.stdout is not None
    assert ctl.stdout.readline() == b"up\n"
    ctl.send_signal(signal.SIGINT)
    out, _ = ctl.communicate(timeout=60)
    assert (ctl.returncode, out) == (130, b"saved\n")


def test_each_line_is_shown_before_the_job_writes_the_next(jobctl: Jobctl, tmp_path: Path) -> None:
    script = f"for n in 1 2 3; do echo $n; until [ -e {tmp_path}/$n ]; do sleep 0.02; done; done"
    with jobctl.start("run", "--timeout=60s", script) as ctl:
        for number in "123":
            assert ctl.stdout.readline().decode() == f"{number}\n"
            (tmp_path / number).touch()
        assert ctl.wait(60) == 0


def test_why_cancel_retry(jobctl: Jobctl) -> None:
    job_id = jobctl("job", "create", "later", "--delay", "1h", "--", "true").text.strip()
    assert "scheduled" in jobctl("job", "why", job_id, "-o", "json").text
    jobctl("job", "wait", job_id, "--timeout", "50ms", code=75)
    jobctl("job", "cancel", job_id, code=0)
    jobctl("job", "wait", job_id, code=130)
    again = jobctl("job", "retry", job_id).text.strip()
    jobctl("job", "wait", again, code=0)


def test_unbuilt_types_wait_and_say_why(jobctl: Jobctl) -> None:
    job_id = jobctl("job", "create", "c", "-t", "container", "alpine:latest").text.strip()
    explained = jobctl("job", "why", job_id).text
    assert explained.startswith("queued (c, ")
    assert "no node can run jobs of type container" in explained
    jobctl("job", "cancel", job_id, code=0)


def test_output_of_a_job(jobctl: Jobctl, node: NodeProcess) -> None:
    line = """echo '{"rows": 7}' > $JOBD_OUTPUT"""
    job_id = jobctl("job", "create", "rows", line).text.strip()
    jobctl("job", "wait", job_id, code=0)
    assert json.loads(jobctl("api", "GET", f"/jobs/{job_id}/output").out) == {"rows": 7}
    big = "head -c 100000 /dev/zero | tr '\\0' 1 > $JOBD_OUTPUT"
    job_id = jobctl("job", "create", "big", big).text.strip()
    jobctl("job", "wait", job_id, code=0)
    assert jobctl("api", "GET", f"/jobs/{job_id}/output").out == b"1" * 100_000
    (item,) = node.call("GET", f"/jobs/{job_id}/artifacts")["items"]
    assert item["size_bytes"] == 100_000


def test_event_stream_is_complete_and_resumable(jobctl: Jobctl, node: NodeProcess) -> None:
    first = jobctl("event", "emit", "order:created", "--data", '{"n": 1}').text.strip()
    jobctl("run", "--name", "seen", "--", "true", code=0)
    told = [
        event["type"]
        for _, event in _events(node, f"types=jobd:job:*&after={first}", 3)
        if event["data"]["name"] == "seen"
    ]
    assert told == ["jobd:job:submitted", "jobd:job:started", "jobd:job:completed"]
    ids = [id_ for id_, _ in _events(node, "types=jobd:job:*&after=0-0", 6)]
    assert ids == [id_ for id_, _ in _events(node, "types=jobd:job:*&after=0-0", 3)] + [
        id_ for id_, _ in _events(node, "types=jobd:job:*", 3, after=ids[2])
    ]


def test_tokens_bound_what_a_client_may(jobctl: Jobctl) -> None:
    reader = jobctl("token", "create", "reader", "--scope", "read").text.strip()
    jobctl("--token", reader, "job", "list", code=0)
    jobctl("--token", reader, "run", "--", "true", code=77)
    jobctl("token", "revoke", reader.split("_")[1], code=0)
    jobctl("--token", reader, "job", "list", code=77)


def test_metrics_have_a_port_of_their_own(node: NodeProcess) -> None:
    found = json.loads((node.data / "run" / "node.json").read_text())
    host, _, port = found["metrics"].rpartition(":")
    connection = http.client.HTTPConnection(host, int(port), timeout=10)
    connection.request("GET", "/metrics")
    assert b"jobd_jobs_completed_total" in connection.getresponse().read()
    connection.close()


def test_status_and_list_agree(jobctl: Jobctl, node: NodeProcess) -> None:
    assert json.loads(jobctl("status", "-o", "json").out)["slots_total"] == 4
    own = {node.ended(node.submit(cmd="true"))["id"] for _ in range(7)}
    ids: list[str] = []
    cursor: str | None = None
    while True:
        page = node.call("GET", "/jobs?limit=3" + (f"&cursor={cursor}" if cursor else ""))
        ids += [job["id"] for job in page["items"]]
        cursor = page["next_cursor"]
        if cursor is None:
            break
    assert ids == sorted(ids, reverse=True)
    assert len(ids) == len(set(ids))
    assert own <= set(ids)


def _events(
    node: NodeProcess, query: str, count: int, after: str = ""
) -> list[tuple[str, dict[str, Any]]]:
    parts = urlsplit(node.url)
    connection = http.client.HTTPConnection(parts.hostname or "", parts.port, timeout=20)
    headers = {"Authorization": f"Bearer {node.token}"}
    headers |= {"Last-Event-ID": after} if after else {}
    connection.request("GET", f"/api/v1/events/stream?{query}", headers=headers)
    response = connection.getresponse()
    taken: list[tuple[str, dict[str, Any]]] = []
    id_ = ""
    while len(taken) < count:
        line = response.readline().decode().rstrip("\n")
        if line.startswith("id: "):
            id_ = line[4:]
        elif line.startswith("data: "):
            taken.append((id_, json.loads(line[6:])))
    response.close()
    connection.close()
    return taken


def test_pipe_to_a_reader_that_has_enough(jobctl: Jobctl) -> None:
    ctl = jobctl.start("run", "--", "seq", "100000")
    head = subprocess.run(["head", "-n", "2"], stdin=ctl.stdout, capture_output=True, check=True)
    assert ctl.stdout is not None
    ctl.stdout.close()
    assert head.stdout == b"1\n2\n"
    assert ctl.stderr is not None
    err = ctl.stderr.read()
    ctl.stderr.close()
    until(lambda: ctl.poll() is not None)
    assert b"Traceback" not in err


def test_deleted_job_is_gone_with_its_log(jobctl: Jobctl, oldest: str) -> None:
    jobctl("job", "delete", oldest, code=0)
    jobctl("job", "get", oldest, code=66)
    jobctl("job", "logs", oldest, code=66)


def test_ctrl_c_in_the_middle_of_a_write_to_stderr_cancels_the_job(jobctl, node):
    reader, writer = os.pipe()
    with jobctl.start("run", "--name=noisy", "seq 50000 >&2; sleep 600", stderr=writer) as run:
        with os.fdopen(reader, "rb") as stderr:
            until(lambda: not select.select([], [writer], [], 0)[1])  # the pipe is full
            os.close(writer)
            run.send_signal(signal.SIGINT)
            text = stderr.read()
        assert run.wait(60) == 130, text[-300:]
    assert node.call("GET", "/jobs?name=noisy")["items"][0]["state"] == "cancelled"
