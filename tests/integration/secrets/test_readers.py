"""What a token with only `read` gets of jobs that have credentials, on a real node."""

from __future__ import annotations

import base64
import copy
import json
from collections.abc import Iterator
from itertools import product

import pytest

from jobd.api.table import ROUTES
from tests.integration.job_files.conftest import fetch
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.integration.secrets.helpers import log_of, put, with_secret

PASSWORD = "correct-horse-battery"
LARGE = """printf '{"db": "%s", "pad": "%060000d"}' "$TOKEN" 0 | tee run.log >"$JOBD_OUTPUT" """


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("node") / "data") as started:
        put(started, "db", PASSWORD)
        yield started


def with_scopes(node: NodeProcess, *scopes: str) -> NodeProcess:
    other = copy.copy(node)
    other.token = node.call("POST", "/tokens", {"name": "guest", "scopes": scopes})["token"]
    return other


def test_a_credential_in_a_variable_is_masked_and_fails_no_job(node):
    variables = {"PGPASSWORD": PASSWORD, "MODEL": "meta-llama/Llama-3.1-8B"}
    script = 'echo "$PGPASSWORD $MODEL"; echo "\\"$PGPASSWORD\\"" >"$JOBD_OUTPUT"'
    job_id = node.submit(shell=script, environment=variables)
    assert node.ended(job_id)["state"] == "succeeded"
    assert log_of(node, job_id).strip() == "*** meta-llama/Llama-3.1-8B"


def test_the_private_key_in_a_key_file_is_masked(node):
    lines = [base64.b64encode(bytes(range(n, n + 48))).decode() for n in range(0, 200, 50)]
    key = "\n".join(["-----BEGIN PRIVATE KEY-----", *lines, "-----END PRIVATE KEY-----", ""])
    put(node, "key", json.dumps({"project_id": "my-shop-project", "private_key": key}))
    code = "import json, os; k = json.loads(os.environ['KEY']); print(k, k['private_key'])"
    job_id = node.submit(cmd="python3", args=["-c", code], environment={"KEY": {"secret": "key"}})
    assert node.ended(job_id)["state"] == "succeeded"
    log = log_of(node, job_id)
    assert "my-shop-project" in log
    assert [line for line in lines if line[:8] in log or line[-8:] in log] == []


def test_a_string_from_a_key_file_in_an_output_fails_no_job(node):
    key_id = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b"
    put(node, "account", json.dumps({"private_key_id": key_id, "project_id": "my-shop-project"}))
    variables = {"KEY": {"secret": "account"}}
    script = f'''echo '{{"signed_by": "{key_id}"}}' | tee "$JOBD_OUTPUT"'''
    part = node.submit(shell=script, environment=variables)
    whole = node.submit(shell='echo "$KEY" >"$JOBD_OUTPUT"', environment=variables)
    assert [node.ended(each)["state"] for each in (part, whole)] == ["succeeded", "failed"]
    assert key_id not in log_of(node, part)


def test_a_private_key_from_a_key_file_in_an_output_fails_its_job(node):
    pem = "-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2VwBCIEIHello\n-----END PRIVATE KEY-----\n"
    put(node, "signer", json.dumps({"private_key": pem, "project_id": "my-shop-project"}))
    script = """echo '"MC4CAQAwBQYDK2VwBCIEIHello"' >"$JOBD_OUTPUT\""""
    job = node.submit(shell=script, environment={"KEY": {"secret": "signer"}})
    assert node.ended(job)["reason"] == "output"


def test_the_files_of_a_job_with_secrets_are_withheld_from_a_reader(node):
    reader, submitter = with_scopes(node, "read"), with_scopes(node, "read", "run")
    secret = with_secret(node, LARGE, artifacts=["run.log"])
    plain = node.submit(shell=f"TOKEN=none; {LARGE}", artifacts=["run.log"])
    small = with_secret(node, 'echo 7 >"$JOBD_OUTPUT"')
    assert {node.ended(each)["state"] for each in (secret, plain, small)} == {"succeeded"}

    def statuses(client: NodeProcess, job_id: str) -> set[int]:
        digest = node.call("GET", f"/jobs/{job_id}/results")["items"][0]["set"]
        chunks = json.dumps({"digests": [digest]}).encode()
        paths = dict.fromkeys(("output", "outcome", "artifacts/output", "files/run.log", "archive"))
        asked = (paths | {"chunks": chunks, "results/chunks": b'{"tasks": [{"task": 0}]}'}).items()
        return {fetch(client, f"/jobs/{job_id}/{path}", body)[0] for path, body in asked}

    assert statuses(reader, secret) == {403}
    assert statuses(submitter, secret) == statuses(reader, plain) == {200}
    assert b"scope run" in fetch(reader, f"/jobs/{secret}/archive")[2]
    assert reader.call("GET", f"/jobs/{secret}/files")["items"][0]["path"] == "run.log"
    assert reader.call("GET", f"/jobs/{small}/output") == 7
    assert reader.call("GET", f"/jobs/{small}/outcome")["result"] == 7


