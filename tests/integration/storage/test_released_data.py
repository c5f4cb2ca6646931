"""A data directory of an earlier release opens whole, and what waited in it goes on."""

from __future__ import annotations

import json
import os
import re
import ssl
import time
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

import pytest

from actors.core.security.invite_text import parse_person_invite
from jobd.dev.free_port import free_port
from jobd.files.workspaces.local_workspace import LocalWorkspace
from tests.environments.upgrade.releases import COMMITS, unpack
from tests.integration.access.conftest import public_url
from tests.integration.access.https import fetch
from tests.integration.hooks.receiver import receiving
from tests.integration.job_files.conftest import artifacts, succeeded
from tests.integration.node_process import NodeProcess, until
from tests.integration.servers.servers import Server
from tests.integration.storage.released_data import (
    ALLOWED,
    CACHED,
    DOCKERFILE,
    RELEASED,
    VOLUME,
    WEIGHTS,
)
from tests.support.jobctl import Jobctl, Laptop

VERSIONS = [*reversed(COMMITS), "format_2"]
NO_CHECK_TIME = 0x200000  # OpenSSL's flag; the node's clock stays at the day of the release


class Opened(NamedTuple):
    """A node on the directory, and what the release noted about it."""

    node: NodeProcess
    ids: dict[str, str]
    answers: dict[str, Any]


