"""Choose the implementation of the engine port by an engine's address."""

from __future__ import annotations

from pathlib import Path

from actors.backends.engines.engine_address import is_cri, socket_of
from actors.runners.job_supervisor.containers.engine import Engine
from actors.runners.job_supervisor.containers.strays import home_label


def open_engine(address: str, owner: str, data: Path) -> Engine:
    """Return the engine at an address. Only the package that it needs is imported."""
    if is_cri(address):
        from actors.runners.job_supervisor.containers.cri.engine import CriEngine

        return CriEngine(socket_of(address), owner, data)
    from actors.runners.job_supervisor.containers.docker.engine import DockerEngine

    return DockerEngine(address, owner, home_label(data))
