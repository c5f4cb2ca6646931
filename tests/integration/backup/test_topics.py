"""Topics in a backup, after a restore, and on a node that goes on alone."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

import pytest

from actors.core.cluster.restore import LEAP
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.wiring import force_epoch, snapshots
from jobd.node.wiring.topics import open_topic_log
from tests.integration.backup.conftest import made
from tests.integration.backup.records import produce, records
from tests.integration.cluster.three import offline
from tests.integration.consumers.stream_triggers import consume, jobs
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl
from tests.support.progress import Progress


class Source(NamedTuple):
    """The data of a killed node, two backups made while it ran, and the id of its topic."""

    data: Path
    first: Path
    second: Path
    topic_id: str


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Source]:
    base = tmp_path_factory.mktemp("topics")
    with running(base / "data") as node:
        topic_id = node.call("PUT", "/streams/orders", {"partitions": 2})["id"]
        produce(node, "orders", "other", partition=1)
        produce(node, "orders", "first")
        first = made(node.data, base / "backups")
        produce(node, "orders", "second")
        second = made(node.data, base / "backups")
        produce(node, "orders", "third")
        node.kill()
    yield Source(base / "data", first, second, topic_id)


def copy_of(source: Source, tmp_path: Path) -> Path:
    return shutil.copytree(source.data, tmp_path / "copy", ignore=shutil.ignore_patterns("run"))


def test_a_restored_topic_has_its_records_and_goes_on_higher(
    source: Source, tmp_path: Path
) -> None:
    assert source.first != source.second, "records change no revision"
    done = Jobctl(tmp_path / "data")("backup", "restore", "--no-hold", source.second)
    assert done.code == 0 and "lacks" not in done.err, done.err
    with running(tmp_path / "data") as node:
        assert produce(node, "orders", "new") == LEAP + 2
        assert records(node, "orders") == {0: "first", 1: "second", LEAP + 2: "new"}
        assert records(node, "orders", offset=3) == {LEAP + 2: "new"}, "it had read the third"
        assert records(node, "orders", 1) == {0: "other"}
        assert node.call("GET", "/streams/orders")["records"] == 4


def test_a_killed_node_is_backed_up_and_what_it_lacks_is_named(
    source: Source, tmp_path: Path
) -> None:
    data = copy_of(source, tmp_path)
    path = made(data, tmp_path / "backups")
    assert list((path / "topics" / f"{source.topic_id}-001").iterdir())
    shutil.rmtree(data / "topics" / f"{source.topic_id}-001")
    done = Jobctl(tmp_path / "data")(
        "backup", "restore", "--no-hold", made(data, tmp_path / "backups")
    )
    assert "the topic orders lacks all records of its partition 1\n" in done.err
    with running(tmp_path / "data") as node:
        assert records(node, "orders") == {0: "first", 1: "second", 2: "third"}
        assert produce(node, "orders", "new", partition=1) == LEAP
        assert records(node, "orders", 1) == {LEAP: "new"}


def test_going_on_alone_is_completed_by_the_start_after_a_crash(
    source: Source, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    data, change = copy_of(source, tmp_path), snapshots._change_topics

    def change_and_crash(*args: object) -> None:
        change(*args)  # type: ignore[arg-type]
        raise KeyboardInterrupt

    monkeypatch.setattr(snapshots, "_change_topics", change_and_crash)
    with closing(NodeDirectory.open(data, new_id="x")) as held, pytest.raises(KeyboardInterrupt):
        force_epoch.force_epoch(held, 0)
    with running(data) as node:
        assert produce(node, "orders", "new") == LEAP + 3
        assert list(records(node, "orders").values()) == ["first", "second", "third", "new"]


def test_force_epoch_names_what_the_node_lacks(source: Source, tmp_path: Path) -> None:
    data = copy_of(source, tmp_path)
    shutil.rmtree(data / "topics")
    done = offline("force-epoch", "--data", str(data), "--new-cluster-id", "--yes")
    assert "the topic orders lacks all records of its partitions 0, 1\n" in done.stdout
    with running(data) as node:
        assert produce(node, "orders", "new") == LEAP


def test_jobs_go_on_consuming_across_the_leap_also_where_their_records_are_lost(
    tmp_path: Path,
) -> None:
    ledger = tmp_path / "ledger"
    with running(tmp_path / "old", "--slots=2") as node:
        topic_id = node.call("PUT", "/streams/orders", {"partitions": 2})["id"]
        consume(
            node, "orders", {}, shell=f'test -e {ledger} || sleep 60; cat "$JOBD_INPUT" >>{ledger}'
        )
        produce(node, "orders", "kept")
        produce(node, "orders", "lost", partition=1)
        until(lambda: len(jobs(node, "orders", "running")) == 2)
        node.kill()
    with closing(open_topic_log(tmp_path / "old")) as log:
        log.remove(f"{topic_id}-001")
    done = Jobctl(tmp_path / "data")(
        "backup", "restore", "--no-hold", made(tmp_path / "old", tmp_path / "backups")
    )
    assert "lacks all records of its partition 1" in done.err
    ledger.touch()
    with running(tmp_path / "data") as node:
        produce(node, "orders", "new")
        produce(node, "orders", "new too", partition=1)

        def processed() -> set[str]:
            return {json.loads(line)["data"] for line in ledger.read_text().split("\n")[:-1]}

        Progress(node, "orders", "orders").check()
        assert processed() == {"kept", "new", "new too"}
