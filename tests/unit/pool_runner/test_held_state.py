"""A copy from a pool replaces the holder's checkpoint whole, or not at all."""

import asyncio
import io
import os
import tarfile

import pytest

from actors.backends.reports.copy_report import read_report
from actors.core.supervisor.launch import Container, Launch
from actors.folders.archives import TAR_END
from actors.folders.state_archive import list_state, state_pieces
from actors.runners.job_supervisor.pools.copying import CopyError
from actors.runners.job_supervisor.pools.held_state import HeldState
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.ray_gateway.worker.archives import extract
from tests.support.small_disk import shrink_disk


@pytest.fixture
def held(tmp_path):
    for folder in ("job/checkpoint", "worker"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "job/checkpoint/good").touch()
    return tmp_path / "job/checkpoint"


def receive(top, end=TAR_END, *, is_last=False, argv=(), container=None):
    launch = Launch(argv=argv, container=container, checkpoint=str(top / "job/checkpoint"))
    state = HeldState(Handover("a", launch, str(top), 0, may_start=False, instance="", events=None))
    with state.receiving() as archive:
        archive.writelines(
            [*state_pieces(list_state({"checkpoint": top / "worker"}, lambda _: False)), end]
        )
    asyncio.run(state.replace(is_last=is_last))


def test_a_copy_keeps_times_modes_and_links(held, tmp_path):
    (model := tmp_path / "worker" / os.fsdecode(b"\xff" + b"m" * 200)).touch(0o640)
    os.utime(model, (0, 1_500_000_000.25))
    (tmp_path / "worker/best").symlink_to(model.name)
    receive(tmp_path, is_last=True)
    status = (held / "best").stat()
    assert (status.st_mtime, status.st_mode & 0o777) == (1_500_000_000.25, 0o640)
    assert {each.name for each in held.parent.rglob("*")} == {"checkpoint", "best", model.name}


def test_the_node_is_not_offered_what_a_killed_job_has_left(held, tmp_path):
    receive(tmp_path)
    assert read_report(held)[::2] == ("a", "")
    receive(tmp_path, is_last=True)
    assert read_report(held) is None


def test_an_absolute_link_into_the_state_follows_it_to_a_worker_and_back(held, tmp_path):
    (held / "latest").symlink_to(held / "good")
    (held / "outside").symlink_to(f"{held}-other")
    sent = b"".join([*state_pieces(list_state({"checkpoint": held}, lambda _: False)), TAR_END])
    with tarfile.open(fileobj=io.BytesIO(sent)) as archive:
        extract(archive, tmp_path / "ray", is_state=True)
    assert (tmp_path / "ray/checkpoint/latest").readlink() == tmp_path / "ray/checkpoint/good"
    (tmp_path / "worker/latest").symlink_to(tmp_path / "worker/next")
    (tmp_path / "ray/checkpoint/outside").rename(tmp_path / "worker/outside")
    receive(tmp_path)
    assert (held / "latest").readlink() == held / "next"
    assert str((held / "outside").readlink()) == f"{held}-other"


@pytest.mark.parametrize("argv", [("train",), ()], ids=["command", "container"])
def test_a_link_from_a_pod_works_where_its_job_would_run_on_a_node(held, tmp_path, argv):
    (tmp_path / "worker/latest").symlink_to("/jobd/checkpoint/good")
    receive(tmp_path, argv=argv, container=Container(image="any"))
    top = held if argv else "/jobd/checkpoint"
    assert str((held / "latest").readlink()) == f"{top}/good"


def test_a_file_that_was_edited_in_a_pod_stays_private(held, tmp_path):
    (held / "good").chmod(0o600)
    (edited := tmp_path / "worker/good").write_text("new")
    edited.chmod(0o666)  # as the Pod has got it
    os.utime(edited, (0, 1_500_000_000))
    receive(tmp_path, container=Container(image="any"))
    assert (held / "good").stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("name", ["", "checkpoint/link/x", "checkpoint/../x"])
def test_a_damaged_copy_changes_nothing(held, tmp_path, name):
    (tmp_path / "worker/link").symlink_to(held)
    with pytest.raises(CopyError, match="damaged"):
        receive(tmp_path, tarfile.TarInfo(name).tobuf() + TAR_END if name else b"")
    assert {each.name for each in held.parent.rglob("*")} == {"checkpoint", "good"}


def test_a_full_disk_changes_nothing(held, tmp_path, monkeypatch):
    (tmp_path / "worker/model").write_bytes(bytes(4_000_000))
    shrink_disk(monkeypatch, tmp_path, 10_000_000)
    with pytest.raises(CopyError, match="min_free"):
        receive(tmp_path)
    assert {each.name for each in held.parent.rglob("*")} == {"checkpoint", "good"}
