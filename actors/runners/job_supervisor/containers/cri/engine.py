"""containerd as the container engine, through CRI."""

from __future__ import annotations

import os
import platform
import signal
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.backends.cri import messages as cri
from actors.backends.cri.client import Cri, info_of
from actors.backends.cri.messages import RUNNING
from actors.core.supervisor.launch import Container, Launch
from actors.limits import CRI_PULL_S
from actors.runners.job_supervisor.complaints import complain
from actors.runners.job_supervisor.containers.cri.creation import (
    OWN_SIGNAL_LABEL,
    SIGNAL_LABEL,
    Site,
)
from actors.runners.job_supervisor.containers.cri.directories import Directories, stray_mark
from actors.runners.job_supervisor.containers.cri.errors import refusing, responding
from actors.runners.job_supervisor.containers.cri.files import move_files
from actors.runners.job_supervisor.containers.cri.handle import CriHandle
from actors.runners.job_supervisor.containers.cri.request import SHELL
from actors.runners.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    OWNER_LABEL,
    Handle,
    Image,
    Log,
    NoDigestError,
    OnPause,
    PlanSearches,
    is_same_directory,
)
from actors.runners.job_supervisor.containers.images import image_of, time_ms
from actors.runners.job_supervisor.containers.problems import NOT_STARTED
from actors.runners.job_supervisor.containers.saving import ContainerStop, stop_inside
from actors.runners.job_supervisor.containers.shell import SHELL_LABEL, sending
from actors.runners.job_supervisor.containers.strays import home_label

_PROCESSORS: Final = {"x86_64": "amd64", "aarch64": "arm64", "armv7l": "arm", "i686": "386"}
_ENDLESS_S: Final = 2**31  # as a grace period: the runner decides when to kill


class CriEngine:
    """Implements `Engine`. It keeps its directories in `data`."""

    def __init__(self, socket: str, owner: str, data: Path) -> None:
        self._client = Cri(socket)
        self._site = Site(self._client, Directories(data, owner), owner, home_label(data))

    def handle(self, attempt: str, launch: Launch, log: Log) -> Handle:
        """Return the handle for an attempt's container."""
        return CriHandle(self._site, attempt, launch, log)

    def attempts(self) -> Collection[str]:
        """Return the attempts that have a sandbox or a directory."""
        with responding():
            found = self._client.sandboxes({OWNER_LABEL: self._site.owner})
        return {each.labels[ATTEMPT_LABEL] for each in found} | self._site.directories.attempts()

    def foreign_containers(self) -> dict[str, dict[str, str]]:
        """Return the labels of the running containers of other data directories, by id."""
        with responding():
            found = self._client.containers({})
            states = {each.id: self._client.state(each.id) for each in found}
        foreign = {}
        for container, state in states.items():
            if not state or state.state != RUNNING or OWNER_LABEL not in state.labels:
                continue
            if not is_same_directory(state.labels[OWNER_LABEL], self._site.owner):
                foreign[container] = state.labels
        return foreign

    def mark_stray(self, container: str, labels: dict[str, str]) -> None:
        """Leave a file beside the log of another owner's container."""
        with suppress(FileNotFoundError, PermissionError):
            stray_mark(labels[OWNER_LABEL], labels[ATTEMPT_LABEL]).touch()

    def clear(self, attempt: str) -> None:
        """Remove an attempt's sandbox with its container, and then its directories."""
        with responding():
            for sandbox in self._client.sandboxes(self._site.labels(attempt)):
                self._client.remove_sandbox(sandbox.id)
        self._site.directories.remove(attempt)

    def copy_to_folder(self, attempt: str, directory: Path, plan: PlanSearches) -> bool:
        """Copy nothing, because CRI can't read a container."""
        return False

    def keep_folder(self, attempt: str, directory: Path) -> bool:
        """Move an attempt's working directory into its directory on the node."""
        try:
            move_files(self._site.directories.of(attempt).disk, directory)
        except OSError as error:
            complain(f"the container of {attempt} stays for its folder: {error.strerror}")
            with responding():
                for each in self._client.containers(self._site.labels(attempt)):
                    self._client.stop(each.id, 0)
            return False
        return True

    def drop_folder(self, attempt: str) -> None:
        """Do nothing, because containerd has no part of a kept folder."""

    def signal(self, container: str, number: int) -> None:
        """Send a signal to the program of a container. CRI itself can only send SIGKILL."""
        with responding():
            if number == signal.SIGKILL:
                self._client.stop(container, 0)
            elif not _signal_process(self._client.pid(container), container, number):
                self._client.run_inside(container, sending(SHELL, number, parent=0))

    def ask_to_stop(
        self, container: str, kill_signal: str, grace_s: float, *, is_ctrl_c: bool = False
    ) -> None:
        """Send a container its stop signal; the programs behind its shell get the signal, too."""
        with responding():
            if (state := self._client.state(container)) is None:
                return
            number, shell = int(state.labels[SIGNAL_LABEL]), state.labels.get(SHELL_LABEL, "")
            stop = ContainerStop(shell, number, grace_s, parent=0, is_ctrl_c=is_ctrl_c)
            if stop_inside(partial(self._client.run_inside, container), stop):
                return
            if OWN_SIGNAL_LABEL in state.labels:
                self.signal(container, number)
            else:
                self._client.stop(container, _ENDLESS_S)

    def watch(self, on_pause: OnPause) -> None:
        """Return at once, because CRI doesn't tell whether a container is paused."""

    # -- images

    def processor(self) -> str:
        """Return the machine's architecture, as images name it."""
        return _PROCESSORS.get(platform.machine(), platform.machine())

    def find_image(self, name: str) -> Image | None:
        """Return an image, or None if the engine lacks it."""
        with refusing(NOT_STARTED):
            status = self._client.image(name)
        if (found := status.image) is None:
            return None
        spec = info_of(status.info, "info", "imageSpec") or {}
        processor, config = spec.get("architecture", ""), spec.get("config") or {}
        image = image_of(found.id, list(found.digests), len(found.tags), processor, config)
        return image._replace(created_ms=time_ms(spec.get("created")))

    def pull(self, container: Container, goes_on: Callable[[object], bool]) -> None:
        """Pull an image."""
        login = container.login.by_variable
        request = cri.PullRequest(
            cri.ImageName(container.image), cri.Login(**login) if login else None
        )
        with refusing(f"the image {container.image} can't be pulled"):
            self._client.pull(request, lambda: goes_on("not finished yet"), CRI_PULL_S)

    def registry_digest(self, container: Container) -> str:
        """Ask the registry which digest a job's image has there. Raises NoDigestError."""
        raise NoDigestError("containerd can only find that out with `pull: always`")

    def was_pulled_since(self, name: str, since_ms: int) -> bool:
        """Return whether the engine remembers a pull of this name since then."""
        return False

    def remove_image(self, image: Image, name: str) -> bool:
        """Remove an image, unless it has a second name: CRI can't remove just one of them."""
        with responding():
            if any(each.image_id == image.id for each in self._client.containers({})):
                return False
            if image.names <= 1:
                self._client.remove_image(image.id)
        return True


def _signal_process(pid: int, container: str, number: int) -> bool:
    """Signal a process if it is the container's, and return whether this user could do that."""
    with suppress(OSError):
        if pid and container in Path(f"/proc/{pid}/cgroup").read_text():
            os.kill(pid, number)
            return True
    return False
