"""Suggest a remedy for a failed container when its own output doesn't give one."""

from __future__ import annotations

import re
import signal
from collections.abc import Set
from typing import Final, NamedTuple

from actors.core.supervisor.container_rules import PUSH_INSTEAD
from actors.core.supervisor.launch import Container
from actors.runners.job_supervisor.containers.engine import Engine, Image
from actors.runners.job_supervisor.containers.problems import CannotStartError

# Complaints of a container that have a known remedy.
_COMPLAINTS: Final = re.compile(
    rb"(?i)(?P<no_engine>docker daemon|docker api|docker\.sock|docker:237[56])"
    rb"|(?P<not_first>can only run as pid 1)"
    rb"|(?P<missing>failed to exec pid1: no such file)|(?P<cant_run>failed to exec pid1)"
    rb"|(?P<format>exec \S+: exec format error)"  # without an init process
    rb"|(?P<gpu_share>less than desired gpu memory utilization)"
    rb"|(?P<shm>unable to allocate shared memory|insufficient shared memory)"  # from PyTorch
    # AppArmor keeps the snap of Docker from starting any program under `no-new-privileges`.
    rb'|(?P<confined>exec (/\S+:|user process caused:?) "?operation not permitted)'
)
_CANT_RUN: Final = (126, 127)  # as the first process of a container says it
_BUS_ERROR: Final = 128 + signal.SIGBUS


class Advice(NamedTuple):
    """One sentence, and the reason of the end if it is known better than by the exit code."""

    text: str = ""
    reason: str = ""


def complaints_in(errors: bytes) -> set[str]:
    """Return the names of the known complaints in a piece of a container's standard error."""
    return {match.lastgroup or "" for match in _COMPLAINTS.finditer(errors)}


def exit_code(reported: int, complaints: Set[str]) -> int:
    """Return the code that Docker would report: Podman's init exits with 1 if it can't start."""
    if reported == 1 and "missing" in complaints:
        return 127
    return 126 if reported == 1 and "cant_run" in complaints else reported


def advice_on(engine: Engine, container: Container, code: int, complaints: Set[str]) -> Advice:
    """Return what to say of an exit code, given the container's complaints.

    Raises EngineAwayError.
    """
    image = container.image
    if "no_engine" in complaints and container.build is not None:
        return Advice(f"a built image never gets the socket of the node's engine; {PUSH_INSTEAD}")
    if "no_engine" in complaints and not container.engine_socket:
        return Advice(
            f"containers of {image} can't use this node's engine; to give them its socket, and thus"
            " root access, add this to the node's configuration and restart it:"
            f' execution: {{container: {{engine_socket: ["{image}"]}}}}'
        )
    if "not_first" in complaints:
        return Advice(f"the program of {image} must be the first process; set `init: false`")
    if "confined" in complaints and not container.new_privileges:
        return Advice(
            "Docker's snap package can't start containers that are barred from gaining privileges,"
            " or mount a system service's folders; install Docker from another package"
        )
    if "gpu_share" in complaints:
        return Advice(
            "vLLM needs its whole share of the GPU to be free; add or lower its option"
            " --gpu-memory-utilization"
        )
    if code == _BUS_ERROR or "shm" in complaints:
        size = f" ({container.shm_bytes} bytes)" if container.has_shm_size else ""
        return Advice(f"the container's /dev/shm{size} may be full; increase `shm_size`")
    cant_run = code in _CANT_RUN or "format" in complaints
    if cant_run and (found := _image(engine, image)) is not None:
        own = engine.processor()
        if found.processor != own:
            return Advice(
                f"the image {image} is built for {found.processor}, but this node is {own}; use "
                "an image for that architecture",
                "processor",
            )
        if "missing" in complaints:  # unlike Docker's init, Podman's doesn't name the program
            entrypoint = found.entrypoint if container.entrypoint is None else container.entrypoint
            argv = entrypoint or container.command or found.command
            return Advice(f"the image {image} has no program {''.join(argv[:1])}")
    return Advice()


def _image(engine: Engine, name: str) -> Image | None:
    try:
        return engine.find_image(name)
    except CannotStartError:  # the container has run, so its exit code must stand
        return None
