"""The names that JobD gives to the parts of a Pod, and the fields of a Pod that it reads."""

from __future__ import annotations

from datetime import datetime
from typing import Final

import msgspec

PODS: Final = "/api/v1/namespaces/{}/pods"

JOB: Final = "job"  # the containers
SIDECAR: Final = "jobd"
INIT: Final = "jobd-init"
INSTALL: Final = "jobd-install"  # only if a command or a Python job needs an environment
TOOLS: Final = "jobd-tools"  # only if JobD's other two run in the job's image

GATE: Final = "jobd/release"  # keeps the scheduler away from a new Pod
POOL_LABEL: Final = "jobd/pool"
KEY_ANNOTATION: Final = "jobd/attempt"
EPOCH_ANNOTATION: Final = "jobd/epoch"
SIGNPOST_ANNOTATION: Final = "jobd/signpost"
WRITTEN_FILES_ANNOTATION: Final = "jobd/lists-written-files"
FAILED_PULL_ANNOTATION: Final = "jobd/failed-pull"


class Fields(msgspec.Struct, frozen=True, rename="camel"):
    """A part of an API object. Unknown fields are skipped."""


class Metadata(Fields, frozen=True):
    """The metadata of any object."""

    name: str = ""
    uid: str = ""
    resource_version: str = ""
    annotations: dict[str, str] = {}
    deletion_timestamp: datetime | None = None  # the end of the grace period

    @property
    def epoch(self) -> int:
        """The epoch of the holder that has written the object."""
        text = self.annotations.get(EPOCH_ANNOTATION, "")
        return int(text) if text.isdecimal() else 0


class Named(Fields, frozen=True):
    """A scheduling gate."""

    name: str


class Spec(Fields, frozen=True):
    """Where a Pod runs, and what holds it back."""

    node_name: str = ""
    scheduling_gates: tuple[Named, ...] = ()


class Condition(Fields, frozen=True):
    """A condition of a Pod, such as `PodScheduled`."""

    type: str
    status: str = ""
    reason: str = ""
    message: str = ""
    last_transition_time: datetime | None = None


class Phase(Fields, frozen=True):
    """The details of a container that is waiting, running or terminated."""

    reason: str = ""
    message: str = ""
    exit_code: int = 0
    started_at: datetime | None = None
    finished_at: datetime | None = None


class State(Fields, frozen=True):
    """At most one of its fields is set."""

    waiting: Phase | None = None
    running: Phase | None = None
    terminated: Phase | None = None


class ContainerStatus(Fields, frozen=True):
    """The status of one container."""

    name: str = ""
    state: State = State()
    last_state: State = State()
    container_id: str = msgspec.field(name="containerID", default="")
    image: str = ""
    image_id: str = msgspec.field(name="imageID", default="")


class Status(Fields, frozen=True):
    """The status of a Pod. It has a `reason` if Kubernetes has ended it."""

    phase: str = ""
    reason: str = ""
    message: str = ""
    conditions: tuple[Condition, ...] = ()
    init_container_statuses: tuple[ContainerStatus, ...] = ()
    container_statuses: tuple[ContainerStatus, ...] = ()

    @property
    def containers(self) -> tuple[ContainerStatus, ...]:
        """The statuses of both kinds of containers."""
        return self.init_container_statuses + self.container_statuses


class Pod(Fields, frozen=True):
    """The Pod of an attempt."""

    metadata: Metadata = Metadata()
    spec: Spec = Spec()
    status: Status = Status()

    @property
    def key(self) -> str:
        """The key of its attempt."""
        return self.metadata.annotations.get(KEY_ANNOTATION, "")

    @property
    def signpost(self) -> str:
        """The line that its job prints before sending its output to the sidecar, if it can."""
        return self.metadata.annotations.get(SIGNPOST_ANNOTATION, "")

    @property
    def failed_pull(self) -> str:
        """The error of the Pod that it replaces, if it uses its machine's copy of the image."""
        return self.metadata.annotations.get(FAILED_PULL_ANNOTATION, "")

    @property
    def lists_written_files(self) -> bool:
        """Whether its sidecar has the function `written`. That of 0.9.0 doesn't."""
        return WRITTEN_FILES_ANNOTATION in self.metadata.annotations

    @property
    def path(self) -> str:
        """Its path in the API."""
        return f"{PODS}/{self.metadata.name}"

    @property
    def is_gated(self) -> bool:
        """Whether JobD hasn't released it yet, so that it can't have run."""
        return Named(GATE) in self.spec.scheduling_gates

    @property
    def is_over(self) -> bool:
        """Whether none of its containers runs, or will ever run."""
        return self.status.phase in ("Succeeded", "Failed")

    def container(self, name: str) -> ContainerStatus:
        """Return the status of a container. It is empty until a kubelet has reported it."""
        found = (each for each in self.status.containers if each.name == name)
        return next(found, ContainerStatus())

    def condition(self, kind: str, status: str) -> Condition | None:
        """Return a condition, if it has this status."""
        found = (each for each in self.status.conditions if each.type == kind)
        return next((each for each in found if each.status == status), None)
