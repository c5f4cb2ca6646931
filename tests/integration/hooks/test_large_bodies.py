"""What GitHub and Stripe send comes in whole, and reaches every job that it starts."""

from __future__ import annotations

import hashlib
import hmac
import json
import shutil
from collections.abc import Iterator
from typing import Any

import pytest

from tests.integration.node_process import NodeProcess, running, until
from tests.support.payloads import github_push, stripe_invoice

PUSH, INVOICE = github_push(), stripe_invoice()
KEY = b"hush"
COPY = "cp $JOBD_INPUT $JOBD_OUTPUT"
WEBHOOK = {"auth": {"scheme": "github", "secret": "github"}}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("large") / "data", "--slots", "2") as started:
        octets = {"Content-Type": "application/octet-stream"}
        started.call("PUT", "/secrets/github", KEY, octets)
        yield started


def send(node: NodeProcess, path: str) -> Any:
    """Send a push as GitHub does."""
    body = json.dumps(PUSH).encode()
    signature = f"sha256={hmac.new(KEY, body, hashlib.sha256).hexdigest()}"
    headers = {"X-Hub-Signature-256": signature, "X-GitHub-Event": "push"}
    return node.call("POST", f"/webhooks/{path}", body, headers)


def test_a_push_starts_a_job_with_all_of_it(node: NodeProcess) -> None:
    webhook = {"path": "job", "wait": "30s", **WEBHOOK}
    node.submit(name="on-push", shell=COPY, trigger={"webhook": webhook})
    answer = send(node, "job")
    assert node.ended(answer["job_id"])["spec"]["input"]["webhook"]["body"] == PUSH
    assert answer["output"]["webhook"]["body"] == PUSH


@pytest.mark.quick
def test_an_event_starts_a_job_with_all_of_its_data(node: NodeProcess) -> None:
    node.submit(name="on-invoice", cmd="true", trigger={"event": "stripe:*"})
    node.call("POST", "/events", {"type": "stripe:paid", "data": INVOICE})
    (job,) = until(lambda: node.call("GET", "/jobs?name=on-invoice")["items"])
    assert node.ended(job["id"])["spec"]["input"]["event"]["data"] == INVOICE


@pytest.mark.quick
def test_a_push_goes_through_a_pipeline(node: NodeProcess) -> None:
    step = {"type": "command", "shell": COPY}
    pipeline = {
        "name": "pushed",
        "trigger": {"webhook": {"path": "run", **WEBHOOK}},
        "inputs": {"properties": {"webhook": {"type": "object"}}},
        "jobs": {
            "first": {**step, "input": "${inputs.webhook.body}"},
            "second": {**step, "input_from": {"job": "first"}},
        },
        "outputs": {"push": "${steps.second.output}"},
    }
    node.call("PUT", "/pipelines/pushed", pipeline)
    run = node.call("GET", f"/runs/{send(node, 'run')['run_id']}?wait=60s")
    assert (run["state"], run["detail"]) == ("succeeded", "")
    assert run["inputs"]["webhook"]["body"] == PUSH
    assert run["outputs"] == {"push": PUSH}
    first = next(step["job"] for step in run["graph"] if step["name"] == "first")
    shutil.rmtree(node.data / "artifacts")  # as if its node were gone
    assert node.call("GET", f"/jobs/{first}/output") == PUSH
