"""No job gets a GPU on which CUDA can't start, although the driver measures it."""

import time

import pytest

from actors.backends.gpu import cuda
from tests.integration.node_process import until
from tests.support.nvml.cuda import install_cuda
from tests.support.nvml.machine import RTX_4090


@pytest.fixture
def check(machine, monkeypatch):
    install_cuda(machine)
    for name, value in (machine.environment | {"CUDA_VISIBLE_DEVICES": ""}).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(cuda, "_AGAIN_S", 0)
    monkeypatch.setattr(cuda, "_LATER_S", 60)
    return cuda.CudaCheck()


def test_cuda_is_checked_after_a_sleep_and_until_it_is_repaired(check, machine, monkeypatch):
    machine.set(RTX_4090)
    assert check.problem() is None
    machine.set(RTX_4090, cuInit=999)
    assert check.problem() is None, "a working CUDA is left alone"
    monkeypatch.setattr(cuda, "time", lambda: time.time() + 3600)
    assert "modprobe nvidia_uvm" in check.problem().remedy
    machine.set(RTX_4090, cuInit=-2)
    assert "crashed" in check.problem().text
    machine.set(RTX_4090)
    assert check.problem() is None


@pytest.mark.thorough
def test_a_hanging_check_stops_no_measurement_and_is_replaced(check, machine, monkeypatch):
    machine.set(RTX_4090, cuInit=-1)
    for name, seconds in {"_FIRST_S": 0.5, "_SLOW_S": 1, "_HUNG_S": 1}.items():
        monkeypatch.setattr(cuda, name, seconds)
    assert "hasn't started yet" in check.problem().text
    machine.set(RTX_4090)
    until(lambda: check.problem() is None)
    machine.set(RTX_4090, cuInit=-1)
    assert not check.works_now()
    monkeypatch.setattr(cuda, "_AGAIN_S", 60)
    assert "crashed or hung" in check.problem().text
