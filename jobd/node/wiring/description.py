"""Describe this node for its record in the store, from which other nodes learn how to reach it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property

from actors.core.cluster.joining import reachable
from actors.core.security.sealing import Vault
from actors.core.store.view import View
from actors.core.upgrade.gate import is_open
from actors.model import keys
from actors.model.epoch import Epoch
from actors.model.node import NodeRecord, NodeSettings
from jobd import __version__
from jobd.node.backup.inheritance import settings_of
from jobd.node.config import Config
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.wiring.invited import is_out_of_reach


@dataclass(frozen=True, kw_only=True)
class NodeDescription:
    """`addresses` is by door, and fills as the doors open. `key` is that of the cluster port."""

    node: str
    name: str
    key: bytes
    config: Config
    view: View
    epoch: Callable[[], Epoch]
    addresses: Mapping[str, str]
    vault: Vault
    machine: LocalMachine

    def record(self) -> NodeRecord:
        """Return the node's record as it should be now."""
        settings = self.config.cluster
        return NodeRecord(
            self.name,
            # The session opens before the ports do, but a node that joins this one from a
            # snapshot must know where to dial.
            address=self._advertised(self.addresses.get("cluster", settings.bind)),
            key=self.key,
            http=self.addresses.get("http", ""),
            seal_key=self.vault.public_key,
            level=self.machine.schema,
            worker=settings.role == "worker",
            kafka=self._kafka_url(),
            version=__version__,
            remote_upgrades=not self.machine.status().refusal,
            settings=self._settings if is_open(self.view) else None,
        )

    @cached_property
    def _settings(self) -> NodeSettings | None:
        return settings_of(self.config)

    def _kafka_url(self) -> str:
        bound = self.addresses.get("kafka")
        if bound is None or not is_open(self.view):
            return ""
        return self.config.streams.kafka.url(bound, self.config.cluster.advertise)

    def _advertised(self, bound: str) -> str:
        """Return where other nodes dial this node. A node that only dials out stays so."""
        settings, known = self.config.cluster, self.view.get(keys.node(self.node))
        if known is not None and not known.record.address:
            others = [each.address for each in reachable(self.view, self.epoch())]
            if is_out_of_reach(settings, bound, others):
                return ""
        return settings.advertised(bound)
