"""Programs on confluent-kafka and aiokafka, which run in the environment of `environments.py`.

Run: python programs.py NAME ADDRESS TOKEN ARGUMENT... Each prints lines of JSON, and exits with 1
if its client reports an error.
"""

from __future__ import annotations

import asyncio
import json
import select
import sys
import time
from itertools import count

ADDRESS, TOKEN = sys.argv[2:4]
LOGIN = {
    "bootstrap.servers": ADDRESS,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.username": "jobd",
    "sasl.password": TOKEN,
}
IN_FLIGHT = 5  # for each partition; librdkafka spins while further records wait for a stalled node
CODECS = ("gzip", "snappy", "lz4", "zstd")
VALUE = b"compressible " * 50


def say(*facts):
    print(json.dumps(facts), flush=True)  # noqa: T201


def is_told_to_stop():
    """The test closes the program's input."""
    return bool(select.select([sys.stdin], [], [], 0)[0])


def confluent_round_trip(topic):
    from confluent_kafka import Consumer, KafkaException, Producer
    from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

    admin = AdminClient(LOGIN)
    admin.create_topics([NewTopic(topic, 2, config={"retention.ms": "60000"})])[topic].result()
    (settings,) = admin.describe_configs([ConfigResource("topic", topic)]).values()
    say(settings.result()["retention.ms"].value)
    for codec in CODECS:
        producer = Producer(LOGIN | {"compression.type": codec, "enable.idempotence": True})
        producer.produce(topic, VALUE, codec)
        producer.flush()
    consumer = Consumer(LOGIN | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    say(*sorted(each.key().decode() for each in consumer.consume(4, 60) if each.value() == VALUE))
    (member,) = admin.describe_consumer_groups([topic])[topic].result().members
    say(len(member.assignment.topic_partitions))
    consumer.close()
    try:
        Producer(LOGIN | {"transactional.id": "t"}).init_transactions(60)
    except KafkaException as error:
        say(error.args[0].name())


def aiokafka_round_trip(topic):
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    login = {
        "bootstrap_servers": ADDRESS,
        "security_protocol": "SASL_PLAINTEXT",
        "sasl_plain_username": "jobd",
        "sasl_plain_password": TOKEN,
    }

    async def run():
        for codec in CODECS:
            settings = {"compression_type": codec, "enable_idempotence": True}
            async with AIOKafkaProducer(**login, **settings) as producer:
                await producer.send_and_wait(topic, VALUE, codec.encode())
        settings = {"group_id": topic, "auto_offset_reset": "earliest"}
        async with AIOKafkaConsumer(topic, **login, **settings) as consumer:
            records = [await consumer.getone() for _ in CODECS]
        say(*sorted(each.key.decode() for each in records if each.value == VALUE))

    asyncio.run(run())


def produce(topic, name):
    """Send numbered records under a few keys until told to stop, and say where each is stored."""
    from confluent_kafka import KafkaException, Producer

    def report(error, record):
        if error:
            raise KafkaException(error)
        unreported[record.partition()] -= 1
        say(int(record.value()), record.partition(), record.offset())

    producer = Producer(LOGIN | {"enable.idempotence": True, "on_delivery": report})
    unreported = dict.fromkeys(producer.list_topics(topic).topics[topic].partitions, 0)
    for number in count():
        partition = number % 16 % len(unreported)
        if unreported[partition] < IN_FLIGHT:
            unreported[partition] += 1
            producer.produce(topic, str(number), f"{name}{number % 16}", partition)
        producer.poll(0)
        time.sleep(0.01)
        if is_told_to_stop():
            break
    producer.flush()


def consume(topic, strategy):
    """Say each record, and only then let it be committed."""
    from confluent_kafka import Consumer, KafkaException

    settings = {
        "group.id": "readers",
        "auto.offset.reset": "earliest",
        "partition.assignment.strategy": strategy,
        "enable.auto.offset.store": False,
        "auto.commit.interval.ms": 300,
        "session.timeout.ms": 6_000,
        "heartbeat.interval.ms": 500,
    }
    consumer = Consumer(LOGIN | settings | {"debug": "cgrp"})
    consumer.subscribe([topic])
    while not is_told_to_stop():
        record = consumer.poll(0.1)
        if record is not None:
            if record.error():
                raise KafkaException(record.error())
            say(record.key().decode(), int(record.value()), record.partition(), record.offset())
            try:
                consumer.store_offsets(record)
            except KafkaException:  # the partition has just been taken away
                continue
    consumer.close()


def resume_later(topic, group):
    """Find the group's node, and ask it for the committed offset only once the input has ended."""
    from confluent_kafka import Consumer, TopicPartition

    consumer = Consumer(LOGIN | {"group.id": group, "enable.auto.commit": False})
    consumer.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)
    say("committed")
    sys.stdin.read()
    consumer.assign([TopicPartition(topic, 0)])
    record = consumer.poll()
    say(str(record.error() or record.offset()))


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[4:])
