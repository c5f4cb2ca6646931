"""Check that a container engine can give GPUs to its containers."""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from actors.backends.podman_version import GPUS_SINCE, podman_version
from jobd.api.views.diagnosis_views import Finding
from jobd.doctor.subject import Subject, ok, warning

_CDI_FOLDERS: Final = ("/etc/cdi", "/var/run/cdi")
_CDI_KIND: Final = "nvidia.com/gpu"


def toolkit(subject: Subject, engine: dict[str, Any], version: dict[str, Any]) -> Finding:
    """Check Docker or Podman by its responses to `/info` and `/version`."""
    if not (podman := podman_version(version)):
        return _docker(subject, engine)
    if podman < GPUS_SINCE:
        return warning(
            "toolkit",
            "this Podman ignores requests for GPUs, so containers can't use them",
            "Upgrade Podman to version 5.4 or later, or use Docker.",
        )
    return cdi_file()


def cdi_file(configured: Sequence[str] = ()) -> Finding:
    """Look for NVIDIA's description of the GPUs, which Podman and containerd need."""
    folders = configured or _CDI_FOLDERS
    for file in (file for folder in folders for file in Path(folder).glob("*")):
        with suppress(OSError):
            if file.suffix in (".json", ".yaml") and _CDI_KIND.encode() in file.read_bytes():
                return ok("toolkit", f"{file} describes the GPUs to the container engine")
    return warning(
        "toolkit",
        "NVIDIA's CDI file wasn't found, and containers can't use the GPUs without it",
        "Install the NVIDIA Container Toolkit, and run "
        f"`sudo nvidia-ctk cdi generate --output={folders[0]}/nvidia.yaml`.",
    )


def _docker(subject: Subject, engine: dict[str, Any]) -> Finding:
    """Look for any of the three ways in which Docker can give a GPU to a container."""
    devices = [str(device.get("ID")) for device in engine.get("DiscoveredDevices") or ()]
    if (
        any(device.startswith(_CDI_KIND) for device in devices)
        or "nvidia" in (engine.get("Runtimes") or ())
        or shutil.which("nvidia-container-runtime-hook", path=subject.environment.get("PATH"))
    ):
        return ok("toolkit", "the NVIDIA Container Toolkit is installed")
    return warning(
        "toolkit",
        "the NVIDIA Container Toolkit is missing, so containers can't use the GPUs",
        "Install it, run `sudo nvidia-ctk runtime configure --runtime=docker`, and restart Docker.",
    )
