"""After a driver update, NVIDIA's CDI file names libraries that are gone."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest

from actors.runners.job_supervisor.containers.docker.gpus import way_of
from actors.runners.job_supervisor.containers.problems import NOT_STARTED, cannot
from jobd.node.doctor.toolkit import cdi_file, toolkit


@pytest.mark.parametrize(
    "error",
    [
        "crun: cannot stat `/usr/lib64/libEGL_nvidia.so.550.78`: No such file or directory",
        "failed to fulfil mount request: open /usr/lib/libcuda.so.580.9: no such file or directory",
        "stat /lib/firmware/nvidia/550.78/gsp_ga10x.bin: no such file or directory",
        "crun: cannot stat `/usr/share/vulkan/icd.d/nvidia_icd.json`: No such file or directory",
        'failed to stat CDI host device "/dev/dri/card1": no such file or directory',
    ],
)
def test_the_error_says_to_regenerate_the_file(error):
    assert "nvidia-ctk cdi generate" in str(cannot(NOT_STARTED, error))
    program = 'exec: "/usr/bin/nvidia-smi": no such file or directory'
    assert "exists in the image" in str(cannot(NOT_STARTED, program))


@pytest.mark.parametrize(
    "error",
    [
        "nvidia-container-cli: initialization error: nvml error: driver/library version mismatch",
        "open /run/nvidia-persistenced/socket: no such file or directory",
    ],
)
def test_an_updated_driver_needs_a_restart_and_no_new_file(error):
    said = str(cannot(NOT_STARTED, error))
    assert "restart the" in said and "machine" in said and "cdi generate" not in said


def test_the_doctor_blames_a_missing_socket_on_its_service(tmp_path):
    mount = f"hostPath: {tmp_path}/nvidia-persistenced/socket"
    (tmp_path / "nvidia.yaml").write_text(f"kind: nvidia.com/gpu\nmounts:\n- {mount}\n")
    assert "restart the machine" in cdi_file([str(tmp_path)]).remedy


@pytest.mark.parametrize("name", ["nvidia.yaml", "nvidia.json"])
def test_the_doctor_reports_the_file_and_docker_avoids_it(tmp_path, name):
    library, file = tmp_path / "libcuda.so.550.78", tmp_path / name
    as_json = json.dumps({"kind": "nvidia.com/gpu", "mounts": [{"hostPath": str(library)}]})
    as_yaml = f"kind: nvidia.com/gpu\nmounts:\n- hostPath: {library}\n"
    file.write_text(as_json if file.suffix == ".json" else as_yaml)
    info = {
        "CDISpecDirs": [str(tmp_path)],
        "DiscoveredDevices": [{"ID": "nvidia.com/gpu=GPU-1"}],
        "Runtimes": {"nvidia": {}},
    }
    docker = SimpleNamespace(info=lambda: info)
    assert way_of(docker, ["GPU-1"]) == "runtime"
    assert f"--output={file}" in toolkit(None, info, {}).remedy

    (tmp_path / "run").mkdir()
    (tmp_path / "run/nvidia.yaml").write_text("kind: nvidia.com/gpu")
    assert cdi_file([str(tmp_path), str(tmp_path / "run")]).status == "ok"
    library.touch()
    assert way_of(docker, ["GPU-1"]) == "cdi"


def test_a_file_of_another_vendor_does_not_count(tmp_path):
    (tmp_path / "management.yaml").write_text("kind: management.nvidia.com/gpu")
    assert "wasn't found" in cdi_file([str(tmp_path)]).message
