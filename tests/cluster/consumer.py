"""A consumer job that notes its records in a ledger and fails on some, and what must hold of it."""

from __future__ import annotations

import json
from pathlib import Path

from tests.cluster.producers import Producers, records_of
from tests.integration.node_process import NodeProcess, until

_BAD = (4, 40)


class Consumer:
    """It consumes what producers send. Each attempt that succeeds leaves a file of its records."""

    def __init__(self, door: NodeProcess, producers: Producers, ledger: Path) -> None:
        self._producers = producers
        self._ledger = ledger
        ledger.mkdir()
        bad = "|".join(map(str, _BAD))
        shell = (
            f"""! grep -Eq '"data":({bad}),' "$JOBD_INPUT" && name=$(date +%s%N)-$$"""
            f' && cp "$JOBD_INPUT" {ledger}/$name.new && mv {ledger}/$name.new {ledger}/$name.done'
        )
        stream = {"topic": producers.topic, "start_from": "earliest", "batch_size": 100}
        spec = {
            "name": "ledger",
            "type": "command",
            "shell": shell,
            "retry": {"max_attempts": 1},
            "placement": {"spread": True},  # all nodes share the ledger
            "trigger": {"stream": stream | {"batch_timeout": "200ms"}},
        }
        door.call("POST", "/jobs", spec)

    def _processed(self) -> list[list[int]]:
        """Return the numbers of each partition in the order in which they were first processed."""
        found: list[dict[int, None]] = [{} for _ in self._producers.offsets]
        for file in sorted(self._ledger.glob("*.done")):
            for record in map(json.loads, file.read_text().splitlines()):
                found[record["partition"]][record["data"]] = None
        return [list(each) for each in found]

    def go_on(self) -> None:
        """Wait until all that is acknowledged by now has been processed, but for bad records."""
        wanted = [set(range(len(each))) - set(_BAD) for each in self._producers.offsets]
        until(lambda: all(map(set.issubset, wanted, self._processed())))

    def check(self, node: NodeProcess) -> None:
        """Require that each acknowledged record was processed in order, or is one dead letter."""
        self.go_on()
        assert all(each == sorted(each) for each in self._processed())
        letters = records_of(node, f"{self._producers.topic}.dlq.ledger", 0)
        found = [(int(each["headers"]["jobd-dlq-partition"]), each["data"]) for each in letters]
        partitions = range(len(self._producers.offsets))
        assert sorted(found) == [(partition, bad) for partition in partitions for bad in _BAD]
