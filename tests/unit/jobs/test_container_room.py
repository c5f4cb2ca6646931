"""A container's files are refused if they would fill the disk that its engine shares with JobD."""

from types import SimpleNamespace

import msgspec
import pytest

from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.work_port import ENTRIES
from actors.core.supervisor.launch import Work
from actors.runners.job_supervisor.containers.cri.files import file_mounts
from actors.runners.job_supervisor.containers.docker.work import copy_in
from actors.runners.job_supervisor.containers.problems import CannotStartError
from tests.support.small_disk import shrink_disk


@pytest.fixture
def work(tmp_path, monkeypatch):
    large = FileEntry("jobd/work/a", "file", 2000, (digest_of(bytes(2000)),))
    (tmp_path / ENTRIES).write_bytes(
        msgspec.msgpack.encode([FileEntry("jobd/work", "directory"), large])
    )
    shrink_disk(monkeypatch, tmp_path, 2000)
    return Work(directory=str(tmp_path), chunks="", has_volume=True, first_folder="")


def docker(root):
    return SimpleNamespace(
        info=lambda: {"DockerRootDir": str(root)},
        _url=str.format,
        put=lambda *_, **__: SimpleNamespace(ok=True),
    )


def test_docker_refuses_them_only_if_its_volumes_are_on_that_disk(work, tmp_path):
    with pytest.raises(CannotStartError, match="min_free"):
        copy_in(docker(tmp_path), "c", work, bool)
    copy_in(docker("/proc"), "c", work, bool)
    copy_in(docker(tmp_path / "in a virtual machine"), "c", work, bool)


def test_containerd_refuses_them(work, tmp_path):
    with pytest.raises(CannotStartError, match="min_free"):
        file_mounts(tmp_path, work, [], bool)
