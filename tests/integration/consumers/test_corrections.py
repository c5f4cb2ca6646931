"""A corrected consumer replaces its waiting batches, and a command commits a part of its batch."""

from __future__ import annotations

import json
import re
import shlex
import sys

import pytest

from tests.integration.consumers.stream_triggers import consume, events, jobs, produce
from tests.integration.node_process import running, until

pytestmark = pytest.mark.sampled

NOWHERE = {"placement": {"labels": {"gpu": "rtx4080"}}}
JOBCTL = f"{shlex.quote(sys.executable)} -m jobd.cli"
# It appends each offset to a file, and commits it. The record `bad` ends it with the given command.
ONE_BY_ONE = """
while read -r record; do
  offset=$(echo "$record" | sed 's/.*"offset":\\([0-9]*\\).*/\\1/')
  case $record in *bad*) {on_bad};; esac
  echo $offset >> {ledger}
  echo '{{"commit": '$offset'}}' {into} "$JOBD_OUTPUT"
done < "$JOBD_INPUT"
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running(tmp_path_factory.mktemp("node") / "data", "--slots=4") as started:
        yield started


def values_in(ledger):
    return [json.loads(line)["data"] for line in ledger.read_text().splitlines()]


def is_caught_up(node, name):
    return node.call("GET", f"/streams/{name}/groups/{name}")["lag_records"] == 0


@pytest.mark.parametrize("concurrency", [1, 3])
def test_a_correction_replaces_the_batches_that_wait(node, tmp_path, concurrency):
    name, ledger = f"labels-{concurrency}", tmp_path / "ledger"
    stream = {"batch_size": 1, "concurrency": concurrency, "on_failure": "skip"}
    shell = f'cat "$JOBD_INPUT" >> {ledger}'
    produce(node, name, *range(5))
    consume(node, name, stream, shell=shell, **NOWHERE)
    until(lambda: len(jobs(node, name, "pending")) == concurrency)
    consume(node, name, stream, shell=shell, **NOWHERE)  # unchanged
    consume(node, name, stream | {"concurrency": 1}, shell=shell)
    until(lambda: is_caught_up(node, name))
    assert values_in(ledger) == [0, 1, 2, 3, 4]
    replaced = jobs(node, name, "cancelled")
    assert len(replaced) == concurrency
    assert "trigger has changed" in replaced[0]["detail"]
    health = until(lambda: node.call("GET", f"/triggers/{name}")["health"])
    assert health["failures"] == 0


def test_a_correction_replaces_a_batch_between_its_attempts(node, tmp_path):
    patient = {"retry": {"max_attempts": 2, "delay": "1h"}}
    produce(node, "typo", "a")
    consume(node, "typo", {}, shell="exit 1", **patient)
    until(lambda: jobs(node, "typo", "scheduled"))
    consume(node, "typo", {}, shell=f'cat "$JOBD_INPUT" > {tmp_path}/ledger', **patient)
    until(lambda: is_caught_up(node, "typo"))
    assert values_in(tmp_path / "ledger") == ["a"]


def test_a_smaller_batch_size_splits_the_batch_that_waits(node):
    produce(node, "smaller", *range(4))
    consume(node, "smaller", {"batch_size": 4}, shell="true", **NOWHERE)
    until(lambda: jobs(node, "smaller"))
    consume(node, "smaller", {"batch_size": 2}, shell="true", **NOWHERE)
    until(lambda: [job["batch"]["end"] for job in jobs(node, "smaller", "pending")] == [2])


def test_a_running_batch_and_a_held_batch_keep_their_spec(node, tmp_path):
    stream, go = {"batch_size": 1, "concurrency": 2}, tmp_path / "go"
    one_at_a_time = {"concurrency": {"key": "kept", "max": 1}}
    produce(node, "kept", "a", "b")
    consume(node, "kept", stream, shell=f"until [ -e {go} ]; do sleep 0.05; done", **one_at_a_time)
    until(lambda: jobs(node, "kept", "running") and len(jobs(node, "kept")) == 2)
    held = jobs(node, "kept")[1]["id"]
    node.call("POST", f"/jobs/{held}/hold")
    consume(node, "kept", stream, shell="true")
    go.touch()
    until(lambda: jobs(node, "kept", "succeeded"))
    assert len(jobs(node, "kept")) == 2 and not jobs(node, "kept", "cancelled")
    node.call("POST", f"/jobs/{held}/release")
    until(lambda: is_caught_up(node, "kept"))


@pytest.mark.parametrize(
    ("name", "on_bad", "into", "keys"),
    [
        ("exit", "exit 1", ">", {}),
        ("append", "exit 1", ">>", {}),
        ("text", "exit 1", ">>", {"output_format": "text"}),
        ("signal", "kill -9 $$", ">", {}),
    ],
)
def test_a_command_commits_through_its_output(node, tmp_path, name, on_bad, into, keys):
    ledger = tmp_path / "ledger"
    produce(node, name, *range(8), "bad", 9)
    shell = ONE_BY_ONE.format(on_bad=on_bad, ledger=ledger, into=into)
    consume(node, name, {"batch_size": 10}, shell=shell, **keys)
    assert [each["offset"] for each in events(node, "dead_lettered", name)] == [8]
    until(lambda: is_caught_up(node, name))
    assert ledger.read_text().split() == [*"01234567", "9"]


def test_a_batch_that_appends_its_commits_succeeds_without_a_warning(node, tmp_path):
    produce(node, "quiet", 0, 1, 2)
    consume(
        node, "quiet", {}, shell=ONE_BY_ONE.format(on_bad=":", ledger=tmp_path / "l", into=">>")
    )
    (job,) = until(lambda: jobs(node, "quiet", "succeeded"))
    assert node.job(job["id"])["notices"] == []


@pytest.mark.parametrize("mark", ["7", '"0"', "true"])
def test_a_wrong_commit_is_named_and_commits_nothing(node, mark):
    name = f"wrong-{len(mark)}"
    produce(node, name, "a")
    consume(node, name, {}, shell=f"""echo '{{"commit": {mark}}}' > "$JOBD_OUTPUT"; exit 1""")
    (letter,) = events(node, "dead_lettered", name)
    why = "the batch has the offsets 0 to 0" if mark == "7" else "an offset must be an integer"
    assert f"nothing was committed, because {why}" in letter["detail"]


@pytest.mark.parametrize("given", ["JOBD_URL", "JOBD_TOKEN"])
def test_jobctl_in_a_command_says_how_to_get_an_address_and_a_token(node, given):
    name = given.lower().replace("_", "-")
    shell = f"{JOBCTL} stream commit && {JOBCTL} stream produce {name}-next <$JOBD_INPUT"
    half = {given: node.url if given == "JOBD_URL" else "jobd_token"}
    stream = {"on_failure": "pause"}
    produce(node, name, "a")
    produce(node, f"{name}-next")
    consume(node, name, stream, shell=shell, environment=half, retry={"max_attempts": 1})
    (paused,) = events(node, "paused", name)
    said = "".join(record["text"] for record in node.logs(paused["job"]))
    assert "gets neither the node's address nor a token" in said and "$JOBD_OUTPUT" in said

    scopes = re.findall(r"--scope (\w+)", said)
    token = node.call("POST", "/tokens", {"name": name, "scopes": scopes})["token"]
    node.call(
        "PUT", f"/secrets/{name}", token.encode(), {"Content-Type": "application/octet-stream"}
    )
    both = {"JOBD_URL": node.url, "JOBD_TOKEN": {"secret": name}}
    consume(node, name, stream, shell=shell, environment=both)
    node.call("POST", f"/triggers/{name}/resume")
    again = until(lambda: jobs(node, name)[1:])[0]["id"]
    assert node.ended(again)["state"] == "succeeded", str(node.logs(again, attempt=1))
