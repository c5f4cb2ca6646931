"""Check that a container engine can give GPUs to its containers."""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from typing import Any

from actors.backends.engines.cdi import CDI_FOLDERS, CDI_KIND, CdiFile, find_cdi_file
from actors.backends.engines.podman_version import GPUS_SINCE, podman_version
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, warning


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
    folders = configured or CDI_FOLDERS
    if file := find_cdi_file(folders):
        return _freshness(file)
    return warning(
        "toolkit",
        "NVIDIA's CDI file wasn't found, and containers can't use the GPUs without it",
        "Install the NVIDIA Container Toolkit, and run "
        f"`sudo nvidia-ctk cdi generate --output={folders[0]}/nvidia.yaml`. Repeat that command "
        "after each driver update.",
    )


def _freshness(file: CdiFile) -> Finding:
    if not file.missing:
        return ok("toolkit", f"{file.path} describes the GPUs to the container engine")
    if all(path.endswith("/socket") for path in file.missing):
        return warning(
            "toolkit",
            f"{file.path} names {file.missing[0]}, whose service isn't running",
            "Start that service, or restart the machine if NVIDIA's driver has been updated.",
        )
    return warning(
        "toolkit",
        f"{file.path} is out of date: it names {file.missing[0]}, which doesn't exist",
        f"Run `sudo nvidia-ctk cdi generate --output={file.path}` after each driver update.",
    )


def _docker(subject: Subject, engine: dict[str, Any]) -> Finding:
    """Look for any of the three ways in which Docker can give a GPU to a container."""
    if (file := find_cdi_file(engine.get("CDISpecDirs") or ())) and file.missing:
        return _freshness(file)
    devices = [str(device.get("ID")) for device in engine.get("DiscoveredDevices") or ()]
    if (
        any(device.startswith(CDI_KIND) for device in devices)
        or "nvidia" in (engine.get("Runtimes") or ())
        or shutil.which("nvidia-container-runtime-hook", path=subject.environment.get("PATH"))
    ):
        return ok("toolkit", "the NVIDIA Container Toolkit is installed")
    return warning(
        "toolkit",
        "the NVIDIA Container Toolkit is missing, so containers can't use the GPUs",
        "Install it, run `sudo nvidia-ctk runtime configure --runtime=docker`, and restart Docker.",
    )
