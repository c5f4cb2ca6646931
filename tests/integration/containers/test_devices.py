"""Containers with devices: copies of /dev/zero, arranged like a GPU and a serial adapter."""

from __future__ import annotations

import os
import stat
import tempfile
from pathlib import Path

import pytest

from tests.integration.containers.jobs import ended, lines, submit
from tests.integration.node_process import running, until


def plug(device: Path, link: Path, group: int) -> None:
    link.parent.mkdir(parents=True)
    os.mknod(device, stat.S_IFCHR, os.makedev(1, 5))
    os.chown(device, 0, group)
    device.chmod(0o660)
    link.symlink_to(device)


@pytest.fixture(scope="module")
def dev(engine):
    with tempfile.TemporaryDirectory(dir="/dev", prefix="jobd-test-") as folder:
        dri = Path(folder, "dri")
        plug(dri / "renderD128", dri / "by-path/pci-0000:01:00.0-render", 993)
        yield Path(folder)


@pytest.fixture(scope="module")
def node(engine, dev, tmp_path_factory):
    listed = {"JOBD_CFG_EXECUTION__CONTAINER__DEVICES": f"{dev}/dri,{dev}/by-id/"}
    data = tmp_path_factory.mktemp("node") / "data"
    with running(data, environment=engine.environment | listed) as node:
        yield node


def waits_because(node, job_id: str, text: str) -> None:
    until(lambda: text in str(node.call("GET", f"/jobs/{job_id}/explain")))


def test_an_ordinary_user_can_open_the_devices_of_a_folder(node, dev):
    script = "head -c3 /dev/dri/renderD128 | wc -c"
    job = ended(node, script, devices=[f"{dev}/dri/:/dev/dri"], user="1000:1000")
    assert lines(node, job) == ["3"], (job, lines(node, job, "stderr"))


@pytest.mark.thorough
def test_a_job_waits_while_its_device_is_unplugged(node, dev):
    link = dev / "by-id/usb-Espressif_F4:12:FA-if00"
    job_id = submit(node, "test -c /dev/arm", devices=[f"{link}:/dev/arm:rw"])
    waits_because(node, job_id, "isn't connected")
    plug(dev / "ttyACM0", link, 20)
    assert node.ended(job_id)["state"] == "succeeded"
    waits_because(node, submit(node, devices=[f"{dev}/ttyACM0"]), "execution.container.devices")

    (dev / "ttyACM0").unlink()
    spec = {"name": "a", "type": "container", "image": "b", "devices": [str(link)]}
    until(lambda: not node.call("POST", "/jobs/plan", spec)["fits"])
