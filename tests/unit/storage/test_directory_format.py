"""A directory of the version before is taken over; one of a newer version is not touched."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from actors.errors import DataDirectory
from jobd.node.data.data_directory import (
    FORMAT,
    NodeDirectory,
    check_writable,
    filling,
    new_node_id,
)
from tests.support.parts import need
from tests.unit.ordinary_user import without_root


def test_the_format_before_is_taken_over(tmp_path: Path) -> None:
    (tmp_path / "format").write_text("1\n")
    identity = {"id": "a", "cluster": "a", "incarnation": 7}
    (tmp_path / "node.json").write_text(json.dumps(identity))
    directory = NodeDirectory.open(tmp_path, new_id="b")
    assert (directory.node_id, directory.incarnation) == ("a", 7)
    assert (tmp_path / "format").read_text() == f"{FORMAT}\n"
    directory.close()


def test_a_newer_one_is_refused(tmp_path: Path) -> None:
    (tmp_path / "format").write_text(f"{FORMAT + 1}\n")
    with pytest.raises(DataDirectory, match="this node reads format"):
        NodeDirectory.open(tmp_path, new_id="b")
    assert (tmp_path / "format").read_text() == f"{FORMAT + 1}\n"


def test_a_node_keeps_the_cluster_that_it_belongs_to(tmp_path: Path) -> None:
    directory = NodeDirectory.open(tmp_path, new_id="b")
    assert directory.cluster_id == "b"
    directory.belong("c")
    directory.next_incarnation()
    directory.close()
    again = NodeDirectory.open(tmp_path, new_id="z")
    assert (again.node_id, again.cluster_id, again.incarnation) == ("b", "c", 1)
    again.close()


def test_jobs_of_another_user_may_pass_into_a_restored_directory_of_root(tmp_path: Path) -> None:
    need("root", os.geteuid() == 0, "only root starts jobs as another user")
    with filling(tmp_path / "data", new_id=new_node_id()):
        pass
    assert (tmp_path / "data").stat().st_mode & 0o777 == 0o711


def test_the_top_of_a_disk_can_be_a_data_directory(top: Path) -> None:
    top.chmod(0o777)
    (top / "lost+found").mkdir(mode=0o500)
    with without_root():
        NodeDirectory.open(top, new_id="a").close()


def test_only_an_unwritable_file_that_the_node_uses_stops_it(top: Path) -> None:
    top.chmod(0o777)
    (top / "notes.txt").touch(0o444)
    with without_root():
        NodeDirectory.open(top, new_id="a").close()
    (top / "state.sqlite").touch(0o444)
    with without_root(), pytest.raises(DataDirectory, match="sqlite is not writable"):
        NodeDirectory.open(top, new_id="a")


def test_a_file_that_a_running_node_has_just_renamed_is_no_fault(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(Path, "iterdir", lambda path: [path / ".peers.json.new"])
    check_writable(tmp_path)
