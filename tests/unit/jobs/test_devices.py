"""Devices: their spec key, the placement of their jobs, and the node's own checks."""

from __future__ import annotations

import msgspec
import pytest

from actors import limits
from actors.backends.machine.devices import find_devices
from actors.core.placement import Candidate, NodeCapacity, NodeRoom, place
from actors.core.supervisor.launch import Container
from actors.errors import JobdError
from actors.model.devices import NodeDevices, device_request
from actors.model.node import NodeProfile
from actors.model.resources import Resources
from actors.runners.job_supervisor.containers.devices import given_devices
from actors.runners.job_supervisor.containers.problems import CannotStartError
from jobd.node.config import ContainerSection
from tests.unit.spec.containers import launch_of, spec_of


def test_jobs_go_where_their_devices_are_and_block_no_other_job():
    def room(name, *present):
        capacity = NodeCapacity(name, 4, 4, 0, 0, 0, 0, frozenset({"container"}))
        return NodeRoom(capacity, devices=NodeDevices(("/dev/kfd", "/dev/video0"), present))

    asked = ["/dev/sda", "/dev/kfd", "/dev/video0", "/dev/kfd"]
    jobs = [Candidate(str(n), 0, spec_of({"devices": [path]})) for n, path in enumerate(asked)]
    placed = place(jobs, [room("pc", "/dev/kfd"), room("pi", "/dev/video0")], 9)
    assert {job.job_id: job.nodes for job in placed} == {"1": ("pc",), "2": ("pi",), "3": ("pc",)}


@pytest.mark.parametrize("path", ["/dev", "/dev/", "/etc/a", "/dev/dri/../sda", "/dev/dri/..:r"])
def test_a_device_is_a_plain_path_in_dev(path):
    with pytest.raises(JobdError, match="a device such as"):
        spec_of({"devices": [path]})


def test_a_node_launches_only_the_devices_that_it_lists():
    assert "execution.container.devices" in str(launch_of({"devices": ["/dev/kfd"]}))
    assert not NodeDevices(("/dev/tty1",)).allows("/dev/tty10")


def test_a_device_that_is_unplugged_during_the_pull_is_named():
    with pytest.raises(CannotStartError, match="/dev/unplugged isn't connected"):
        given_devices(Container(image="a", devices=("/dev/unplugged",)))


def test_devices_need_schema_7_and_older_profiles_have_none():
    old = msgspec.msgpack.encode([1, Resources(), [], {}, {}, [], 0, {}])
    assert msgspec.msgpack.decode(old, type=NodeProfile).devices == ()


@pytest.mark.slow
@pytest.mark.limits("REPORTED_DEVICES")
def test_too_many_devices_all_count_as_connected(tmp_path):
    for number in range(limits.REPORTED_DEVICES):
        (tmp_path / str(number)).symlink_to("/dev/null")
    assert find_devices((str(tmp_path),)).present is None
    (tmp_path / "0").unlink()
    assert len(find_devices((str(tmp_path),)).present) == limits.REPORTED_DEVICES


@pytest.mark.parametrize(
    "path", ["/dev/shm", "/dev/shm/arm", "/dev/fd/", "/dev/dri:/dev/dri", "/dev/sda:r"]
)
def test_a_node_lists_no_mapping_and_no_folder_where_anyone_can_add_links(path):
    ContainerSection(devices=("/dev/fd0", "/dev/dri/", "/dev/serial/by-id/usb-F4:12")).check()
    with pytest.raises(JobdError, match="not the path of a device"):
        ContainerSection(devices=(path,)).check()


@pytest.mark.parametrize("device", ["/dev/dri:ro", "/dev/sda:/dev/xvda:ro"])
def test_the_mode_of_a_volume_is_not_taken_for_part_of_a_name(device):
    request = device_request(device)
    assert (request.permissions, ":" in request.source + request.target) == ("r", False)
