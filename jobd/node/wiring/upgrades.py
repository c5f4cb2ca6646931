"""Connect a node to the machine's side of remote changes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors import addresses
from actors.backends.history import schema as history
from actors.backends.logs import job_log_archive
from actors.backends.replica import event_segments
from actors.backends.topic_log import journal
from actors.core.disk import image, log_format
from actors.core.store.level import level_of
from actors.core.store.state import State
from actors.core.supervisor import supervisor_protocol
from actors.errors import ConfigError
from actors.execution.agent import NodeAgent, RecordChanged
from actors.execution.keep_awake import StayAwake
from actors.model.codec import SCHEMA
from actors.runtime import LoopHost
from actors.runtime.hosts.clock import SystemClock
from jobd.node.config import Config
from jobd.node.data import data_directory
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.port_keys import open_keys
from jobd.tls.contexts import CertificateFiles

# The versions of a node's files. Other releases compare them by these names, so never rename them.
FORMATS: Final = {
    "the data directory": data_directory.FORMAT,
    "the log": log_format.VERSION,
    "the log's records": log_format.SCHEMA,
    "the on-disk state": image.FORMAT,
    "the event log": event_segments.VERSION,
    "the history": history.VERSION,
    "the job logs": job_log_archive.VERSION,
    "the topics": journal.FORMAT,
    "the messages to job supervisors": supervisor_protocol.VERSION,  # they outlive a rollback
}
_LOOK_S: Final = 1.0


def check_next_start(running: Config, reload: Callable[[], Config]) -> None:
    """Raise JobdError for a fault of the machine that shows only at a start. Blocks.

    Such a fault would fail a trial, and then keep the previous release from starting too.
    """
    is_edited = True
    with suppress(ConfigError):  # its message could quote the owner's file
        is_edited = reload() != running
    if is_edited:
        raise ConfigError(
            "the configuration file has been edited since the node started, and a rollback "
            "couldn't undo a mistake in it",
            remedy="Restart the service on the machine, or undo the edit.",
        )
    data, tls = Path(running.node.data), running.http.tls
    data_directory.check_writable(data)
    open_keys(data, running.cluster, SystemClock())
    if tls.cert:
        CertificateFiles(Path(tls.cert), Path(tls.key)).load()


class NodeUnderChange:
    """Implements `RunningNode`."""

    def __init__(self, host: LoopHost, actors: PinnedActors, state: State) -> None:
        self._host = host
        self._actors = actors
        self._state = state

    @property
    def level(self) -> int:
        """The cluster schema version."""
        return level_of(self._state)

    @property
    def waits_for(self) -> str:
        """What the node waits for before it takes work, or an empty string."""
        if addresses.AGENT not in self._actors:
            return "its session"
        return self._actors.get(addresses.AGENT, NodeAgent).waits_for

    def stay_awake(self) -> None:
        """Ask the machine not to sleep for a while."""
        self._host.tell(addresses.KEEP_AWAKE, StayAwake("a remote change"))

    async def raise_level(self, machine: LocalMachine) -> None:
        """Have the agent advertise the release's own schema once the trial is confirmed."""
        is_held_back = machine.schema < SCHEMA
        while is_held_back and self.level < SCHEMA:
            if machine.schema == SCHEMA:
                self._host.tell(addresses.AGENT, RecordChanged())
            await asyncio.sleep(_LOOK_S)
