"""A backup that is not whole is refused, naming what is wrong; so is a place that won't do."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from actors.errors import JobdError
from jobd.node.backup.backup_files import check_files, holding, read_manifest
from jobd.node.wiring.backup import restore
from tests.integration.backup.conftest import Source, fill, made
from tests.integration.node_process import NodeProcess, running
from tests.support.forking.commands import forked
from tests.support.jobctl import Jobctl
from tests.support.small_disk import mounted_disk


def flip(path: Path) -> None:
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


def cut(path: Path) -> None:
    os.truncate(path, path.stat().st_size - 1)


def copied(source: Source, tmp_path: Path) -> Path:
    path = tmp_path / "backup"
    shutil.copytree(source.path, path)
    return path


def refusals(path: Path, data: Path) -> list[JobdError]:
    """What verifying and restoring a backup say, without a process for each."""

    def verify() -> None:
        check_files(path, read_manifest(path), lambda _: None)

    def restored() -> None:
        restore(path, data, now_ms=1, progress=lambda _: None)

    found = []
    for act in (verify, restored):
        with pytest.raises(JobdError) as caught:
            act()
        found.append(caught.value)
    assert not data.exists() or not any(data.iterdir())
    return found


@pytest.mark.parametrize("harm", [flip, cut, Path.unlink])
def test_harm_to_any_file_is_named(
    source: Source, tmp_path: Path, harm: Callable[[Path], None]
) -> None:
    files = [path.relative_to(source.path) for path in source.path.rglob("*") if path.is_file()]
    parts = {"artifacts", "events", "history", "joblogs", "manifest.json"}
    assert {path.parts[0] for path in files} >= parts
    for file in files:
        path = copied(source, tmp_path)
        harm(path / file)
        if file.parts[0] != "joblogs":
            for error in refusals(path, tmp_path / "data"):
                assert str(file) in error.message
        shutil.rmtree(path)


def test_a_damaged_log_is_named_and_skipped(source: Source, tmp_path: Path) -> None:
    path = copied(source, tmp_path)
    cut(path / "joblogs/packed/00000000.seg")
    (path / ".DS_Store").write_text("x")
    assert "a restore leaves out the logs" in Jobctl(tmp_path)("backup", "verify", path).err
    done = Jobctl(tmp_path / "data")("backup", "restore", path)
    assert done.code == 0 and "joblogs/packed/00000000.seg was skipped" in done.err
    assert not (tmp_path / "data/.DS_Store").exists()


def test_a_node_works_without_any_part_but_its_state_and_keys(tmp_path) -> None:
    with running(tmp_path / "old", "--slots", "4") as old:
        jobs = fill(old)
        old.call("PUT", "/streams/t", {})
        old.call("POST", "/streams/t/records", {"records": [{"data": 1}]})
        path = made(old.data, tmp_path / "backups")
    for part in "artifacts", "audit", "events", "history", "joblogs", "topics":
        flip(max(filter(Path.is_file, (path / part).rglob("*")), key=os.path.getsize))
    assert "add --skip-damaged" in Jobctl(tmp_path / "data")("backup", "restore", path).err
    done = Jobctl(tmp_path / "data")("backup", "restore", path, "--skip-damaged", "--no-hold")
    assert done.code == 0 and done.err.count("was skipped") == 6, done.err
    with running(tmp_path / "data") as node:
        assert node.call("POST", "/streams/t/records", {"records": [{"data": 2}]})
        node.ended(new := node.submit(shell="echo new"))
        assert node.logs(new)[0]["text"] == "new\n"
        assert node.call("GET", "/events")["items"] and node.job(jobs["small"])
    flip(path / "state.sqlite")
    Jobctl(tmp_path / "other")("backup", "restore", path, "--skip-damaged", code=70)


def test_a_refusal_ends_the_command(source: Source, tmp_path: Path) -> None:
    path = copied(source, tmp_path)
    flip(path / "state.sqlite")
    for verb in ("verify", "restore"):
        done = Jobctl(tmp_path / "data")("backup", verb, path, code=70)
        assert "state.sqlite is damaged: its sha256" in done.err


def test_a_link_is_not_followed(source: Source, tmp_path: Path) -> None:
    path = copied(source, tmp_path)
    (path / "artifacts").rename(tmp_path / "elsewhere")
    (path / "artifacts").symlink_to(tmp_path / "elsewhere")
    assert "is not a plain file" in Jobctl(tmp_path / "data")("backup", "restore", path).err


def test_a_manifest_that_was_written_for_another_state(source: Source, tmp_path: Path) -> None:
    """Its own checksum is redone: what is left is that the state has another digest."""
    path = copied(source, tmp_path)
    manifest = json.loads((path / "manifest.json").read_text())
    manifest["origin"]["digest"] = "1-1-00"
    manifest["sha256"] = ""
    body = json.dumps(manifest, separators=(",", ":")).encode()
    manifest["sha256"] = hashlib.sha256(body).hexdigest()
    (path / "manifest.json").write_text(json.dumps(manifest))
    for verb in ("verify", "restore"):
        done = Jobctl(tmp_path / "data")("backup", verb, path, code=70)
        assert "digest" in done.err
    assert not any((tmp_path / "data").iterdir())


def test_another_format(source: Source, tmp_path: Path) -> None:
    path = copied(source, tmp_path)
    manifest = json.loads((path / "manifest.json").read_text())
    manifest["origin"] = {"format": 2, "shape": "new"}
    (path / "manifest.json").write_text(json.dumps(manifest))
    done = Jobctl(tmp_path)("backup", "verify", path, code=76)
    assert "has format 2, this JobD reads format 1" in done.err


def test_a_backup_that_was_cut_short(source: Source, tmp_path: Path) -> None:
    part = tmp_path / "jobd-7.part"
    shutil.copytree(source.path, part)
    (part / "manifest.json").unlink()
    done = Jobctl(tmp_path / "data")("backup", "restore", part, code=76)
    assert "is not a complete backup" in done.err


def test_a_restore_that_was_cut_short(source: Source, tmp_path: Path) -> None:
    data = tmp_path / "data"
    process = Jobctl(data).start("backup", "restore", source.path, stdout=None, stderr=None)
    deadline = time.monotonic() + 20
    while not (data / "format").exists() and time.monotonic() < deadline:
        time.sleep(0.0005)
    process.send_signal(signal.SIGKILL)
    assert process.wait() == -signal.SIGKILL, "killed too late to be cut short"
    start = forked([sys.executable, "-m", "jobd", "start", "--data", str(data)], {})
    done = subprocess.run(start, capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode == 73
    assert "was interrupted" in done.stderr and "restore again" in done.stderr
    Jobctl(data)("backup", "restore", source.path, code=0)


def test_a_directory_that_is_in_use(source: Source) -> None:
    done = Jobctl(source.node.data)("backup", "restore", source.path, code=76)
    assert "is not empty" in done.err


def test_nothing_to_back_up(tmp_path: Path) -> None:
    Jobctl(tmp_path / "none")("backup", "create", tmp_path / "backups", code=69)
    assert not (tmp_path / "none").exists()


def test_the_same_revision_again(source: Source) -> None:
    done = Jobctl(source.node.data)("backup", "verify", source.path, code=0)
    assert "intact" in done.err


def test_one_that_is_being_copied_stays(source: Source, tmp_path: Path) -> None:
    staged = Path(source.node.call("POST", "/backups")["path"])
    before = sorted(staged.rglob("*"))
    with holding(staged):
        done = Jobctl(source.node.data)("backup", "create", tmp_path, code=76)
        assert "a backup is being copied" in done.err
        assert sorted(staged.rglob("*")) == before
    Jobctl(source.node.data)("backup", "create", tmp_path, code=0)
    assert not staged.exists()


def test_no_room(source: Source, tmp_path: Path) -> None:
    with mounted_disk(tmp_path / "small", 1) as small:
        for done in (
            Jobctl(source.node.data)("backup", "create", small),
            Jobctl(small)("backup", "restore", source.path),
        ):
            assert done.code == 70
            assert "MiB free" in done.err
        assert not list(small.iterdir())


def test_a_node_that_serves_no_image(tmp_path: Path) -> None:
    config = tmp_path / "jobd.yaml"
    config.write_text("storage: {engine: memory}\n")
    node = NodeProcess(tmp_path / "data", "--config", str(config))
    try:
        node.start()
        done = Jobctl(node.data)("backup", "create", tmp_path / "backups", code=70)
        assert "storage.engine memory does not store its state on disk" in done.err
    finally:
        node.end()
