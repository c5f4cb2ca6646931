"""What a node says at its start when it is not of the cluster that somebody may think it is."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from actors.backends.replica.segment_log import SegmentLog
from actors.core.consensus.recovery_of_log import found
from actors.model.epoch import Epoch, Member
from actors.runtime import SimHost
from actors.runtime.link.mesh import LinkRow
from actors.runtime.transport.monitor import UNKNOWN_KEY
from jobd.node.boot import Options, _enter
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.link_keys import LinkKeys
from jobd.node.wiring.link_trouble import NOT_OF_IT, TELL_EVERY_S, LinkTrouble


@pytest.fixture
def directory(tmp_path: Path) -> Iterator[NodeDirectory]:
    with closing(NodeDirectory.open(tmp_path, new_id="n")) as opened:
        yield opened


def told(caplog: pytest.LogCaptureFixture, directory: NodeDirectory, *join: str) -> str:
    caplog.set_level("INFO")
    asyncio.run(_enter(Config(), directory, Options(join=join)))
    return caplog.text


@pytest.mark.slow
def test_a_node_of_a_cluster_says_that_join_changes_nothing(
    directory: NodeDirectory, caplog: pytest.LogCaptureFixture
) -> None:
    directory.belong("c")
    with closing(SegmentLog.open(directory.path / "log")) as log:
        log.append([found(Epoch(1, "c", (Member("n"), Member("m")), 1))])
    assert "--join is ignored" in told(caplog, directory, "m:7800")


@pytest.mark.parametrize("has_keys", [False, True])
def test_an_empty_node_with_keys_says_that_it_begins_a_cluster_of_its_own(
    directory: NodeDirectory, caplog: pytest.LogCaptureFixture, has_keys: bool
) -> None:
    if has_keys:
        LinkKeys(directory.path).make()
    assert ("is starting a new cluster" in told(caplog, directory)) == has_keys


@pytest.mark.parametrize(
    ("error", "advises"),
    [(UNKNOWN_KEY, True), (f"node n {NOT_OF_IT}", True), ("nothing is listening there", False)],
)
def test_a_node_that_the_others_do_not_know_says_what_to_do(
    caplog: pytest.LogCaptureFixture, error: str, advises: bool
) -> None:
    host = SimHost(1)
    rows = [LinkRow("m", "m:7800", "down", error, 0)]
    LinkTrouble(host, lambda: rows, if_unknown="join again")  # type: ignore[arg-type]
    host.run_for(TELL_EVERY_S + 1)
    assert f"node m can't be reached: {error}" in caplog.text
    assert ("; join again" in caplog.text) == advises
