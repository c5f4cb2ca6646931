"""jobctl as a whole: exit codes, discovery, start-up, other nouns."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import msgspec
import pytest

from actors.core.job import Ending
from actors.errors import JobdError, ReadOnly
from jobd.cli.base.failure import of_error
from jobd.discovery.choice import DEFAULT_URL, Given, discover
from tests.support.jobctl import InProcess
from tests.unit.cli.jobs import forked_jobctl
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import DEMO, YAML, advance


@pytest.mark.parametrize(
    "args",
    [
        ["nonsense"],
        ["job", "create"],
        ["job", "list", "--state", "odd"],
        ["job", "create", "j", "--env", "x", "--", "true"],
        ["job", "create", "j"],
        ["job", "wait", "j", "--timeout", "soon"],
        ["kv", "get", "no-slash"],
        ["event", "emit", "t", "--data", "{"],
        ["api", "GET", "/jobs", "-H", "nocolon"],
        ["--url", "ftp://x", "status"],
    ],
)
def test_usage_errors_are_64(jobctl: InProcess, args: list[str]) -> None:
    ran = jobctl(*args)
    assert (ran.code, ran.out) == (64, b"")
    assert ran.err


@pytest.mark.parametrize(
    ("command", "code"), [("event emit a --data", 64), ("job create a true --input", 78)]
)
def test_json_that_is_too_deep_to_read_is_refused(
    jobctl: InProcess, command: str, code: int
) -> None:
    assert "is not JSON" in jobctl(*command.split(), "[" * 1_000_000, code=code).err


def test_a_word_that_resembles_no_command_gets_no_suggestion(jobctl: InProcess) -> None:
    assert "Did you mean" not in jobctl("xyzzy").err


def test_a_wrong_token_is_told_where_to_give_another(jobctl: InProcess) -> None:
    ran = jobctl("--token", "wrong", "status", code=77)
    assert "--token or JOBD_TOKEN" in ran.err


def test_a_port_that_is_not_http_is_named_as_such(jobctl: InProcess) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]

        def greet() -> None:
            with server.accept()[0] as peer:
                peer.sendall(b"\xff\0\0\0\0\0\0\0\x01\x7f\n")  # as a cluster port does
                peer.recv(1 << 16)

        thread = threading.Thread(target=greet)
        thread.start()
        ran = jobctl("--url", f"http://127.0.0.1:{port}", "status")
        thread.join()
    assert ran.code == 69
    assert "(the response is not HTTP)" in ran.err


def test_no_node_is_69_with_a_remedy(jobctl: InProcess) -> None:
    for args in (["status"], ["run", "--", "true"], ["job", "logs", "-f", "7" + "z" * 25]):
        ran = jobctl("--url", "http://127.0.0.1:9", *args, code=69)
        assert "no node reachable at http://127.0.0.1:9" in ran.err
        assert "jobd start" in ran.err


def test_refused_credentials_are_77(served: Facade, jobctl: InProcess) -> None:
    jobctl("--token", "jobd_x_y", "status", code=77)
    reader = served.do(served.node.mint, "read")
    jobctl("--token", reader, "job", "create", "j", "--", "true", code=77)


def test_a_token_with_its_line_end_is_taken(served: Facade, jobctl: InProcess) -> None:
    jobctl("--token", f"{served.token}\n", "job", "list", code=0)


@pytest.mark.parametrize("token", ["jobd_a\nb", "jobd_€", "jobd_\x00"])
def test_a_token_that_is_none_is_77_and_not_shown(jobctl: InProcess, token: str) -> None:
    ran = jobctl("--token", token, "job", "list", code=77)
    assert "this is not a JobD token" in ran.err
    assert token not in ran.err


@pytest.mark.parametrize("url", ["http://127.0.0.1:99999", "http://[::1", "ftp://x", "http://x:y"])
def test_what_is_no_url_is_64_with_a_remedy(jobctl: InProcess, url: str) -> None:
    ran = jobctl("--url", url, "job", "list", code=64)
    assert f"{url!r} is not a valid node URL" in ran.err
    assert "Use a URL such as" in ran.err


@pytest.mark.parametrize(
    "url",
    [
        "{}/?token=hidden#a",
        "http://{}/#hidden",
        "http://ops:hidden@{}",
        "http://{}/jobs/new/",
        "http://{}/api/v1/jobs",
        "http://{}/",
        "http://{}/api/v1/",
    ],
)
def test_the_unused_parts_of_a_url_are_ignored(served, jobctl, url):
    ran = jobctl("--url", url.format(f"127.0.0.1:{served.port}"), "status")
    assert (ran.code, ran.err) == (0, "")


def test_the_credentials_of_a_url_are_not_passed_on(served, jobctl):
    ran = jobctl("--url", f"http://ops:hidden@127.0.0.1:{served.port}", "ui", "--print")
    assert ran.text.startswith(served.url)


@pytest.mark.parametrize("verb", ["get", "cancel", "delete", "retry", "logs", "wait", "why"])
def test_an_empty_reference_is_no_job(jobctl: InProcess, verb: str) -> None:
    jobctl("job", "create", "one", "-t", "command", "true", code=0)
    ran = jobctl("job", verb, "", code=64)
    assert "is empty" in ran.err


def test_full_disk_is_70_at_once(served: Facade, jobctl: InProcess) -> None:
    served.node.replica.broken = ReadOnly("the disk is full", remedy="Make room.")
    ran = jobctl("run", "--", "true", code=70)
    assert "the disk is full\n  Make room." in ran.err


@pytest.mark.slow
def test_kv_events_tokens_and_api(served: Facade, jobctl: InProcess, tmp_path: Path) -> None:
    jobctl("kv", "put", "app/a b", "x", code=64)
    revision = jobctl("kv", "put", "app/k", "v1", "--create").text.strip()
    jobctl("kv", "put", "app/k", "v2", "--create", code=76)
    file = tmp_path / "value"
    file.write_bytes(b"\x00\xff")
    jobctl("kv", "put", "app/k", f"@{file}", "--if-match", revision, code=0)
    assert jobctl("kv", "get", "app/k").out == b"\x00\xff"
    assert jobctl("kv", "list", "app", "-o", "name").out == b"kv/app/k\n"
    assert jobctl("kv", "list").text.split() == ["NAMESPACE", "KEYS", "app", "1"]
    jobctl("kv", "delete", "app/k", "--if-match", "1", code=76)
    jobctl("kv", "delete", "app/k", code=0)
    jobctl("kv", "get", "app/k", code=66)

    emitted = jobctl("event", "emit", "order:made", "--data", '{"n":1}').text.strip()
    listed = jobctl("event", "list", "--type", "order:*", "-o", "name").text
    assert listed == f"event/{emitted}\n"

    minted = jobctl("token", "create", "ci", "--scope", "read", "--ttl", "1h").text.strip()
    jobctl("--token", minted, "status", code=0)
    assert minted.split("_")[2] not in jobctl("token", "list").text
    jobctl("token", "revoke", minted.split("_")[1], code=0)
    jobctl("--token", minted, "status", code=77)

    body = json.loads(jobctl("api", "GET", "/jobs?limit=1&state=failed").out)
    assert body == {"items": [], "next_cursor": None}
    posted = jobctl("api", "post", "/events", "-d", '{"type":"x"}')
    assert "id" in json.loads(posted.out)
    jobctl("api", "GET", "/nothing", code=66)


def test_status_warns_of_other_time_zones(
    served: Facade, jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert not jobctl("status").err
    status = msgspec.structs.replace(
        served.node.gateway.status(), zone_data="2026b", zone_data_of_others={"n2": "2025b"}
    )
    monkeypatch.setattr(served.node.gateway, "status", lambda: status)
    said = jobctl("status").err
    assert "different time zone data: 2026b here, 2025b at n2" in said
    assert "[mixed_time_zone_data]" in said


def test_status_in_its_forms(jobctl: InProcess) -> None:
    assert b"slots_total" in jobctl("status").out
    assert json.loads(jobctl("status", "-o", "json").out)["name"] == "n1"
    assert jobctl("status", "-o", "name").out == b"node/n1\n"


def test_discovery_order(tmp_path: Path) -> None:
    def node(folder: Path, url: str, token: str) -> Path:
        (folder / "run").mkdir(parents=True)
        (folder / "run" / "node.json").write_text(json.dumps({"url": url}))
        (folder / "admin.token").write_text(token + "\n")
        return folder

    def found(env: dict[str, str], **given: str) -> tuple[str, str | None]:
        _, (url,), token, *_ = discover(Given(**given), env)
        return url, token

    home = tmp_path / "home"
    config = home / ".config" / "jobd" / "config.toml"
    config.parent.mkdir(parents=True)
    env = {"HOME": str(home)}
    assert found(env) == (DEFAULT_URL, None)
    runtime = tmp_path / "runtime"
    (runtime / "jobd").mkdir(parents=True)
    pointed = node(tmp_path / "pointed", "http://pointed:1", "t-pointed")
    (runtime / "jobd" / "node.json").write_text(json.dumps({"data": str(pointed)}))
    env["XDG_RUNTIME_DIR"] = str(runtime)
    assert found(env) == ("http://pointed:1", "t-pointed")
    far = '[contexts.far]\nurls = ["http://far:1"]\ntoken = "t-far"\n'
    config.write_text(far)
    assert found(env) == ("http://pointed:1", "t-pointed")
    config.write_text(f'current = "far"\n{far}')
    assert found(env) == ("http://far:1", "t-far")
    assert found({**env, "JOBD_CONTEXT": "local"}) == ("http://pointed:1", "t-pointed")
    env["JOBD_DATA"] = str(node(tmp_path / "data", "http://data:1", "t-data"))
    assert found(env) == ("http://data:1", "t-data")
    given = str(node(tmp_path / "given", "http://given:1", "t-given"))
    assert found(env, data=given) == ("http://given:1", "t-given")
    assert found(env, context="far") == ("http://far:1", "t-far")
    assert found(env, context="far", token="t") == ("http://far:1", "t")
    env["JOBD_URL"] = "http://env:1"
    assert found(env) == ("http://env:1", None)
    assert found(env, url="http://flag:1", token="t") == ("http://flag:1", "t")
    assert found(env, url="http://data:1") == ("http://data:1", "t-data")
    assert found(env, url="http://far:1") == ("http://far:1", "t-far")
    assert found(env, data=given) == ("http://given:1", "t-given")
    with pytest.raises(JobdError, match="no context 'near'"):
        found(env, context="near")
    config.write_text("url = ")
    with pytest.raises(JobdError, match=r"config\.toml"):
        found({"HOME": str(home)})


def test_named_directory_without_a_node_is_not_another_node(tmp_path: Path) -> None:
    with pytest.raises(JobdError, match="no node is running in") as caught:
        discover(Given(data=str(tmp_path)), {"HOME": "/nowhere"})
    assert of_error(caught.value) == 69
    (tmp_path / "lock").write_text(f"{os.getpid()}\n")  # as one that forms a cluster
    with pytest.raises(JobdError, match="is not accepting requests yet"):
        discover(Given(data=str(tmp_path)), {"HOME": "/nowhere"})


@pytest.mark.slow
def test_imports_nothing_heavy() -> None:
    script = (
        "import sys; from jobd.cli.__main__ import cli; commands = list(cli.commands.values());"
        "heavy = {'aiohttp','asyncio','zmq','pykka','msgspec',"
        "'msgpack','yaml','jsonschema','prometheus_client','rich','tomllib'};"
        "print(len(commands) > 25, sorted(heavy & set(sys.modules)))"
    )
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, check=True)
    assert done.stdout.strip() == b"True []"


@pytest.mark.slow
def test_a_command_is_loaded_when_it_is_asked_for() -> None:
    script = (
        "import sys; from jobd.cli.__main__ import cli; cli.commands['token'];"
        "commands = {'jobd.cli.access.token', 'jobd.cli.jobs.job', 'jobd.cli.cluster.top'};"
        "print(*sorted(commands & set(sys.modules)))"
    )
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, check=True)
    assert done.stdout.strip() == b"jobd.cli.access.token"


def _environment(served: Facade) -> dict[str, str]:
    return os.environ | {"JOBD_URL": served.url, "JOBD_TOKEN": served.token}


def _run_sleep(served: Facade) -> tuple[subprocess.Popen[bytes], str, str]:
    """Start `jobctl run` and the attempt of its job; return it, the job and the attempt."""
    ctl = forked_jobctl(served).start("run", "--", "sleep", "60")
    while not (items := served.api("GET", "/jobs").json["items"]):
        time.sleep(0.01)
    attempt = served.do(served.node.start, items[0]["id"])
    served.do(served.node.write_log, attempt, b"up\n")
    assert ctl.stdout is not None
    assert ctl.stdout.readline() == b"up\n"
    return ctl, items[0]["id"], attempt


@pytest.mark.slow
def test_interrupt_cancels_the_job_and_keeps_following(served: Facade) -> None:
    ctl, job_id, attempt = _run_sleep(served)
    ctl.send_signal(signal.SIGINT)
    while not served.api("GET", f"/jobs/{job_id}").json["cancel_requested"]:
        time.sleep(0.01)
    served.do(served.node.write_log, attempt, b"cleaning\n")
    served.do(served.node.end, attempt, Ending("cancelled", "cancelled", signal=15))
    out, err = ctl.communicate(timeout=10)
    assert (ctl.returncode, out) == (130, b"cleaning\n")
    assert b"press Ctrl-C again to exit" in err


@pytest.mark.slow
def test_second_interrupt_leaves(served: Facade) -> None:
    ctl, job_id, _ = _run_sleep(served)
    ctl.send_signal(signal.SIGINT)
    assert ctl.stderr is not None
    assert b"cancelling" in ctl.stderr.readline()
    ctl.send_signal(signal.SIGINT)
    ctl.communicate(timeout=10)
    assert ctl.returncode == 130
    assert served.api("GET", f"/jobs/{job_id}").json["state"] == "running"


@pytest.mark.slow
@pytest.mark.parametrize("sent", [signal.SIGTERM, signal.SIGHUP])
def test_whoever_is_killed_says_that_the_job_goes_on(served: Facade, sent: signal.Signals) -> None:
    ctl, job_id, _ = _run_sleep(served)
    ctl.send_signal(sent)
    _, err = ctl.communicate(timeout=30)
    assert ctl.returncode == -sent
    assert err.decode().startswith(f"jobctl: job {job_id} continues in the background\n")
    assert not served.api("GET", f"/jobs/{job_id}").json["cancel_requested"]


@pytest.mark.slow
@pytest.mark.parametrize("sent", [signal.SIGTERM, signal.SIGINT])
def test_whoever_leaves_a_run_says_that_it_goes_on(served: Facade, sent: signal.Signals) -> None:
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    ctl = forked_jobctl(served).start("pipeline", "trigger", "demo", "--follow", stdout=None)
    while not (items := served.api("GET", "/runs").json["items"]):
        time.sleep(0.01)
    served.do(advance, served, items[0]["id"])
    assert ctl.stderr is not None
    assert b"with n=3" in ctl.stderr.readline()
    assert b"list" in ctl.stderr.readline()
    ctl.send_signal(sent)
    _, err = ctl.communicate(timeout=30)
    assert f"jobctl: run {items[0]['id']} continues in the background\n" in err.decode()
    assert ctl.returncode == (130 if sent == signal.SIGINT else -sent)


@pytest.mark.slow
@pytest.mark.parametrize("command", [["run"], ["job", "create", "j", "--wait"]])
def test_that_no_node_can_run_a_job_is_said_without_a_terminal(
    served: Facade, command: list[str]
) -> None:
    nowhere = "--set", "placement.labels.zone=moon"
    ctl = forked_jobctl(served).start(*command, *nowhere, "--", "true", stdout=None)
    assert ctl.stderr is not None
    said = [ctl.stderr.readline().decode() for _ in range(3)]
    job_id = served.api("GET", "/jobs").json["items"][0]["id"]
    assert said[:2] == [
        f"jobctl: queued ({'j' if 'j' in command else 'true'}, job/{job_id})\n",
        "  no node meets the job's requirements\n",
    ]
    assert "zone" in said[2]
    served.api("POST", f"/jobs/{job_id}/cancel")
    _, more = ctl.communicate(timeout=30)
    assert (ctl.returncode, b"no node" in more) == (130, False)


@pytest.mark.slow
def test_interrupted_follower_leaves_the_job(served: Facade) -> None:
    job_id = served.api("POST", "/jobs", {"name": "j", "type": "command", "cmd": "x"}).json["id"]
    attempt = served.do(served.node.start, job_id)
    served.do(served.node.write_log, attempt, b"up\n")
    ctl = forked_jobctl(served).start("job", "logs", "-f", job_id)
    assert ctl.stdout is not None
    assert ctl.stdout.readline() == b"up\n"
    ctl.send_signal(signal.SIGINT)
    _, err = ctl.communicate(timeout=10)
    assert ctl.returncode == 130
    assert f"job logs -f {job_id}" in err.decode()
    assert not served.api("GET", f"/jobs/{job_id}").json["cancel_requested"]


@pytest.mark.slow
def test_closed_pipe_is_quiet(served: Facade) -> None:
    job_id = served.api("POST", "/jobs", {"name": "j", "type": "command", "cmd": "x"}).json["id"]
    served.do(served.node.run, job_id, out=b"line\n" * 100_000)
    line = f"{sys.executable} -m jobd.cli job logs {job_id} | head -n 1"
    done = subprocess.run(["sh", "-c", line], env=_environment(served), capture_output=True)
    assert (done.stdout, done.stderr) == (b"line\n", b"")


@pytest.mark.parametrize("option", ["url", "data", "context", "token"])
def test_an_empty_place_is_not_another_node(option: str) -> None:
    """A variable that is not set, in a script that changes something there."""
    with pytest.raises(JobdError, match=f"--{option} is empty"):
        discover(Given(**{option: ""}), {"HOME": "/nowhere"})


def test_commas_alone_name_no_node() -> None:
    with pytest.raises(JobdError, match="does not contain a node URL"):
        discover(Given(), {"HOME": "/nowhere", "JOBD_URL": " , "})


def test_a_trigger_is_listed_with_what_it_refused(jobctl: InProcess, served: Facade) -> None:
    trigger = {"webhook": {"path": "in", "auth": {"scheme": "none"}}, "emit": "got:it"}
    assert served.api("PUT", "/triggers/t", trigger).status == 200
    for body in (b"{}", b"{"):
        headers = {"Content-Type": "application/json"}
        served.api("POST", "/webhooks/in", body, headers=headers, token=None)
    head, row = jobctl("trigger", "list").text.splitlines()
    assert head.split()[-3:] == ["FIRES", "LAST", "REFUSED"]
    assert "  1  " in row
    assert "1: the body is not JSON" in row


def test_the_first_sentence_of_a_command_is_shown_whole(
    jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    said = " ".join(jobctl("schedule", "--help").text.split())
    assert "Show a schedule's next run times, including the local time in its time zone." in said