@pytest.mark.parametrize("has_secret", [False, True])
def test_later_steps_are_withheld_only_after_a_large_output_of_a_job_with_secrets(node, has_secret):
    secret = {"environment": {"TOKEN": {"secret": "db"}}}
    dump = {"type": "command", "shell": LARGE} | (secret if has_secret else {})
    later = {"type": "command", "shell": 'echo 7 | tee a >"$JOBD_OUTPUT"', "needs": ["dump"]}
    steps = {"dump": {"pipeline": "dump"}, "kept": later | {"artifacts": ["a"]}}
    steps["own"] = later | secret
    for name, jobs in {"dump": {"dump": dump}, "later": steps}.items():
        node.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": jobs})
    run_id = node.call("POST", "/pipelines/later/trigger", {})["run_id"]
    assert node.call("GET", f"/runs/{run_id}?wait=50s")["state"] == "succeeded"
    ids = {job["step"]: job["id"] for job in node.call("GET", f"/jobs?run={run_id}")["items"]}
    paths = [f"/jobs/{ids['kept']}/{each}" for each in ("source", "archive", "output")]
    paths.append(f"/jobs/{ids['own']}/output")
    for client, is_refused in ((with_scopes(node, "read"), has_secret), (node, False)):
        assert {fetch(client, path)[0] for path in paths} == {403 if is_refused else 200}
        (row,) = client.call("GET", f"/jobs/compare?job={ids['kept']}")["items"]
        assert bool(row["results"]) != is_refused


def test_a_step_is_withheld_after_one_large_output_among_several_tasks(node):
    script = f"""if [ "$JOBD_TASK_INDEX" = 0 ]; then echo 7 >"$JOBD_OUTPUT"; else {LARGE}; fi"""
    dump = {"type": "command", "shell": script, "environment": {"TOKEN": {"secret": "db"}}}
    node.call("PUT", "/pipelines/tasks", {"name": "tasks", "jobs": {"dump": dump | {"tasks": 2}}})
    run_id = node.call("POST", "/pipelines/tasks/trigger", {})["run_id"]
    run = node.call("GET", f"/runs/{run_id}?wait=50s")
    assert (run["state"], run["withheld"]) == ("succeeded", True)


def leaks(client: NodeProcess, ids: list[str], *canaries: str) -> set[str]:
    """Return the operations that show a canary for some work, or in a list."""
    found = set()
    jobs = "&".join(f"job={job['id']}" for job in client.call("GET", "/jobs")["items"])
    queries = {"compare_jobs": [jobs], "get_job": ["", "output=true"]}
    for route in ROUTES:
        is_endless = route.operation in ("stream_events", "stream_changes")
        if route.method != "GET" or is_endless or not {"id"}.issuperset(route.parameters):
            continue
        if route.scope == "read":
            paths = {route.path.format(id=each) for each in ids}
            for path, query in product(paths, queries.get(route.operation, [""])):
                body = fetch(client, f"{path}?{query}")[2]
                if any(canary.encode() in body for canary in canaries):
                    found.add(route.operation)
    return found


def test_a_reader_gets_no_large_output_or_variable_from_later_work_or_the_history(tmp_path):
    variables = {"TOKEN": {"secret": "db"}, "PLAIN": "canary", "WITH_DOLLAR": "a:$canary"}
    dump = {"type": "command", "shell": LARGE, "environment": variables}
    copy_input = {"type": "command", "shell": 'cat "$JOBD_INPUT" >"$JOBD_OUTPUT"'}
    inner = {
        "inputs": {"type": "object", "properties": {"db": {"type": "string"}}},
        "jobs": {"use": {"type": "command", "cmd": "true", "args": ["${inputs.db}"]}},
    }
    outer = {
        "jobs": {
            "dump": {"pipeline": "source"},
            "copy": copy_input | {"input": {"db": "${steps.dump.output.all.db}"}},
            "inner": {"pipeline": "inner", "input": {"db": "${steps.copy.output.db}"}},
        },
        "outputs": {"db": "${steps.copy.output.db}"},
    }
    source = {"jobs": {"dump": dump}, "outputs": {"all": "${steps.dump.output}"}}
    with running(tmp_path / "data") as node:
        put(node, "db", PASSWORD)
        for name, spec in {"source": source, "inner": inner, "outer": outer}.items():
            node.call("PUT", f"/pipelines/{name}", spec | {"name": name})
        run_id = node.call("POST", "/pipelines/outer/trigger", {})["run_id"]
        reduce = {"strategy": "js", "code": "export const main = (ctx) => ctx.input"}
        broadcast = node.call("POST", "/broadcast", dump | {"name": "all", "reduce": reduce})
        assert broadcast["state"] == "succeeded"
        assert node.call("GET", f"/runs/{run_id}?wait=50s")["outputs"] == {"db": PASSWORD}
        body = {"from": "inner"}
        rerun = node.call("POST", f"/runs/{run_id}/rerun", body)["run_id"]
        assert node.call("GET", f"/runs/{rerun}?wait=50s")["state"] == "succeeded"

        reader, submitter = with_scopes(node, "read"), with_scopes(node, "read", "run")
        listed = node.call("GET", "/jobs")["items"] + node.call("GET", "/runs")["items"]
        ids = [broadcast["group_id"], *(each["id"] for each in listed)]
        assert leaks(reader, ids, PASSWORD, "canary") == set()
        assert leaks(submitter, ids[:1], PASSWORD) >= {"list_jobs", "get_broadcast"}
        assert reader.call("GET", f"/runs/{run_id}")["state"] == "succeeded"
        caller, grant = copy.copy(node), {"name": "caller", "only": ["pipeline/source"]}
        caller.token = node.call("POST", "/tokens", grant)["token"]
        own = caller.call("POST", "/pipelines/source/trigger", {})["run_id"]
        assert caller.call("GET", f"/runs/{own}?wait=50s")["outputs"]["all"]["db"] == PASSWORD

        node.stop()
        node.lower(TERMINAL_KEEP_S=1, FINISHED_KEEP_S=1).start()
        reader.url = submitter.url = node.url
        until(lambda: not node.call("GET", "/status")["jobs"])
        assert leaks(reader, ids, PASSWORD, "canary") == set()
        assert leaks(submitter, [run_id], PASSWORD) >= {"list_jobs", "get_run"}
        with pytest.raises(Refused, match="403"):
            reader.call("POST", "/query", {"sql": "from jobs"})
