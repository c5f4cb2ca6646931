"""A command or a Python job becomes a Pod, whose image has the Python that the job wants."""

import sys

import pytest
from msgspec.structs import replace

from actors.core.python.variables import PROJECT_PYTHON
from actors.core.supervisor.launch import InPool, Launch, Packages
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.kubernetes.default_image import UV_IMAGE, default_image
from actors.runners.job_supervisor.pools.kubernetes.manifest import (
    Holder,
    awaits_files,
    pod_manifest,
)
from actors.runners.job_supervisor.pools.kubernetes.programs import as_container, with_image_remedy
from actors.runners.job_supervisor.pools.port import End, Handover

OWN = f"3.{sys.version_info.minor}"
COMMAND = Launch(argv=("python", "train.py"), pool=InPool(gpus=1))


def containers_of(launch, **keys):
    settings, key = KubernetesSettings(**keys), "attempt/j/0/1"
    handover = as_container(Handover(key, launch, "", 0, True, "", None), settings)
    spec = pod_manifest(Holder("c", "big", 1), settings, key, handover.launch)["spec"]
    return {each["name"]: each for each in spec["initContainers"] + spec["containers"]}


@pytest.mark.parametrize(
    ("sender", "versions", "python"),
    [
        ("", "", OWN),
        ("3.12", ">=3.11", "3.12"),
        ("3.12.4", "", "3.12"),
        ("", "<3.13", "3.12"),
        ("3.9", "==3.9.*", OWN),  # uv downloads that version in the Pod
    ],
)
def test_the_default_image_has_the_jobs_python(sender, versions, python):
    image = default_image({PROJECT_PYTHON: sender}, versions)
    assert image == f"{UV_IMAGE}-python{python}-trixie"


def test_a_plain_command_needs_no_installation():
    containers = containers_of(COMMAND)
    assert "jobd-install" not in containers
    assert containers["job"]["command"][-2:] == ["python", "train.py"]


def test_only_a_command_with_an_input_waits_for_files():
    assert not awaits_files(COMMAND, [])
    assert awaits_files(replace(COMMAND, input_json=b"1"), [])


def test_a_failed_pull_of_the_pools_image_names_only_the_pools_setting():
    end = End("spawn", "the image x can't be pulled; check the job's `image`", obstacle="image")
    remedy, cause = with_image_remedy(end, COMMAND).detail.split("; ")
    assert ("the pool's `image`" in remedy, cause) == (True, "the image x can't be pulled")


def test_a_project_is_installed_with_all_that_its_job_has_and_in_the_pools_image():
    containers = containers_of(replace(COMMAND, packages=Packages()), image="mine:1")
    for field in ("image", "env", "resources", "volumeMounts", "workingDir"):
        assert containers["jobd-install"][field] == containers["job"][field]
    assert {each["image"] for each in containers.values()} == {"mine:1", "busybox:1.37"}
