"""The `streams` section of the configuration, which holds the listener for Kafka clients."""

from __future__ import annotations

import msgspec

from actors import limits
from actors.errors import ConfigError
from jobd.discovery import is_loopback
from jobd.node.config.cluster import check_address
from jobd.node.config.http import is_reachable


class KafkaSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """streams.kafka: `bind` serves Kafka's protocol unless it is empty.

    `advertise` is the HOST:PORT at which clients reach the listener. Unless
    `auto_create_partitions` is 0, a topic is created on first use with that many partitions.
    """

    bind: str = ""
    advertise: str = ""
    auto_create_partitions: int = 0

    @property
    def needs_tls(self) -> bool:
        """Whether other machines can reach the listener."""
        return bool(self.bind) and not is_loopback(self.bind.rpartition(":")[0])

    def check(self, cluster_address: str) -> None:
        """Raise ConfigError for settings that can't work. The address is `cluster.advertise`."""
        if not 0 <= self.auto_create_partitions <= limits.TOPIC_PARTITIONS:
            raise ConfigError(
                f"streams.kafka.auto_create_partitions is {self.auto_create_partitions}",
                remedy=f"use 1 to {limits.TOPIC_PARTITIONS}, or 0 to create no topics on first use",
            )
        if self.advertise:
            check_address("streams.kafka.advertise", self.advertise)
            if not self.bind:
                raise ConfigError(
                    "streams.kafka.advertise is set, but streams.kafka.bind is not",
                    remedy="set streams.kafka.bind, for example to 0.0.0.0:9092",
                )
        if not self.bind:
            return
        host, _, port = self.bind.rpartition(":")
        if not (host and port.isascii() and port.isdecimal() and int(port) < 65_536):
            raise ConfigError(
                f"streams.kafka.bind: {self.bind!r} is not HOST:PORT",
                remedy="for example 127.0.0.1:9092",
            )
        if not is_reachable(address := self.advertised(self.bind, cluster_address)):
            raise ConfigError(
                f"streams.kafka: clients can't connect to {address!r}",
                remedy="set streams.kafka.advertise, for example to jobs.example.org:9092",
            )

    def advertised(self, bound: str, cluster_address: str) -> str:
        """Return where clients reach the listener, which is bound at this HOST:PORT.

        Beyond loopback, the default is the host of `cluster.advertise`, or else the bound host.
        """
        host = (cluster_address if self.needs_tls else "") or bound
        return self.advertise or f"{host.rpartition(':')[0]}:{bound.rpartition(':')[2]}"

    def url(self, bound: str, cluster_address: str) -> str:
        """Return the advertised address as the node's record has it, which also tells of TLS."""
        return f"{'tls' if self.needs_tls else 'tcp'}://{self.advertised(bound, cluster_address)}"


class StreamsSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """streams: other ways to reach topics."""

    kafka: KafkaSection = KafkaSection()
