"""The copy of a node's log that admins read through the API."""

from __future__ import annotations

import logging

import pytest

from actors import limits
from actors.errors import ConfigError
from jobd.node.telemetry import logs
from jobd.node.telemetry.own_log import keeping_own_log, read_own_log

log = logging.getLogger("test")


@pytest.fixture(autouse=True)
def configured(monkeypatch):
    level = logging.root.level
    monkeypatch.setattr(logging.root, "handlers", [])
    monkeypatch.setattr("jobd.node.telemetry.own_log._FLUSH_S", 60)
    logs.configure("debug", "pretty")
    yield
    logging.root.setLevel(level)


def messages(folder, after=None, limit=100):
    return [(line.seq, line.message) for line in read_own_log(folder, after, limit)]


def test_the_log_continues_after_a_crash_in_the_middle_of_a_line(tmp_path):
    with keeping_own_log(tmp_path):
        log.info("one")
    with (tmp_path / "node.log").open("ab") as file:
        file.write(b'\n{"seq":2,"time":"\xff')
    with keeping_own_log(tmp_path):
        log.info("two")
        log.info("three")
    assert messages(tmp_path) == [(1, "one"), (2, "two"), (3, "three")]
    assert messages(tmp_path, limit=1) == [(3, "three")]
    assert messages(tmp_path, after=1, limit=1) == [(2, "two")]


def test_the_error_that_stops_the_node_is_the_last_message(tmp_path):
    with pytest.raises(ConfigError), keeping_own_log(tmp_path):
        raise ConfigError("the port is in use", remedy="choose another")
    assert messages(tmp_path) == [(1, "the node stopped: the port is in use; choose another")]


@pytest.mark.limits("NODE_LOG_BYTES")
def test_old_messages_make_way_for_new_ones(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "NODE_LOG_BYTES", 2_000)
    with keeping_own_log(tmp_path):
        for number in range(200):
            log.debug("message %d", number)
    kept = [seq for seq, _ in messages(tmp_path, after=0)]
    assert kept == list(range(kept[0], 201))
    assert 1_000 <= sum(file.stat().st_size for file in tmp_path.iterdir()) <= 2_300


@pytest.mark.limits("NODE_LOG_LINE_BYTES")
def test_long_and_undecodable_messages_are_kept(tmp_path, monkeypatch):
    # pytest would capture the message, and xdist can't send a report that holds a surrogate.
    monkeypatch.setattr(logging.root, "handlers", [])
    logs.configure("debug", "pretty")
    with keeping_own_log(tmp_path):
        log.info("\udcff%s", "é" * limits.NODE_LOG_LINE_BYTES)
    ((_, message),) = messages(tmp_path)
    assert message.startswith("\\udcffé")
    assert len(message.encode()) <= limits.NODE_LOG_LINE_BYTES
