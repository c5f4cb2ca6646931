"""Docker or Podman as the container engine, through the `docker` package."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from docker.api.client import APIClient
from docker.errors import APIError

from actors.core.files.work_port import Check
from actors.core.supervisor.launch import Container, Launch
from actors.core.supervisor.supervisor_protocol import Exec
from actors.model.build import is_built
from actors.runners.job_supervisor.containers.docker.builder import Builder
from actors.runners.job_supervisor.containers.docker.daemon import Daemon, remove_if_possible
from actors.runners.job_supervisor.containers.docker.execution import DockerExecution
from actors.runners.job_supervisor.containers.docker.handle import DockerHandle
from actors.runners.job_supervisor.containers.docker.images import (
    find_image,
    pull,
    registry_digest,
    was_pulled_since,
)
from actors.runners.job_supervisor.containers.docker.kept_volumes import (
    drop_volume,
    fill_volume,
    keep_volume,
    kept_attempts,
)
from actors.runners.job_supervisor.containers.docker.names import set_aside, volumes_of
from actors.runners.job_supervisor.containers.docker.standby import Standby
from actors.runners.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    OWNER_LABEL,
    BuildFiles,
    EngineAwayError,
    Execution,
    Handle,
    Image,
    Log,
    NoDigestError,
    OnPause,
    PlanSearches,
    is_same_directory,
)
from actors.runners.job_supervisor.containers.saving import ContainerStop, stop_inside
from actors.runners.job_supervisor.containers.shell import SHELL_LABEL, stop_signal

_AGAIN_S: Final = 1.0


class DockerEngine:
    """Implements `Engine`, `BuildEngine` and `ExecEngine`."""

    def __init__(self, host: str, owner: str, home: str = "") -> None:
        self._daemon = Daemon(host, owner, home)
        self._client = self._daemon.client
        self._standby = Standby(self._daemon)
        self._builder = Builder(self._daemon.socket)
        self._ours = f"{OWNER_LABEL}={owner}"

    def handle(self, attempt: str, launch: Launch, log: Log) -> Handle:
        """Return the handle for an attempt's container."""
        return DockerHandle(self._daemon, self._standby, attempt, launch, log)

    def attempts(self) -> Collection[str]:
        """Return the attempts that have a container or a kept volume."""
        with self._client() as client:
            found = client.containers(all=True, filters={"label": self._ours})
            kept = kept_attempts(client, self._daemon.owner)
        return {*(each["Labels"][ATTEMPT_LABEL] for each in found), *kept}

    def foreign_containers(self) -> dict[str, dict[str, str]]:
        """Return the labels of the running containers of other data directories, by id."""
        with self._client() as client:
            found = client.containers(filters={"label": OWNER_LABEL})
        return {
            each["Id"]: each["Labels"]
            for each in found
            if not is_same_directory(each["Labels"][OWNER_LABEL], self._daemon.owner)
        }

    def mark_stray(self, container: str, labels: dict[str, str]) -> None:
        """Rename another owner's container."""
        with self._client() as client:
            set_aside(client, client.inspect_container(container))

    def copy_to_folder(self, attempt: str, directory: Path, plan: PlanSearches) -> bool:
        """Add files of an attempt's container to its folder."""
        with self._client() as client:
            return fill_volume(client, self._daemon.owner, attempt, directory, plan)

    def keep_folder(self, attempt: str, directory: Path) -> bool:
        """Pin an attempt's work volume with a container that never starts."""
        with self._client() as client:
            return keep_volume(client, self._daemon.owner, attempt, directory)

    def drop_folder(self, attempt: str) -> None:
        """Remove an attempt's kept volume."""
        with self._client() as client:
            drop_volume(client, attempt)

    def clear(self, attempt: str) -> None:
        """Kill and remove an attempt's container, and the volumes that were made for it."""
        wanted = [self._ours, f"{ATTEMPT_LABEL}={attempt}"]
        with self._client() as client:
            for found in client.containers(all=True, filters={"label": wanted}):
                remove_if_possible(client.remove_container, found["Id"], v=True, force=True)
            for volume in volumes_of(client, attempt):
                remove_if_possible(client.remove_volume, volume)

    def signal(self, container: str, number: int) -> None:
        """Send a signal to the first process of a container."""
        with self._client() as client:
            client.kill(container, number)

    def ask_to_stop(
        self, container: str, kill_signal: str, grace_s: float, *, is_ctrl_c: bool = False
    ) -> None:
        """Send a container its stop signal; the programs behind its shell get the signal, too."""
        self._standby.dismiss(container)
        with self._client() as client:
            config = client.inspect_container(container)["Config"]
            # An earlier release didn't tell the engine which signal a job had chosen.
            chosen = kill_signal if kill_signal != "TERM" else None
            number = stop_signal(chosen, config.get("StopSignal"))
            label = config["Labels"].get(SHELL_LABEL, "")
            stop = ContainerStop(label, number, grace_s, is_ctrl_c=is_ctrl_c)
            if not stop_inside(partial(_run_inside, client, container), stop):
                client.kill(container, number)

    def execute(self, container: str, request: Exec) -> Execution:
        """Start a client's command in a container."""
        return DockerExecution(self._daemon, container, request)

    def watch(self, on_pause: OnPause) -> None:
        """Report containers that somebody pauses; notice when the engine may be another one.

        One that was killed may have left volumes whose container is not made yet, or gone already.
        """
        ours = {"label": self._ours}
        while True:
            with suppress(EngineAwayError), self._client() as client:
                self._daemon.prepare(client)
                self._remove_unused_volumes(client)
                wanted = {**ours, "event": ["pause", "unpause", "kill"]}
                events = client.events(filters=wanted, decode=True)
                for each in client.containers(filters={**ours, "status": "paused"}):
                    on_pause(each["Labels"][ATTEMPT_LABEL], is_paused=True)
                for event in events:
                    about, action = event["Actor"]["Attributes"], event["Action"]
                    if action == "kill":
                        number = stop_signal(about.get("signal"))
                        self._standby.signalled(event["Actor"]["ID"], number)
                    else:
                        on_pause(about[ATTEMPT_LABEL], is_paused=action == "pause")
            self._daemon.forget_traits()
            time.sleep(_AGAIN_S)

    def _remove_unused_volumes(self, client: APIClient) -> None:
        # With a second filter, Podman 4 would list the volumes that match either of them.
        for found in client.volumes(filters={"dangling": True})["Volumes"] or ():
            if (found["Labels"] or {}).get(OWNER_LABEL) == self._daemon.owner:
                remove_if_possible(client.remove_volume, found["Name"])

    # -- images

    def processor(self) -> str:
        """Return the machine's architecture, as images name it."""
        with self._client() as client:
            return self._daemon.traits(client).processor

    def find_image(self, name: str) -> Image | None:
        """Return an image, or None if the engine lacks it."""
        with self._client() as client:
            return find_image(client, name)

    def pull(self, container: Container, goes_on: Callable[[object], bool]) -> None:
        """Pull an image."""
        with self._client() as client:
            pull(client, container, goes_on)

    def build(self, container: Container, files: BuildFiles, log: Log, check: Check) -> None:
        """Build an image."""
        with self._client() as client:
            traits = self._daemon.traits(client)
        self._builder.build(traits, container, files, log, check)

    def add_name(self, image: Image, name: str) -> None:
        """Give an image another name."""
        with self._client() as client:
            client.tag(image.id, *name.rsplit(":", 1))

    def registry_digest(self, container: Container) -> str:
        """Ask the registry which digest a job's image has there. Raises NoDigestError."""
        with self._client() as client:
            if self._daemon.traits(client).podman:  # it lacks this part of Docker's API
                raise NoDigestError("Podman can only find that out with `pull: always`")
            return registry_digest(client, container)

    def was_pulled_since(self, name: str, since_ms: int) -> bool:
        """Return whether the engine remembers a pull of this name since then."""
        with self._client() as client:
            is_docker = not self._daemon.traits(client).podman
            return is_docker and was_pulled_since(client, name, since_ms)

    def remove_image(self, image: Image, name: str) -> bool:
        """Take a name from an image, and remove the image if it has no other name."""
        with self._client() as client:
            try:
                _remove_other_build_names(client, name)
                client.remove_image(name)
            except APIError as error:
                if error.status_code == 409:
                    return False
                raise
        return True


def _remove_other_build_names(client: APIClient, name: str) -> None:
    """An edit of a file that the Dockerfile doesn't copy gives the same image another name."""
    if not is_built(name):
        return
    for other in client.inspect_image(name)["RepoTags"]:
        if is_built(other) and other != name:
            client.remove_image(other)


def _run_inside(client: APIClient, container: str, command: list[str]) -> bytes | None:
    """Run a command in a container, and return its output, or None if it fails."""
    try:
        run = client.exec_create(container, command)
        output: bytes = client.exec_start(run)
        return output if client.exec_inspect(run)["ExitCode"] == 0 else None
    except APIError:  # the container is paused, has ended, or may start no more processes
        return None
