"""A slot's check of a container's volumes, on behalf of a job supervisor from an earlier release.

Such a supervisor would mount the node's data directory. A current supervisor makes the check
itself, just before it creates the container.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator

import msgspec
from msgspec.structs import replace

from actors import addresses
from actors.core.job.finish import Ending
from actors.core.supervisor.supervisor_protocol import Container, Launch
from actors.core.supervisor.volume import is_name
from actors.errors import InvalidInput
from actors.files.keeper import RunFileTask
from actors.files.node_files import NodeFiles
from actors.runtime import Ask, Effect

CheckVolumes = Callable[[Container], Container]  # blocks, and raises InvalidInput


def needs_check(launch: Launch, can: Collection[str]) -> bool:
    """Return whether a launch mounts paths of the node, and its supervisor lacks the check."""
    if launch.container is None or "private_data" in can:
        return False
    return any(not (each.is_own or is_name(each.source)) for each in launch.container.volumes)


class VolumesStep(msgspec.Struct, frozen=True):
    """The tag of a slot's request for the check."""

    attempt: str


class AttemptVolumes:
    """The volumes of one attempt. The check runs in a thread, because a network disk may hang."""

    def __init__(self, attempt: str, check: CheckVolumes | None) -> None:
        self._attempt = attempt
        self._check = check
        self._is_asked = False
        self._result: Container | str | None = None  # text says why the volumes are refused

    @property
    def is_checked(self) -> bool:
        """Whether the attempt can be started, or has a reason to fail."""
        return self._result is not None

    def check(self, container: Container) -> Iterator[Effect]:
        """Ask for the check, unless it is under way."""
        check = self._check
        assert check is not None, "a node that runs containers has a disk"

        async def work(files: NodeFiles) -> Container | str:
            try:
                return await files.threads.run_long("check", lambda _: check(container))
            except InvalidInput as error:
                return error.message

        if not self._is_asked:
            self._is_asked = True
            task = RunFileTask(f"{self._attempt}/volumes", work)
            yield Ask(addresses.FILES, task, VolumesStep(self._attempt), timeout_s=None)

    def answered(self, result: Container | str | None) -> None:
        """Note the result of the check, or None if its request has failed."""
        self._is_asked, self._result = False, result

    def given_to(self, launch: Launch) -> Launch:
        """Return the launch with the checked volumes, or a refusal."""
        if isinstance(self._result, str):
            return Launch(argv=("",), refusal=self._result)
        return launch if launch.refusal else replace(launch, container=self._result)

    def ending(self, ending: Ending) -> Ending:
        """Return the ending with the reason that a current supervisor would have given."""
        is_refused = isinstance(self._result, str) and ending.reason == "spawn"
        return replace(ending, reason="volume") if is_refused else ending
