"""Clients outlast a bad network in every phase, or jobctl says how to get back to its job."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from contextlib import ExitStack

import pytest

from jobd.client import Client
from tests.integration.client.conftest import cluster_of
from tests.integration.doors.bad_network import FAULTS, BadNetwork
from tests.integration.node_process import until
from tests.support.forking.commands import forked

pytestmark = [pytest.mark.shares_node, pytest.mark.sampled]

UPLOAD, SUBMIT, FOLLOW = b"POST /api/v1/filesets", b"POST /api/v1/jobs ", b"/logs/stream"
RESULTS, JOB, DOWNLOAD = b"/results?", b"GET /api/v1/jobs/", b"/results/chunks"
# With these settings, every outage is longer than the usual patience.
HASTY = """
import jobd.cli.base.client as client, jobd.client.retry as retry
import jobd.transport.http_connection as http
client.PATIENCE_S = client.QUIET_S = 0
http.STREAM_SILENCE_S = client.Client.__init__.__kwdefaults__["timeout_s"] = {timeout_s}
retry.KEY_LIFE_S = {key_life_s}
from jobd.cli.__main__ import main
main()
"""


@pytest.fixture
def start(node, tmp_path):
    with ExitStack() as stack:

        def start(network, *args, timeout_s=60, key_life_s=600):
            program = HASTY.format(timeout_s=timeout_s, key_life_s=key_life_s)
            settings = {"JOBD_TOKEN": node.token, "XDG_CACHE_HOME": str(tmp_path / "cache")}
            command = forked([sys.executable, "-c", program], os.environ, "jobd.cli")
            process = subprocess.Popen(
                # With a second URL, jobctl doesn't ask for the node's own address.
                [*command, "--url", f"{network.url},{network.url}", *args],
                env=os.environ | settings,
                cwd=tmp_path,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
            )
            stack.enter_context(process)
            stack.callback(process.kill)
            return process

        yield start


def read_until(process, text):
    return next(line for line in process.stderr if text in line)


def job_named(node, name):
    [job] = node.call("GET", f"/jobs?name={name}")["items"]
    return job["id"]


@pytest.mark.parametrize("fault", FAULTS)
def test_an_outage_in_every_phase(node, start, tmp_path, fault):
    (tmp_path / "in").write_bytes(data := os.urandom(200_000))
    marks = [UPLOAD, SUBMIT, FOLLOW, RESULTS, JOB, DOWNLOAD]
    with BadNetwork(node.url, fault, marks, outage_s=0.3) as network:
        flags = ("--name", fault, "--send", "in", "--get", "out")
        timeout_s = 2 if fault == "silence" else 60
        run = start(network, "run", *flags, "seq 3; cat in in > out; exit 7", timeout_s=timeout_s)
        out, err = run.communicate(timeout=120)
    assert (run.returncode, out, marks) == (7, "1\n2\n3\n", []), err
    assert (tmp_path / "out").read_bytes() == data * 2
    assert f"{network.url} job download {job_named(node, fault)}" in err
    assert err.count("still trying") == err.count("connected again")


@pytest.mark.parametrize("mark", [FOLLOW, DOWNLOAD])
def test_the_printed_commands_work_after_a_hangup(node, start, tmp_path, mark):
    with BadNetwork(node.url, "silence", [mark]) as network:
        run = start(network, "run", "--get", "model", "echo trained > model")
        until(network.is_down)
        run.send_signal(signal.SIGHUP)
        commands = re.findall("`jobctl (.*?)`", run.communicate(timeout=60)[1])
        network.heal()
        assert len(commands) == (2 if mark == FOLLOW else 1)
        for command in commands:
            assert start(network, *command.split()).wait(60) == 0
    assert (tmp_path / "model").read_text() == "trained\n"


@pytest.mark.parametrize("ending", ["interrupted", "given-up"])
def test_a_submission_without_a_response_can_be_continued(node, start, ending):
    with BadNetwork(node.url, "reset", [SUBMIT]) as network:
        job = ("--name", ending, "echo once")
        run = start(network, "run", *job, key_life_s=0 if ending == "given-up" else 600)
        if ending == "interrupted":
            read_until(run, "still trying")
            run.send_signal(signal.SIGINT)
        flag = read_until(run, "--idempotency-key").split("`")[1].split()
        assert run.wait(60) == (130 if ending == "interrupted" else 69)
        network.heal()
        assert start(network, "run", *flag, *job).communicate(timeout=60)[0] == "once\n"
    assert job_named(node, ending) == flag[1]


@pytest.mark.parametrize("presses", [1, 2])
def test_ctrl_c_during_an_outage(node, start, presses):
    with BadNetwork(node.url, "reset", [FOLLOW]) as network:
        run = start(network, "run", "--name", f"pressed-{presses}", "sleep 600")
        read_until(run, "If you leave, job")
        read_until(run, "to follow it again")
        run.send_signal(signal.SIGINT)
        read_until(run, "cancelling")
        if presses == 2:
            run.send_signal(signal.SIGINT)
            cancel = read_until(run, "to stop the job").split("`")[1].split()[1:]
            assert run.wait(60) == 130
            network.heal()
            assert start(network, *cancel).wait(60) == 0
        network.heal()
        assert run.wait(60) == 130
    assert node.ended(job_named(node, f"pressed-{presses}"))["state"] == "cancelled"


def test_a_wait_outlasts_an_outage_until_its_timeout(node, start):
    job_id = node.submit(name="awaited", cmd="true")
    node.ended(job_id)
    with BadNetwork(node.url, "reset", [b"until="] * 2) as network:
        timed = start(network, "job", "wait", "--timeout", "1s", "awaited")
        assert "Check your network" in timed.communicate(timeout=60)[1]
        assert timed.returncode == 69
        network.heal()
        endless = start(network, "job", "wait", job_id)
        read_until(endless, "still trying")
        network.heal()
        assert endless.wait(60) == 0


@pytest.mark.parametrize(
    ("transport", "fault"),
    [("zeromq", "reset"), ("zeromq", "silence"), *(("http", each) for each in FAULTS)],
)
def test_the_library_outlasts_an_outage_in_every_phase(
    node, tmp_path, monkeypatch, transport, fault
):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "in").write_bytes(data := os.urandom(20_000))
    url, marks = node.url, [UPLOAD, SUBMIT, FOLLOW, DOWNLOAD]
    if transport == "zeromq":
        url = f"//{cluster_of(node)}"
        marks = [b"send_file_set", b"submit_job", b"stream_logs", b"read_result_chunks"]
    elif fault == "silence":
        monkeypatch.setattr("jobd.client.retry.HURRY_S", 2)
        monkeypatch.setattr("jobd.transport.http_connection.STREAM_SILENCE_S", 2)
        monkeypatch.setattr("jobd.client.retry._TIMEOUT_S", 5)
    spec = {"name": f"{transport}-{fault}", "type": "command", "shell": "seq 3; cat in in > out"}
    with BadNetwork(url, fault, marks, outage_s=0.3) as network:
        place = network.url if transport == "http" else network.url.removeprefix("http://")
        with Client([place, place], token=node.token) as client:
            job = client.submit(spec | {"files": ["in"], "artifacts": ["out"]})
            assert b"".join(line.data for line in client.logs(job, follow=True)) == b"1\n2\n3\n"
            client.download_files(job, to=tmp_path)
    assert (job_named(node, spec["name"]), marks) == (job.id, [])
    assert (tmp_path / "out").read_bytes() == data * 2
