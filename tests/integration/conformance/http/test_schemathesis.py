"""Schemathesis finds no answer of a real node that its openapi.json does not say.

It makes requests up from the document, right ones and wrong ones, and holds the answers against it:
statuses, headers, types, credentials, what is gone after it was deleted. `schemathesis.toml` and
`frugal_tool.py` say what is left out and why.
"""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest

from actors.backends.spool.endpoint import connect
from actors.core.spec.job_types import JOB_TYPES
from tests.integration.node_process import NodeProcess, until
from tests.support.parts import need

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).resolve().parents[4]
TOOL = ROOT / ".venv" / "schemathesis" / "bin" / "schemathesis"
CONFIG = Path(__file__).with_name("schemathesis.toml")
PROGRAM = Path(__file__).with_name("frugal_tool.py")
EXAMPLES = 3  # of each operation, beside those that cover each bound of its document


def listens(supervisors_folder: Path) -> bool:
    with suppress(OSError), connect(supervisors_folder):
        return True
    return False


@pytest.mark.timeout(1500)
def test_answers_are_what_the_document_says(tmp_path: Path) -> None:
    need("schemathesis", TOOL.exists(), "scripts/setup schemathesis installs it")
    node = NodeProcess(tmp_path / "data")
    node.program = ("-m", "tests.integration.conformance.http.unhurried_node")
    node.start()
    try:
        # What a fuzzer makes up is not run on anybody's machine: whoever would run it stands still.
        for place in (each.directory for each in JOB_TYPES.values() if not each.needs_engine):
            supervisor = until(partial(node.supervisor_pid, node.data / place))
            until(partial(listens, node.data / place))  # or the node would keep starting others
            os.kill(supervisor, signal.SIGSTOP)
        job_id = node.submit(name="subject", cmd="true", trigger={"delay": "1h"})
        spec = b"{name: subject, type: command, cmd: 'true', trigger: {every: 1h}}"
        for media_type in ("application/x-yaml", "text/yaml"):
            node.call("PUT", "/schedules/subject", spec, {"Content-Type": media_type})
        node.call("PUT", "/streams/subject", {"partitions": 2})
        node.call("PUT", "/streams/subject/groups/subject/members/subject", {})
        done = subprocess.run(
            [
                *(TOOL.with_name("python"), PROGRAM),
                *("--config-file", CONFIG, "run", f"{node.url}/api/v1/openapi.json"),
                *("--header", f"Authorization: Bearer {node.token}"),
                *("--generation-deterministic", "--max-examples", str(EXAMPLES)),
                *("--continue-on-failure", "--request-timeout", "20", "--no-color"),
            ],
            cwd=tmp_path,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            # Each request searches all variables for a proxy, several times. Without HOME, it
            # would also ask the user database where .netrc is.
            env={"PYTHONUTF8": "1", "HOME": str(tmp_path), "JOBD_TEST_JOB": job_id},
        )
        sys.stdout.write(done.stdout)
        assert done.returncode == 0
        assert "Authentication failed" not in done.stdout, "nothing was tested behind the guard"
        tested = re.search(r"Tested: (\d+)", done.stdout)
        assert tested is not None and int(tested[1]) >= 38
        assert "Traceback" not in node.log()
    finally:
        node.end()
