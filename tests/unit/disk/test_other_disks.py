"""Data that isn't where it seems to be: under WSL 2, and with Docker 29."""

import os
from pathlib import Path

import pytest

from actors.backends.disk_users import docker_store
from actors.backends.disk_users.docker_store import DockerStore
from actors.backends.disk_users.engine import with_engine
from actors.backends.disks.disk import check_room, disk_usage
from actors.backends.engines import container_engine
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.disk.cleaning import next_deletion, results_to_delete
from actors.core.disk.disk_users import DiskItem, Disks
from actors.core.worth import Result
from actors.errors import ReadOnly
from actors.folders import windows_drive
from jobd.node.backup.backup_files import need_room

MIB = 1 << 20


@pytest.mark.parametrize(
    ("folder", "size_mib", "free_mib"),
    [
        ("wsl/{1a2b}", 12, 1),
        ("Packages/Ubuntu_79rh/LocalState", 12, 1),
        ("wsl/{1a2b}", 1, 990),  # too small to be this distribution
        ("Docker/wsl/main", 12, 990),
    ],
)
def test_wsl_is_as_full_as_its_windows_drive(tmp_path, monkeypatch, folder, size_mib, free_mib):
    def statvfs(path):
        total, free = (500, 1) if Path(path) == tmp_path else (1000, 990)
        return os.statvfs_result((MIB, MIB, total, free, free, 0, 0, 0, 0, 255))

    image = tmp_path / "Users/Ann Lee/AppData/Local" / folder / "ext4.vhdx"
    image.parent.mkdir(parents=True)
    image.touch()
    os.truncate(image, size_mib * MIB)
    (tmp_path / "mounts").write_text(rf"C:\134 {tmp_path} 9p rw,aname=drvfs;path=C:\;uid=1000 0 0")
    monkeypatch.setattr(windows_drive, "_MOUNTS", tmp_path / "mounts")
    monkeypatch.setattr(os, "statvfs", statvfs)
    assert disk_usage(Path("/")).free_bytes == free_mib * MIB
    disks = Disks(disk_usage(Path("/")))
    log = Result(key="a", name="a", ended_ms=0, until_ms=0, size_bytes=1000 * MIB)
    items = [DiskItem(kind="image", name="a", size_bytes=MIB, is_spare=True, result=log)]
    assert next_deletion(items, disks, 10**9) is None, "that would free nothing in Windows"
    assert not any(results_to_delete(items, [], disks, 10**9).values())
    assert ("Windows drive" in disk_conditions(disks, "pc").get("disk_full", "")) == (free_mib == 1)
    check_room(Path("/proc"), 100 * MIB)  # another file system
    with pytest.raises(ReadOnly, match=f"has {free_mib} MiB free"):
        need_room(Path("/"), 1000 * MIB)


def test_the_windows_drive_is_found_with_virtiofs(tmp_path, monkeypatch):
    image = tmp_path / "c/Users/ann/AppData/Local/wsl/{1a2b}/ext4.vhdx"
    image.parent.mkdir(parents=True)
    image.touch()
    (tmp_path / "mounts").write_text(f"drvfs {tmp_path}/c virtiofs rw,noatime 0 0")
    monkeypatch.setattr(windows_drive, "_MOUNTS", tmp_path / "mounts")
    monkeypatch.setattr(os, "statvfs", lambda _: os.statvfs_result((1,) * 10))
    assert windows_drive.windows_drive(Path("/")) == tmp_path / "c"


@pytest.mark.parametrize("socket", ["/run", "/var/run/docker"], ids=["system", "Docker's own"])
def test_images_are_on_the_disk_of_containerd(tmp_path, monkeypatch, socket):
    info = {
        "DockerRootDir": "/dev/shm",
        "DriverStatus": [["driver-type", "io.containerd.snapshotter.v1"]],
        "Containerd": {"Address": f"{socket}/containerd/containerd.sock"},
    }
    (tmp_path / "config.toml").write_text(f'root = "{tmp_path}"')
    monkeypatch.setattr(docker_store, "_CONTAINERD_CONFIG", tmp_path / "config.toml")
    monkeypatch.setattr(container_engine, "call_engine", lambda *_: info)
    disks = with_engine(disk_usage(tmp_path), tmp_path, DockerStore("").roots())
    assert disks.is_shared == (socket == "/run")
    assert disks.engine.total == disk_usage(Path("/dev/shm")).total, "the volumes stay in sight"


def test_sizes_are_read_without_the_deprecated_fields(monkeypatch):
    items = {
        "VolumeUsage": {"Name": "models", "UsageData": {"Size": 1}},
        "ContainerUsage": {"Names": ["/train"], "SizeRw": 2},
        "BuildCacheUsage": {"Size": 3},
    }

    def respond(_socket, _method, target, _timeout_s):
        return {k: {"Items": [v]} if "verbose=1" in target else {} for k, v in items.items()}

    monkeypatch.setattr(container_engine, "call_engine", respond)
    assert sorted(DockerStore("").sizes().values()) == [1, 2, 3]
