"""Open the port for Kafka clients, as `streams.kafka` configures it."""

from __future__ import annotations

import logging
import ssl
from collections.abc import Callable
from typing import Final, NamedTuple

from actors.errors import ConfigError, Unavailable
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Clock
from jobd.node.config import Config
from jobd.node.kafka.listener import KafkaListener
from jobd.node.kafka.session import Service

_log: Final = logging.getLogger(__name__)


class KafkaPort(NamedTuple):
    """A listener, the HOST:PORT at which it is bound, and the one at which clients reach it."""

    listener: KafkaListener
    bound: str
    advertised: str


async def open_kafka_port(
    config: Config,
    gateway: Gateway,
    clock: Clock,
    cluster: str,
    context: Callable[[], ssl.SSLContext | None] | None,
) -> KafkaPort:
    """Serve Kafka's protocol. With TLS, clients always need a token. Raises ConfigError."""
    kafka = config.streams.kafka
    assert (context is not None) == kafka.needs_tls, "plain text stays on loopback"
    needs_token = config.auth.enabled or kafka.needs_tls
    service = Service(
        gateway,
        clock,
        cluster,
        needs_token=needs_token,
        auto_create_partitions=kafka.auto_create_partitions,
    )
    listener = KafkaListener(service)
    host, _, port = kafka.bind.rpartition(":")
    try:
        bound = f"{host}:{await listener.listen(host.strip('[]'), int(port), context)}"
    except (ConfigError, Unavailable) as error:
        error.remedy = f"{error.remedy or 'choose another address'} for streams.kafka.bind"
        raise
    service.url = kafka.url(bound, config.cluster.advertise)
    _log.info("serving Kafka's protocol on %s, for %s", bound, service.url)
    return KafkaPort(listener, bound, kafka.advertised(bound, config.cluster.advertise))
