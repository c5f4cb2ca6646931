"""The configuration of the listener says where clients reach it, and whether they need TLS."""

from __future__ import annotations

import pytest

from actors.errors import ConfigError
from jobd.node.config.kafka import KafkaSection


@pytest.mark.parametrize(
    ("section", "url"),
    [
        (KafkaSection("127.0.0.1:9092"), "tcp://127.0.0.1:9092"),
        (KafkaSection("0.0.0.0:9092"), "tls://cloud.example.org:9092"),
        (KafkaSection("[::]:9092", "kafka.example.org:443"), "tls://kafka.example.org:443"),
    ],
)
def test_the_advertised_address(section, url):
    section.check("cloud.example.org:7800")
    assert section.url(section.bind, "cloud.example.org:7800") == url


@pytest.mark.parametrize(
    ("section", "cause"),
    [
        (KafkaSection("9092"), "is not HOST:PORT"),
        (KafkaSection(auto_create_partitions=257), "auto_create_partitions is 257"),
        (KafkaSection("0.0.0.0:9092"), "clients can't connect"),
        (KafkaSection("", "kafka.example.org:9092"), "streams.kafka.bind is not"),
    ],
)
def test_settings_that_cannot_work_are_rejected(section, cause):
    with pytest.raises(ConfigError, match=cause):
        section.check("")
