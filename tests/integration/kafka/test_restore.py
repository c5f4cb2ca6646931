"""A restore makes offsets leap. A Kafka consumer crosses the gap, even if no record follows it."""

from __future__ import annotations

from contextlib import closing

from kafka import KafkaConsumer, TopicPartition

from actors.core.cluster.restore import LEAP
from tests.integration.backup.conftest import made
from tests.integration.kafka.broker import listening
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl


def test_a_consumer_reaches_the_end_of_a_restored_topic(tmp_path):
    with listening(tmp_path / "old") as old:
        topic = old.new_topic()
        old.put(topic, 0, 1)
        archive = made(old.node.data, tmp_path / "backups")
    Jobctl(tmp_path / "new")("backup", "restore", "--no-hold", archive, code=0)
    first, read = TopicPartition(topic, 0), []
    with (
        listening(tmp_path / "new") as new,
        closing(KafkaConsumer(**new.login, auto_offset_reset="earliest")) as consumer,
    ):

        def position():
            read.extend(each.offset for each in consumer.poll(100).get(first, ()))
            return consumer.position(first)

        consumer.assign([first])
        until(lambda: position() == LEAP + 1)
        new.put(topic, 0, 2)
        until(lambda: position() == LEAP + 2)
    assert read == [0, LEAP + 1]
