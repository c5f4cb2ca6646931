"""An error about a wrong value says which values are right."""

from __future__ import annotations

import pytest

from actors.errors import ConfigError, InvalidInput
from jobd.api.access.tokens import TokenBody
from jobd.api.jobs.job_filter import JobList
from jobd.api.routing.query import parse_query
from jobd.api.routing.route import decode_body
from jobd.node.config import load


@pytest.mark.parametrize(
    ("key", "value", "said"),
    [
        ("storage.engine", "leveldb", "'leveldb' is not one of memory, rocksdb, sqlite"),
        ("execution.gpu.foreign", "kill", "'kill' is not one of evict, share, wait"),
        ("execution.gpu.headroom", "lots", "give a size such as 256MiB"),
        ("execution.js.memory", "lots", "give a size such as 256MiB"),
        ("execution.js.timeout", "soon", "give a duration such as 10m"),
        ("execution.container.docker_host", "tcp://x", "such as unix:///var/run/docker.sock"),
        ("storage.history.retention", "3h", "give a number of days such as 90d"),
        ("storage.history", 3, "give a mapping with the keys retention, parquet"),
        ("node.name", "My PC", "lowercase letters"),
    ],
)
def test_in_the_configuration(key, value, said):
    with pytest.raises(ConfigError) as raised:
        load(None, {}, {key: value})
    assert said in f"{raised.value.message} {raised.value.remedy}"
    assert "regex" not in raised.value.message


def test_in_a_query():
    with pytest.raises(InvalidInput, match="state: 'done' is not one of cancelled, expired, "):
        parse_query((("state", "failed"), ("state", "done")), JobList)


def test_in_a_body():
    with pytest.raises(
        InvalidInput, match=r"'root' is not one of admin, host, read, .*scopes\[1\]"
    ):
        decode_body(TokenBody, b'{"name": "t", "scopes": ["read", "root"]}')
