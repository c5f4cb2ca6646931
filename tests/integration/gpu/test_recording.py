"""`jobd doctor --save-gpu` writes a file that the stand-in for the driver replays."""

from __future__ import annotations

import pytest
from click.testing import CliRunner

from actors.errors import InvalidInput, NotFound
from jobd.node.doctor import gpu_recording
from jobd.service.commands import doctor
from tests.integration.node_process import until
from tests.support.nvml.machine import GIB, GPU, RTX_4090
from tests.support.nvml.pc import loaded, replay


def test_the_saved_answers_are_replayed(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(gpu_recording, "SECONDS", 2)
    file = tmp_path / "gpu.txt"
    instance = {"uuid": "MIG-0", "name": "NVIDIA H200 MIG 1g.18gb", "total": 18 * GIB}
    with loaded(tmp_path) as machine:
        machine.set(
            RTX_4090 | {"used": 3 * GIB, "name_hex": "f895"},
            {"uuid": "GPU-1", "name": "NVIDIA H200", "mig": 1, "mig0": instance},
        )
        ran = CliRunner().invoke(doctor, ["--save-gpu", str(file)], env=machine.environment)
        assert (ran.exit_code, f"saved the driver's responses to {file}" in ran.output) == (0, True)
        machine.set(driver="")
        first, second = replay(machine, file.read_text())
    assert first == second
    assert [(card.uuid, card.name, card.used_bytes) for card in first.cards] == [
        (GPU, "NVIDIA GPU", 3 * GIB),
        ("MIG-0", "NVIDIA H200 MIG 1g.18gb", 0),
    ]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("failure", "summary"), [("crash", "the recording failed"), ("hang", "stopped responding")]
)
def test_a_driver_that_fails_leaves_the_answers_until_then(
    machine, tmp_path, monkeypatch, failure, summary
) -> None:
    file, popen = tmp_path / "gpu.txt", gpu_recording.subprocess.Popen

    def started(*arguments, **options):
        process = popen(*arguments, **options)
        until(lambda: "card0.name NVIDIA" in file.read_text())
        return process

    if failure == "hang":
        monkeypatch.setattr(gpu_recording.subprocess, "Popen", started)
        monkeypatch.setattr(gpu_recording, "_PATIENCE_S", 0.2 - gpu_recording.SECONDS)
    machine.set(RTX_4090, **{f"{failure}__nvmlDeviceGetMemoryInfo_v2": "yes"})
    assert summary in gpu_recording.save_recording(file, machine.environment)
    assert "card0.name NVIDIA GeForce RTX 4090\n" in file.read_text()


@pytest.mark.thorough
def test_a_recording_needs_a_driver_and_a_writable_file(machine, tmp_path) -> None:
    with pytest.raises(NotFound, match="no NVIDIA driver"):
        gpu_recording.save_recording(tmp_path / "gpu.txt", {})
    with pytest.raises(InvalidInput, match="can't be written"):
        gpu_recording.save_recording(tmp_path / "missing" / "gpu.txt", machine.environment)