@pytest.fixture(scope="module", params=VERSIONS)
def opened(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Opened]:
    place = tmp_path_factory.mktemp(request.param)
    unpack(RELEASED / f"{request.param}.tar.xz", place)
    noted = json.loads((place / "noted.json").read_text())
    for path, modified in noted.get("times", {}).items():
        os.utime(place / path, ns=(modified, modified), follow_symlinks=False)
    clock = place / "clock"  # it is opened five minutes after it was made: nothing is too old
    clock.write_text(str(noted["made_ms"] + 300_000 - time.time_ns() // 1_000_000))
    node = NodeProcess(place / "data")
    if "invite" in noted["ids"]:
        node.environment["JOBD_CFG_NODE__NAME"] = "data"
        node.environment["JOBD_CFG_HTTP__PUBLIC"] = f"127.0.0.2:{free_port()}"
    node.program = ("-m", "tests.integration.bad_input.stepped", str(clock))
    try:
        yield Opened(node.start(), noted["ids"], noted["answers"])
    finally:
        node.end()


def differences(then: Any, now: Any, path: str = "$") -> Iterator[str]:
    """Yield what an answer had and has no more; it may have gained fields."""
    if isinstance(then, dict) and isinstance(now, dict):
        for key, value in then.items():
            if key == "message" and ".reasons[" in path:  # text for people, which may be reworded
                yield from differences(bool(value), bool(now.get(key)), f"{path}.{key}")
            elif key == "expires_at" and "was_lost" in then:  # a folder gains its node's downtime
                yield from differences(value, min(value, now[key]), f"{path}.{key}")
            elif key == "stays_longer":  # more results stay after their date, and never fewer
                yield from differences(value, value and now[key], f"{path}.{key}")
            elif key == "result_limits" and not value:  # only a result that stays longer has any
                stays = any(each["stays_longer"] for each in now["kept"])
                yield from differences(value, [] if stays else now[key], f"{path}.{key}")
            elif key == "checkpoint" and "workspace" in then and value == {"folder": True}:
                yield from differences(None, now.get(key), f"{path}.{key}")  # no longer implied
            elif key == "shell" and ".spec.jobs." in path:  # an added key keeps its meaning
                yield from differences(f"#!/bin/sh\n{value}", now.get(key), f"{path}.{key}")
            elif key == "ignore" and path == "$.spec":  # added codes follow the author's own
                yield from differences(value, now[key][: len(value)], f"{path}.{key}")
            elif key != "lag_seconds":  # it grows with the clock
                yield from differences(value, now.get(key, "nothing"), f"{path}.{key}")
    elif isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        for i, value in enumerate(then):
            yield from differences(value, now[i], f"{path}[{i}]")
    elif then != now:
        yield f"{path}: {then!r} is {now!r}"


def test_every_answer_is_as_it_was(opened: Opened) -> None:
    found = {path: opened.node.call("GET", path) for path in opened.answers}
    lost = [
        f"{path} {difference}"
        for path, then in opened.answers.items()
        for difference in differences(then, found[path])
    ]
    assert not lost


def test_the_end_that_its_job_supervisor_wrote_down_counts(opened: Opened) -> None:
    job = opened.node.ended(opened.ids["left"])
    assert (job["state"], job["attempt"]) == ("succeeded", 1)
    assert [record["text"] for record in opened.node.logs(opened.ids["left"])] == ["end\n"]


def test_what_waited_goes_on(opened: Opened) -> None:
    node, run = opened.node, opened.ids["waiting"]
    node.call("POST", f"/runs/{run}/gates/approval", {"approve": True})
    assert node.call("GET", f"/runs/{run}?wait=60s")["state"] == "succeeded"
    node.call("POST", "/events", {"type": "order:placed", "data": {"n": 8}})
    until(lambda: len(node.call("GET", "/jobs?name=on-order&state=succeeded")["items"]) == 2)


def test_its_secrets_open(opened: Opened) -> None:
    shell = 'test "$PASSWORD" = swordfish'
    job = opened.node.submit(shell=shell, environment={"PASSWORD": {"secret": "password"}})
    assert opened.node.ended(job)["state"] == "succeeded"


def since(version):
    return pytest.mark.parametrize("opened", VERSIONS[: VERSIONS.index(version) + 1], indirect=True)


def outputs(node, name):
    """Return the outputs of the jobs of a name that have succeeded."""
    jobs = node.call("GET", f"/jobs?name={name}&state=succeeded")["items"]
    return [node.call("GET", f"/jobs/{job['id']}/output") for job in jobs]


@since("0.1.0")
def test_its_topics_and_groups_continue_at_their_offsets(opened):
    node = opened.node
    before = outputs(node, "summing")
    record = {"partition": 0, "data": "new"}
    placed = node.call("POST", "/streams/orders/records", {"records": [record]})
    assert [each["offset"] for each in placed["items"]] == [3]
    until(lambda: len(outputs(node, "summing")) > len(before))
    assert outputs(node, "summing") == [[3], *before]
    shares = node.call("PUT", "/streams/orders/groups/billing/members/second", {})["partitions"]
    assert {share["partition"]: share["offset"] for share in shares} == {0: 2, 1: 0}


@since("0.1.0")
def test_its_modules_and_registrations_run(opened):
    node = opened.node
    node.call("POST", "/events", {"type": "refund:paid", "data": {"n": 4}})
    assert until(lambda: outputs(node, "on-refund")) == [8]
    job = node.submit(name="again", type="js", module="setup.js")
    assert node.ended(job)["state"] == "succeeded"
    assert outputs(node, "again") == [42]


@since("0.2.0")
def test_its_artifacts_can_be_downloaded_and_passed_on(opened):
    node, trained = opened.node, opened.ids["trained"]
    assert artifacts(node, trained) == {"model/weights": WEIGHTS}
    spec = {"files": [{"job": trained}], "artifacts": ["copy"]}
    job = succeeded(node, node.submit(shell="test -d model/empty && cp model/latest copy", **spec))
    assert artifacts(node, job) == {"copy": WEIGHTS}


@since("0.2.0")
def test_its_python_pipeline_runs_with_its_files(opened):
    node = opened.node
    run = node.call("POST", "/pipelines/evaluate/trigger", {})["run_id"]
    (step,) = node.call("GET", f"/runs/{run}?wait=60s")["graph"]
    assert node.call("GET", f"/jobs/{succeeded(node, step['job'])}/output") == 7


@since("0.2.0")
def test_its_authority_signs_for_a_new_address_where_its_invite_works(opened):
    invite, authority = parse_person_invite(opened.ids["invite"]), opened.answers["/cluster/ca"]
    trusting = ssl.create_default_context(cadata=authority["certificate"])
    trusting.verify_flags |= NO_CHECK_TIME

    def is_served():
        with suppress(OSError):
            return fetch(f"{public_url(opened.node)}/healthz", context=trusting)

    until(is_served)
    body = {"id": invite.id, "secret": invite.secret.hex(), "token_hash": "a" * 64, "key": "b" * 64}
    url = f"{public_url(opened.node)}/api/v1/invites/accept"
    status, answer = fetch(url, body=body, context=trusting)
    assert (status, answer.get("token_id")) == (200, invite.id)


@since("0.3.0")
def test_jobs_read_its_dataset(opened):
    node = opened.node
    job = succeeded(node, node.submit(shell="grep pe words/fruit", files=CACHED["files"]))
    assert [record["text"] for record in node.logs(job)] == ["pear\n"]


@since("0.3.0")
def test_its_cached_result_is_reused_with_the_same_shell_and_umask(opened):
    """A script that stops at its first failure must not get the result of one that went on."""
    as_then = {"shell": None, "cmd": "/bin/sh", "args": ["-c", CACHED["shell"]], "umask": "077"}
    node, random = opened.node, opened.answers[f"/jobs/{opened.ids['cached']}/output"]
    job = succeeded(node, node.submit(**CACHED | as_then))
    assert node.call("GET", f"/jobs/{job}/output") == random
    assert artifacts(node, job) == {"sorted": b"apple\npear\n"}


@since("0.3.0")
def test_its_server_starts_for_a_request(opened):
    server = Server(opened.node, "site")
    assert server.request("GET", "/page").body == b"hello"
    server.delete()


@since("0.3.0")
def test_its_durable_function_resumes_and_repeats_no_child(opened):
    node = opened.node
    job = succeeded(node, opened.ids["durable"])
    assert node.call("GET", f"/jobs/{job}/output") == ["4.5 g", "5.5 kg", "6.5 g"]
    assert sorted(outputs(node, "weigh")) == ["4.5 g", "5.5 kg", "6.5 g"]


@since("0.4.0")
def test_its_held_job_continues_from_its_checkpoint(opened):
    node, held = opened.node, opened.ids["held"]
    assert Jobctl(node.data)("job", "release", held).code == 0
    assert node.call("GET", f"/jobs/{succeeded(node, held)}/output") == 40


@since("0.4.0")
def test_its_failed_job_is_resumed_from_its_checkpoint(opened):
    node = opened.node
    assert Jobctl(node.data)("job", "retry", opened.ids["crashed"], "--resume").code == 0
    assert until(lambda: outputs(node, "crashed")) == [40]


@since("0.4.0")
def test_its_kept_folder_can_be_downloaded(opened, tmp_path):
    download = ("job", "download", opened.ids["kept"], "--folder", "--to", str(tmp_path))
    ran = Jobctl(opened.node.data)(*download)
    assert ran.code == 0, ran.err
    assert (tmp_path / "notes").read_text() == "half\n"


@since("0.4.0")
def test_the_schedule_of_its_app_runs(opened):
    node = opened.node
    node.call("POST", "/schedules/shop-total/fire", {})
    assert until(lambda: outputs(node, "shop-total")) == ["7 EUR"]


@since("0.5.0")
def test_its_held_resumable_job_continues_in_its_working_directory(opened):
    node, held = opened.node, opened.ids["resumable"]
    assert Jobctl(node.data)("job", "release", held).code == 0
    assert node.call("GET", f"/jobs/{succeeded(node, held)}/output") == 42


@since("0.5.0")
def test_the_files_that_its_successful_job_left_can_be_downloaded(opened, tmp_path):
    download = ("job", "download", opened.ids["uncollected"], "--folder", "--to", str(tmp_path))
    ran = Jobctl(opened.node.data)(*download)
    assert ran.code == 0, ran.err
    assert (tmp_path / "notes").read_text() == "whole\n"


@since("0.5.0")
def test_its_deployed_app_runs_the_queued_call_and_a_new_call(opened):
    node = opened.node
    new = node.call("POST", "/apps/texts/functions/measure", {"args": [["new"]]})["id"]
    for call, lengths in ((opened.ids["call"], [6]), (new, [3])):
        assert node.call("GET", f"/jobs/{succeeded(node, call)}/output") == lengths
    node.call("PUT", "/apps/texts", {"bases": [], "functions": {}})
    assert node.call("POST", "/apps/texts/rollback", {"version": 1})["version"]["restores"] == 1
    again = node.call("POST", "/apps/texts/functions/measure", {"args": [["again"]]})["id"]
    assert node.call("GET", f"/jobs/{succeeded(node, again)}/output") == [5]


@since("0.5.0")
def test_applying_its_specs_again_changes_nothing_until_a_file_is_gone(opened):
    specs = opened.node.data.with_name("specs")

    def results():
        options = ("--set", "specs", "--prune", "--yes", "-o", "json")
        ran = Jobctl(opened.node.data)("apply", "-f", str(specs), *options)
        assert ran.code == 0, ran.err
        assert "again" not in ran.err
        return {item["name"]: item["result"] for item in json.loads(ran.out)["items"]}

    unchanged = dict.fromkeys(("once", "leap", "on-return", "build", "pager"), "unchanged")
    assert results() == unchanged
    (specs / "hook.yaml").unlink()
    assert results() == unchanged | {"pager": "deleted"}
    schedule = specs / "schedule.yaml"
    schedule.write_text(schedule.read_text().replace("cron: 0 0 29 2 *", "event: leap"))
    assert results()["leap"] == "created"
    assert "leap" not in [each["name"] for each in opened.node.call("GET", "/schedules")["items"]]


@since("0.6.0")
def test_its_saved_job_runs(opened):
    assert Jobctl(opened.node.data)("trigger", "run", "greet").code == 0
    assert until(lambda: outputs(opened.node, "greet")) == [3]


@since("0.6.0")
def test_its_kept_job_has_its_artifacts_after_their_date(opened):
    assert artifacts(opened.node, opened.ids["for_good"]) == {"model": b"best\n"}


@since("0.6.0")
def test_both_versions_of_its_app_run(opened):
    node = opened.node

    def price():
        call = node.call("POST", "/apps/prices/functions/price", {})["id"]
        return node.call("GET", f"/jobs/{succeeded(node, call)}/output")

    assert price() == 60
    assert Jobctl(node.data)("app", "rollback", "prices").code == 0
    assert price() == 5


@since("0.6.0")
def test_its_waiting_step_gets_its_event(opened):
    opened.node.call("POST", "/events", {"type": "invoice:paid"})
    run = opened.node.call("GET", f"/runs/{opened.ids['unpaid']}?wait=60s")
    assert run["state"] == "succeeded"


@since("0.7.0")
def test_its_schedules_keep_their_usual_node_and_their_pause(opened):
    node = opened.node
    succeeded(node, node.call("POST", "/schedules/backup/fire", {})["id"])
    assert node.call("GET", "/schedules/backup")["health"]["usual_node"] == "data"
    assert node.call("GET", "/schedules/resting")["state"] == "paused"
    assert Jobctl(node.data)("resume", "resting").code == 0
    assert node.call("GET", "/schedules/resting")["state"] != "paused"


@since("0.7.0")
def test_its_saved_build_still_has_its_folder(opened):
    node = opened.node
    build = node.call("GET", "/triggers/image")["spec"]["backend"]["build"]
    job = succeeded(node, node.submit(shell="cat Dockerfile", files=[{"set": build["set"]}]))
    assert "".join(record["text"] for record in node.logs(job)) == DOCKERFILE


@since("0.7.0")
def test_a_job_of_its_map_runs_again_as_a_group(opened):
    node = opened.node
    again = node.call("POST", f"/jobs/{opened.ids['group']}/retry", {})["id"]
    assert node.call("GET", f"/jobs/{succeeded(node, again)}/output")["values"] == [49]


@since("0.7.0")
def test_its_failure_still_needs_attention(opened):
    assert "broken" in [item["name"] for item in opened.node.call("GET", "/attention")["items"]]


@since("0.7.0")
def test_its_narrow_token_starts_the_saved_job_that_finds_its_volume(opened, tmp_path):
    node, volume = opened.node, tmp_path / VOLUME
    volume.mkdir(parents=True)
    (volume / "lines").write_text("\n")
    node.stop()
    node.environment["HOME"] = str(tmp_path)
    as_service = {"Authorization": f"Bearer {opened.ids['token']}"}
    job = node.start().call("POST", "/triggers/tally/fire", {}, as_service)["id"]
    assert node.call("GET", f"/jobs/{succeeded(node, job)}/output") == 2


@since("0.8.0")
def test_its_workspace_keeps_the_newest_model_and_gets_edits_and_deletions(opened):
    birds = opened.node.data.with_name("birds")
    LocalWorkspace(birds).adopt(opened.ids["workspace"])  # as you confirm that it has moved
    (birds / "labels").write_text("raven\n")
    (birds / "draft").unlink()
    reading = ("sh", "-c", "cat model labels rate; test ! -e draft")
    ran = Laptop(opened.node, birds)("run", "--workspace", ".", "--", *reading, code=0)
    assert ran.text == "second\nraven\n1\n"
    assert (birds / "model").read_text() == "first\n"


@since("0.8.0")
def test_its_notices_are_shown_unless_they_are_ignored(opened):
    jobctl = Jobctl(opened.node.data)
    for name in ("warned", "warned_run"):
        assert "[unmatched_artifacts]" in jobctl("get", opened.ids[name], code=0).both
    assert "[unmatched_artifacts]" not in jobctl("get", opened.ids["silenced"], code=0).both


@since("0.4.0")
def test_its_alert_sends_messages(opened):
    node = opened.node
    node.call("DELETE", "/hooks/tell")  # another program may have its receiver's port by now
    with receiving() as receiver:
        url = receiver.url.replace("http", "json").encode()
        node.call("PUT", "/secrets/alert-phone", url, {"Content-Type": "application/octet-stream"})
        node.stop()
        node.environment[ALLOWED] = "127.0.0.1/32"
        node.start().submit(name="watched", cmd="true", notify=True)
        until(lambda: any(b"watched succeeded" in came.body for came in receiver.came))


@since("0.9.0")
def test_its_results_stay_optional_until_it_gets_the_new_defaults(opened):
    def ended(name):
        started = node.call("POST", f"/{name}", {})
        path = f"/runs/{started['run_id']}" if "run_id" in started else f"/jobs/{started['id']}"
        return node.call("GET", f"{path}?wait=60s")["state"]

    node, starts = opened.node, ("triggers/optional/fire", "pipelines/warned/trigger")
    assert node.ended(opened.ids["optional"])["state"] == "succeeded"
    assert [ended(name) for name in starts] == ["succeeded"] * 2
    jobctl = Jobctl(node.data)
    line = re.search("`jobctl (new-defaults .*?)`", jobctl("status").both)[1]
    jobctl(*line.split(), code=0)
    assert [ended(name) for name in starts] == ["failed"] * 2
