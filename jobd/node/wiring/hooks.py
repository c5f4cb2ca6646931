"""Start the actors for triggers and hooks, and create the HTTP client that sends webhooks."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from actors import addresses
from actors.backends.fetch.posts import HttpFetch
from actors.controllers.consumers import Consumers
from actors.controllers.home import Home
from actors.controllers.hooks import Answer, Hooks, StopSending
from actors.controllers.registrations import RegistrationHome
from actors.controllers.triggers import Triggers
from actors.core.cluster.peers import Peers
from actors.core.security.sealing import Vault
from actors.core.security.url_policy import parse_networks
from actors.core.store.state import State
from actors.errors import JobdError
from actors.runtime import LoopHost
from jobd import __version__
from jobd.node.config import Config
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.alerts import AlertSender

_RECORD_S: Final = 5.0
_POLL_S: Final = 0.05


def open_fetch(config: Config) -> HttpFetch:
    """Return what sends to others, within the node's policy."""
    return HttpFetch(parse_networks(config.hooks.allowed_networks), version=__version__)


def start_hooks(
    actors: PinnedActors,
    host: LoopHost,
    state: State,
    peers: Peers,
    *,
    vault: Vault,
    fetch: HttpFetch,
    alerts: AlertSender,
    cluster: Callable[[], str],
) -> None:
    """Spawn the actors that follow events and records, and the home of what scripts register."""
    actors.spawn(addresses.REGISTRATIONS, lambda: RegistrationHome(state, peers))
    actors.spawn(addresses.TRIGGERS, lambda: Triggers(state, peers))
    actors.spawn(addresses.CONSUMERS, lambda: Consumers(state, peers))
    actors.spawn(
        addresses.HOOKS,
        lambda: Hooks(
            state,
            peers,
            post=lambda key, outgoing: fetch.send(
                outgoing, lambda received: host.tell(addresses.HOOKS, Answer(key, received))
            ),
            alert=lambda key, outgoing: alerts.send(
                outgoing, lambda received: host.tell(addresses.HOOKS, Answer(key, received))
            ),
            open_secret=vault.open,
            source=lambda: f"jobd://{cluster()}",
        ),
    )


async def finish_deliveries(host: LoopHost, alerts: AlertSender) -> None:
    """Begin no more deliveries, and wait until those in flight are recorded.

    A webhook gets only `_RECORD_S`, because its receiver can recognise a repeat.
    """
    since_s = host.clock.monotonic_s()
    with suppress(JobdError):
        while await host.ask(addresses.HOOKS, StopSending(), timeout_s=_RECORD_S):
            if await alerts.finish():
                since_s = host.clock.monotonic_s()
            elif host.clock.monotonic_s() > since_s + _RECORD_S:
                return
            await asyncio.sleep(_POLL_S)


def repairs_of(actors: PinnedActors) -> int:
    """Return what only the reconcile passes of homes have found."""
    return sum(
        actors.get(address, Home).repairs
        for address in (
            addresses.HOME,
            addresses.SCHEDULES,
            addresses.REGISTRATIONS,
            addresses.DEPLOYS,
            addresses.RUNS,
            addresses.BROADCASTS,
            addresses.GROUPS,
            addresses.TRIGGERS,
            addresses.HOOKS,
        )
    )
