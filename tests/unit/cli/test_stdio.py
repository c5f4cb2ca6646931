"""Output that can't be written ends a command with a line of cause, never a job's exit code."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from actors.core.job import Ending
from actors.core.supervisor.log_record import STDERR
from tests.support.jobctl import MODULE, Jobctl
from tests.unit.cli.jobs import worker
from tests.unit.http.facade import Facade

pytestmark = [pytest.mark.slow, pytest.mark.sampled]


def _shell(served: Facade, line: str) -> subprocess.CompletedProcess[bytes]:
    """Run a line of bash in which `$ctl` is jobctl; a pipe's exit code is that of jobctl."""
    environment = os.environ | {"JOBD_URL": served.url, "JOBD_TOKEN": served.token}
    return subprocess.run(
        ["bash", "-o", "pipefail", "-c", line],
        env=environment | {"ctl": " ".join(MODULE)},
        capture_output=True,
        check=False,
    )


@pytest.mark.parametrize("code", [0, 3])
@pytest.mark.parametrize(
    ("line", "why"),
    [
        ("$ctl run -- x > /dev/full", "No space left on device"),
        ("$ctl run -- x | true", "Broken pipe"),
        ("$ctl run -- x >&-", ""),
        ("$ctl run -- x 2> /dev/full >&2", ""),
        ("$ctl job create j --follow -- x > /dev/full", "No space left on device"),
        ("$ctl job create j --wait -o json -- x > /dev/full", "No space left on device"),
    ],
)
def test_a_jobs_exit_code_outlives_the_output(
    served: Facade, line: str, why: str, code: int
) -> None:
    def work(job_id: str) -> None:
        served.do(served.node.run, job_id, code=code, out=b"line\n" * 50_000, err=b"e\n")

    with worker(served, work):
        ran = _shell(served, line)
    assert ran.returncode == code, ran.stderr
    assert b"Traceback" not in ran.stderr
    assert ran.stderr.count(b"the output can't be written") == bool(why)
    assert why.encode() in ran.stderr


def test_stderr_is_still_told_when_stdout_goes_to_nobody(served: Facade) -> None:
    def write(attempt: str, numbers: range) -> None:
        for i in numbers:
            served.node.write_log(attempt, b"out\n")
            served.node.write_log(attempt, b"%d\n" % i, STDERR)

    def work(job_id: str) -> None:
        attempt = served.do(served.node.start, job_id)
        for first in range(0, 2_000, 100):
            served.do(write, attempt, range(first, first + 100))
        served.do(served.node.end, attempt, Ending("succeeded", "exit", exit_code=0))

    with worker(served, work):
        ran = _shell(served, "$ctl run -- x > /dev/full")
    told = [line for line in ran.stderr.splitlines() if line.isdigit()]
    assert (ran.returncode, told) == (0, [b"%d" % i for i in range(2_000)])


@pytest.mark.parametrize("command", ["job list", "job get j -o yaml", "job logs j", "kv get a/b"])
def test_a_full_disk_is_told_in_a_line(served: Facade, command: str) -> None:
    made = served.api("POST", "/jobs", {"name": "j", "type": "command", "cmd": "x"})
    served.do(served.node.run, made.json["id"], out=b"line\n")
    served.api("PUT", "/kv/a/b", b"value", headers={"Content-Type": "application/octet-stream"})
    ran = _shell(served, f"$ctl {command} > /dev/full")
    assert ran.returncode == 74
    assert ran.stderr == b"jobctl: the output can't be written: No space left on device\n"
    assert _shell(served, f"$ctl {command} | true").stderr == b""
    assert _shell(served, f"$ctl {command} >&- 2>&- <&-").returncode == 0


@pytest.mark.parametrize("command", ["--help", "start --help", "--version"])
def test_jobd_tells_of_a_full_disk_so_too(command: str) -> None:
    def run(output: str) -> tuple[int, str]:
        line = f"{sys.executable} -m jobd {command} {output}"
        ran = subprocess.run(["bash", "-c", line], capture_output=True, text=True, check=False)
        return ran.returncode, ran.stderr

    assert run("> /dev/full") == (
        74,
        "jobd: the output can't be written: No space left on device\n",
    )
    assert run(">&-") == run("") == (0, "")


def test_a_terminal_that_is_gone_is_no_traceback(served: Facade, tmp_path: Path) -> None:
    ours, theirs = os.openpty()
    os.close(ours)
    environment = os.environ | {"JOBD_URL": served.url, "JOBD_TOKEN": served.token}
    with (tmp_path / "err").open("w+b") as err:
        code = Jobctl(environment).start("status", stdout=theirs, stderr=err).wait()
        err.seek(0)
        said = err.read()
    os.close(theirs)
    assert code == 74
    assert said == b"jobctl: the output can't be written: Input/output error\n"
