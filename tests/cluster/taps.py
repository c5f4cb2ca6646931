"""Code that a test runs inside a real node, to watch its links or to hold up one of its parts."""

from __future__ import annotations

import asyncio
import json
from collections import Counter
from pathlib import Path

from actors.execution.results.artifact_collector import ArtifactCollector
from actors.runtime.codec.envelope import decode_frame, frame_of
from actors.runtime.engine.engine import Engine
from actors.runtime.link.inbound import Inbound
from actors.runtime.link.outbound import Outbound
from tests.integration.node_process import NodeProcess


class Taps:
    """The test's side. It talks to the nodes through the files of a folder."""

    def __init__(self, folder: Path) -> None:
        self._log = folder / "messages"
        self.stuck_gpus = folder / "stuck-gpus"  # while it exists, /gpus gets no turn
        self.slow_artifacts = folder / "slow-artifacts"  # while it exists, none are collected
        self._code = f"from {__name__} import Path, Taps; Taps(Path('{folder}')).install()"

    def put_into(self, node: NodeProcess) -> None:
        node.patch(self._code)

    def messages(self) -> Counter[tuple[str, str, str]]:
        """Count what has crossed ZeroMQ between nodes, by direction, kind of actor and type."""
        lines = self._log.read_text().split("\n")[:-1]
        return Counter(tuple(json.loads(line)) for line in lines)

    def install(self) -> None:
        """Patch the process of a node."""
        send, receive = Outbound.send, Inbound._on_envelope
        wake, collect = Engine.wake, ArtifactCollector.collect
        log = self._log.open("a", buffering=1)

        def note(direction, address, envelope):
            kind = "".join(address.split("/")[3:4])  # jobd://NODE/KIND/ID
            log.write(json.dumps([direction, kind, envelope.type]) + "\n")

        def sending(outbound, peer, part, blobs=()):
            for envelope in decode_frame(frame_of([part])) if peer.is_member else ():
                note("sent", envelope.src, envelope)
            send(outbound, peer, part, blobs)

        def receiving(inbound, peer, lane, envelope, blobs=()):
            if peer.is_member:
                note("received", envelope.dst, envelope)
            receive(inbound, peer, lane, envelope, blobs)

        def waking(engine, cell):
            if cell.address != "/gpus" or not self.stuck_gpus.exists():
                wake(engine, cell)

        async def collecting(*arguments, **options):
            while self.slow_artifacts.exists():
                await asyncio.sleep(0.05)
            return await collect(*arguments, **options)

        Outbound.send, Inbound._on_envelope = sending, receiving
        Engine.wake, ArtifactCollector.collect = waking, collecting
