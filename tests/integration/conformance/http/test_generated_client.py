"""A client that a generator makes of a real node's openapi.json submits a job, waits and reads."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

import pytest

from tests.integration.node_process import NodeProcess
from tests.support.parts import need

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).resolve().parents[4]
TOOLS = ROOT / ".venv" / "schemathesis" / "bin"
PROGRAM = """
import sys
from made import AuthenticatedClient
from made.api.default import get_job, read_logs, submit_job
from made.models import CommandBroadcast, CommandJob, CommandJobType

url, token = sys.argv[1:]
client = AuthenticatedClient(url, token, timeout=90, raise_on_unexpected_status=True)
job = CommandJob(name="hello", type_=CommandJobType.COMMAND, shell="echo hello", tasks=1)
assert "reduce" in CommandBroadcast.__annotations__
id_ = submit_job.sync(client=client, body=job).id
ended = get_job.sync(id_, client=client, wait="60s")
print(ended.state, *(line.text for line in read_logs.sync(id_, client=client).items))
"""


@pytest.mark.timeout(300)  # generating the client takes a core for half a minute
def test_a_generated_client_runs_a_job(tmp_path: Path) -> None:
    generator = TOOLS / "openapi-python-client"
    need("schemathesis", generator.exists(), "scripts/setup schemathesis installs the generator")
    node = NodeProcess(tmp_path / "data")
    node.start()
    try:
        document = tmp_path / "openapi.json"
        document.write_text(json.dumps(node.call("GET", "/openapi.json")))
        (tmp_path / "unformatted.json").write_text('{"post_hooks": []}')
        told = run(
            tmp_path, generator, "generate", "--path", document, "--output-path", "made",
            "--meta", "none", "--config", "unformatted.json",
        )  # fmt: skip
        # It leaves out the routes that take bytes of any type.
        left_out = re.findall(r"(\S+) within \w+\. Endpoint will not be generated", told)
        assert set(left_out) == {"/api/v1/servers/{name}/{rest}", "/api/v1/webhooks/{path}"}, told
        assert "Unable to process" not in told
        said = run(tmp_path, TOOLS / "python", "-c", PROGRAM, node.url, node.token)
        assert said.split() == ["succeeded", "hello"]
    finally:
        node.end()


def run(where: Path, *command: str | Path) -> str:
    """Run a command and return its output."""
    done = subprocess.run(
        command, cwd=where, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )
    assert done.returncode == 0, done.stdout
    return done.stdout
