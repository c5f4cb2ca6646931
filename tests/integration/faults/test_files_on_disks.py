"""The files of jobs on real file systems: one that is too small, and one that a job has mounted."""

from __future__ import annotations

import glob
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.integration.job_files.conftest import succeeded, upload
from tests.integration.node_process import running, until
from tests.support.parts import need


def test_files_that_do_not_fit_are_refused_and_leave_nothing(small_disk):
    with running(small_disk / "data") as node:
        large, small = (upload(node, {"zeros": bytes(mib << 20)}) for mib in (60, 5))
        job = node.ended(node.submit(cmd="true", files=[large]))
        assert (job["state"], job["reason"]) == ("failed", "files")
        assert "min_free" in job["detail"]
        succeeded(node, node.submit(cmd="true", files=[small]))
        until(lambda: not glob.glob("work/*/*", root_dir=node.data))  # noqa: PTH207 - they vanish
        assert shutil.disk_usage(small_disk).used < 40 << 20


@pytest.mark.parametrize("keys", [{}, {"artifacts": ["out"]}], ids=["spool", "work"])
def test_a_folder_that_a_job_has_left_mounted_keeps_its_contents(tmp_path, keys):
    need("root", os.geteuid() == 0, "only root mounts a file system")
    (dataset := tmp_path / "dataset").mkdir()
    (dataset / "kept").touch()
    script = f"mkdir mounted && mount --bind {dataset} mounted && touch out scrap"
    try:
        with running(tmp_path / "data") as node:
            succeeded(node, job_id := node.submit(shell=script, **keys))
            until(lambda: list(node.data.glob("work/*/left-*")))  # the node keeps the folder
            node.call("DELETE", f"/jobs/{job_id}")
            until(lambda: all(".trash" in place for place in mounts_below(node.data)))
            (place,) = mounts_below(node.data)
            until(lambda: list(Path(place).parent.iterdir()) == [Path(place)])
            errors = node.data / "run/jobs.err"
            until(lambda: "is still mounted" in node.log() + errors.read_text())
    finally:
        for place in mounts_below(tmp_path):
            subprocess.run(["umount", "--lazy", place], check=True)
        assert (dataset / "kept").exists()


def mounts_below(top):
    places = (line.split()[1] for line in Path("/proc/self/mounts").read_text().splitlines())
    return [place for place in places if place.startswith(f"{top}/")]
