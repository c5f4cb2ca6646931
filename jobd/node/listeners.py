"""Open the ports of a node: those of its cluster, its API, its metrics and Kafka's clients."""

from __future__ import annotations

import logging
import socket
import ssl
from collections.abc import Callable, Sequence
from typing import Any, Final

import msgspec

from actors.core.security.url_policy import parse_networks
from actors.errors import (
    ConfigError,
    Unavailable,
)
from actors.runtime.link.link import Link
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.http.app import build_app, build_metrics_app, serve, serve_tls
from jobd.node.http.refusals import RefusalMetrics
from jobd.node.serving.another_address import with_remedy
from jobd.node.serving.cluster_port import FLAG, open_cluster_port
from jobd.node.wiring.links import NODE_TYPES
from jobd.node.wiring.local_port import LocalPort
from jobd.node.wiring.node import Node
from jobd.system.bound_address import from_this_machine
from jobd.tls import FIXED_NAME

_log: Final = logging.getLogger(__name__)
_LOOPBACK: Final = ("127.0.0.1", "localhost", "::1")


def serve_cluster(config: Config, node: Node, directory: NodeDirectory) -> Link:
    """Open the cluster port."""
    link, node.addresses["cluster"] = open_cluster_port(
        node.host,
        node.gateway,
        host_and_port("cluster.bind", FLAG, config.cluster.bind),
        node=directory.node_id,
        incarnation=directory.incarnation,
        auth_enabled=config.auth.enabled,
        node_types=NODE_TYPES if config.cluster.enabled else (),
        keys=node.keys,
    )
    return link


async def serve_http(config: Config, node: Node) -> tuple[Any, str]:
    """Serve the API without TLS. Return the runner and its address."""
    host, port = host_and_port("http.bind", "--http", config.http.bind)
    if not config.auth.enabled and host not in _LOOPBACK:
        raise ConfigError(
            f"http.bind {config.http.bind} is not loopback and authentication is off",
            remedy="leave out --insecure-no-auth, or bind to 127.0.0.1",
        )
    own = from_this_machine(_joined(host, port))
    app = _api(config, node, auth_enabled=config.auth.enabled, more_hosts=(own,))
    node.metrics.registry.register(RefusalMetrics())
    runner, actual = await _bind(app, host, port, "--http")
    bound = node.addresses["http"] = _joined(host, actual)
    return runner, bound


async def serve_remote_clients(
    config: Config,
    node: Node,
    directory: NodeDirectory,
    runners: list[Any],
    port_80: socket.socket | None,
) -> None:
    """Add the public, local and Kafka listeners to the runners, and ask for a certificate."""
    public: tuple[str, ...] = ()
    others: tuple[str, ...] = ()
    if config.http.public:
        current = node.tls.contexts.current
        if config.http.tls.acme:
            from jobd.node.serving.acme_port import AcmePort

            order = config.http.acme_order(config.cluster.advertise)
            acme = AcmePort(directory.path, order, node.conditions)
            await acme.open(port_80)
            runners.append(acme)
            current = node.tls.contexts.preferring(acme.files, acme.valid_names)
        runner, public = await _serve_public(config, node, current)
        runners.append(runner)
    if config.http.local:
        local = LocalPort(node, directory.path)
        app = _api(config, node, auth_enabled=True, more_hosts=(FIXED_NAME,))
        await local.open(app, *host_and_port("http.local", "http.local:", config.http.local))
        runners.append(local)
    if config.streams.kafka.bind:
        from jobd.node.serving.kafka_port import open_kafka_port

        context = node.tls.contexts.current if config.streams.kafka.needs_tls else None
        port = await open_kafka_port(
            config, node.gateway, node.host.clock.now_ms, directory.cluster_id, context
        )
        runners.append(port.listener)
        node.addresses["kafka"] = port.bound
        others = (port.advertised,) if context else ()
    if node.tls.serves_tls:
        await node.tls.ask_for_certificate(public, others)


async def _serve_public(
    config: Config, node: Node, context: Callable[[], ssl.SSLContext | None]
) -> tuple[Any, tuple[str, ...]]:
    """Serve the API with TLS, always with tokens. Return the runner and where clients reach it."""
    http = config.http
    host, port = host_and_port("http.public", "http.public:", http.public)
    unbound = http.advertised(http.public, config.cluster.advertise)
    app = _api(config, node, auth_enabled=True, more_hosts=(FIXED_NAME, *unbound))
    try:
        runner, actual = await serve_tls(app, host, port, context)
    except (ConfigError, Unavailable) as error:
        error.remedy = "choose another address for http.public"
        raise
    bound = node.addresses["public"] = f"{http.public.rpartition(':')[0]}:{actual}"
    advertised = http.advertised(bound, config.cluster.advertise)
    _log.info("serving TLS on %s, for %s", bound, ", ".join(advertised) or "no advertised address")
    return runner, advertised


def _api(config: Config, node: Node, *, auth_enabled: bool, more_hosts: Sequence[str] = ()) -> Any:
    return build_app(
        node.gateway,
        clock=node.host.clock.now_ms,
        auth_enabled=auth_enabled,
        allowed_hosts=(*config.http.allowed_hosts, *more_hosts),
        trusted_proxies=parse_networks(config.http.trusted_proxies),
        record=node.spans.recorder,
    )


async def serve_metrics(config: Config, node: Node) -> tuple[Any, str]:
    """Serve the metrics. Return the runner and its address."""
    host, port = host_and_port("telemetry.metrics", "--metrics", config.telemetry.metrics)
    own = from_this_machine(_joined(host, port))
    app = build_metrics_app(node.metrics.registry, allowed_hosts=(*config.http.allowed_hosts, own))
    runner, actual = await _bind(app, host, port, "--metrics")
    bound = node.addresses["metrics"] = _joined(host, actual)
    return runner, bound


async def _bind(app: Any, host: str, port: int, flag: str) -> tuple[Any, int]:
    try:
        return await serve(app, host, port)
    except (ConfigError, Unavailable) as error:
        raise with_remedy(error, flag) from None


def host_and_port(key: str, flag: str, text: str) -> tuple[str, int]:
    """Split the address of a configuration key. Raises ConfigError."""
    host, _, port = text.rpartition(":")
    if not host or not port.isdigit() or int(port) > 65_535:
        raise ConfigError(
            f"{key} {text!r} is not HOST:PORT", remedy=f"for example {flag} 127.0.0.1:8080"
        )
    return host.strip("[]"), int(port)


def _joined(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def at_ports(config: Config, bound: dict[str, str]) -> Config:
    """Return the configuration with the ports that were bound: a restart in place keeps them."""
    replace = msgspec.structs.replace
    config = replace(
        config,
        http=replace(
            config.http,
            bind=bound.get("http", config.http.bind),
            public=bound.get("public", config.http.public),
            local=bound.get("local", config.http.local),
        ),
        cluster=replace(config.cluster, bind=bound.get("cluster", config.cluster.bind)),
        streams=replace(
            config.streams, kafka=replace(config.streams.kafka, bind=bound.get("kafka", ""))
        ),
    )
    if "metrics" not in bound:
        return config
    return replace(config, telemetry=replace(config.telemetry, metrics=bound["metrics"]))
