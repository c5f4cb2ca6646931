"""The screen of a failed job suggests no retry that the node would refuse."""

from __future__ import annotations

import pytest

from tests.integration.consumers.stream_triggers import consume, events, jobs, produce
from tests.integration.node_process import running, until
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.integration.screens.rules import rows_of
from tests.integration.servers.servers import Server


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running(tmp_path_factory.mktemp("next-steps") / "data") as started:
        yield started


def last_row_of_failure(node, name):
    job = until(lambda: jobs(node, name, "failed"))[0]
    return rows_of(on_terminal(node, f"get {job['id']}").text)[-1]


def test_the_suggested_command_repeats_a_failed_record(node):
    produce(node, "sales", "a sale")
    consume(node, "sales", {}, shell="false")
    events(node, "dead_lettered", "sales")
    consume(node, "sales", {}, shell="true")
    on_terminal(node, last_row_of_failure(node, "sales").partition("jobctl ")[2])
    until(lambda: jobs(node, "sales", "succeeded"))

    node.call("DELETE", "/triggers/sales")
    assert "jobctl" not in last_row_of_failure(node, "sales")


def test_the_job_of_a_server_gets_no_suggestion(node):
    Server(node, "broken").define(shell="false").request("GET", "/")
    assert "jobctl" not in last_row_of_failure(node, "broken")
