"""The `conftest.py` that points aiokafka's tests at a node. It imports nothing of JobD."""

from __future__ import annotations

import asyncio
import os
import sys

import pytest

sys.modules["async_timeout"] = asyncio  # aiokafka uses only `timeout`, which asyncio has too

SKIPPED = {
    "test_producer_ssl": "it needs a broker with two listeners, one of them with TLS",
    "test_ssl_consume": "it needs a broker with two listeners, one of them with TLS",
}
UNSUPPORTED = {
    "test_create_partitions": "the number of a topic's partitions can't change",
    "test_delete_records": "only retention and compaction delete records",
    "test_exclude_internal_topics": "offsets are not kept in a topic __consumer_offsets",
    "test_sender_maybe_wait_for_pid_on_failure": "it needs transactions",
}


def pytest_configure(config):
    config.addinivalue_line("markers", "ssl: needs certificates")


def pytest_collection_modifyitems(items):
    for item in items:
        if reason := SKIPPED.get(item.name):
            item.add_marker(pytest.mark.skip(reason=reason))
        elif reason := UNSUPPORTED.get(item.name):
            item.add_marker(pytest.mark.xfail(reason=reason, strict=True))


@pytest.fixture(scope="class")
def setup_test_class_serverless(request):
    with asyncio.Runner() as runner:
        request.cls.loop = runner.get_loop()
        yield request.cls


@pytest.fixture(scope="class")
def setup_test_class(setup_test_class_serverless):
    case = setup_test_class_serverless
    case.kafka_host, case.kafka_port = "127.0.0.1", int(os.environ["KAFKA_PORT"])
    case.hosts = [f"{case.kafka_host}:{case.kafka_port}"]
    case.kafka_version = "2.8.1"
