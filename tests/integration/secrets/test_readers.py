"""What a token with only `read` gets of jobs that have credentials, on a real node."""

from __future__ import annotations

import base64
import copy
import json
from collections.abc import Iterator

import pytest

from tests.integration.job_files.conftest import fetch
from tests.integration.node_process import NodeProcess, running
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
        asked = (paths | {"chunks": chunks}).items()
        return {fetch(client, f"/jobs/{job_id}/{path}", body)[0] for path, body in asked}

    assert statuses(reader, secret) == {403}
    assert statuses(submitter, secret) == statuses(reader, plain) == {200}
    assert b"scope run" in fetch(reader, f"/jobs/{secret}/archive")[2]
    assert reader.call("GET", f"/jobs/{secret}/files")["items"][0]["path"] == "run.log"
    assert reader.call("GET", f"/jobs/{small}/output") == 7
    assert reader.call("GET", f"/jobs/{small}/outcome")["result"] == 7
