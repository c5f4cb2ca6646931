"""An input larger than a record reaches its job whole, and everybody who asks for it."""

from __future__ import annotations

import hashlib
import json
from pathlib import Path

import msgspec

from actors import limits
from jobd.client import Client
from tests.integration.node_process import NodeProcess, running
from tests.support.jobctl import Jobctl
from tests.support.payloads import github_push

LARGEST = "x" * (limits.CONTENT_BYTES - 2)


def digest(value: object) -> str:
    return hashlib.sha256(msgspec.json.encode(value)).hexdigest()


def test_it_reaches_the_file_and_stdin(node: NodeProcess) -> None:
    for value in (github_push(), LARGEST):
        script = 'sha256sum <"$JOBD_INPUT"; sha256sum'
        job_id = node.submit(shell=script, input=value, stdin="input")
        assert node.ended(job_id)["state"] == "succeeded"
        log = "".join([record["text"] for record in node.logs(job_id)])
        assert [line.split()[0] for line in log.splitlines()] == [digest(value)] * 2
        assert node.call("GET", f"/jobs/{job_id}")["spec"]["input"] == value


def test_a_schema_holds_for_it(node: NodeProcess) -> None:
    schema = {"properties": {"commits": {"items": {"required": ["id"]}}}, "required": ["ref"]}
    job_id = node.submit(cmd="true", input=github_push(), input_schema=schema)
    assert node.ended(job_id)["state"] == "succeeded"


def test_it_is_there_after_a_restart_and_for_a_retry(tmp_path: Path) -> None:
    push = github_push()
    with running(tmp_path / "data") as node:
        job_id = node.submit(shell='sha256sum <"$JOBD_INPUT"; exit 1', input=push)
        assert node.ended(job_id)["state"] == "failed"
        node.kill()
    with running(tmp_path / "data") as node:
        again = node.call("POST", f"/jobs/{job_id}/retry")["id"]
        assert node.ended(again)["state"] == "failed"
        assert node.logs(again)[0]["text"].split()[0] == digest(push)


def test_the_client_library_and_jobctl_send_it(node: NodeProcess, tmp_path: Path) -> None:
    address = json.loads((node.data / "run" / "node.json").read_text())["cluster"]
    with Client(address, token=node.token) as client:
        sent = {"name": "large", "type": "command", "cmd": "true", "input": LARGEST}
        assert client.get_job(client.submit(sent).id).spec["input"] == LARGEST
    size = len(msgspec.json.encode(github_push()))
    file = tmp_path / "push.json"
    file.write_text(json.dumps(github_push()))
    command = ["job", "create", "large", "--wait", "--input", f"@{file}", "--", "sh", "-c"]
    script = f'test "$(wc -c <"$JOBD_INPUT")" = {size}'
    Jobctl(node.data)(*command, script, code=0)
