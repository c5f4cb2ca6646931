"""Decide how long to wait for a kubelet that can't pull an image. This module does no I/O.

The kubelet tries again after 10 s, and doubles that pause each time. While it tries, the Pod's
status keeps the earlier failure, so an old report means that a download is under way.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from actors import limits
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.problems import cannot
from actors.runners.job_supervisor.pools.kubernetes.pod import (
    INIT,
    INSTALL,
    JOB,
    SIDECAR,
    TOOLS,
    Phase,
    Pod,
)
from actors.runners.job_supervisor.pools.port import End

_FAILURES: Final = ("ErrImagePull", "ImagePullBackOff", "RegistryUnavailable")
_NO_COPY: Final = "ErrImageNeverPull"
_FINAL_FAILURES: Final = ("InvalidImageName", _NO_COPY)
_REFUSALS: Final = ("image", "login", "processor")  # the registry has answered
# The kubelet throttles its own pulls. Before Kubernetes 1.32, the pause between two pulls doesn't
# name the error, so only the next pull shows whether the image is at fault.
_NO_CAUSE: Final = re.compile(r'pull QPS exceeded|^Back-off pulling image "[^"]*"$')


class FailedPull(NamedTuple):
    """An image that isn't worth a longer wait. It has a `cause` if it is the job's image."""

    end: End
    cause: str = ""


class Pulls:
    """Sees the versions of one Pod."""

    def __init__(self) -> None:
        self._report = Phase()
        self._cause = ""
        self._failing_since = self._reported_at = 0.0

    def failure(self, pod: Pod, now: float) -> FailedPull | None:
        """Note a version, and return the pull to give up, if there is one."""
        waits = ((each, each.state.waiting or Phase()) for each in pod.status.containers)
        failing = (each for each in waits if each[1].reason in _FAILURES + _FINAL_FAILURES)
        container, report = next(failing, (None, Phase()))
        if container is None:
            self._cause = ""
            return None
        if report != self._report:
            self._report, self._reported_at = report, now
        if not self._cause:
            self._failing_since = now
        if not _NO_CAUSE.search(report.message):
            self._cause = report.message or report.reason
        if not (report.reason in _FINAL_FAILURES or self._is_hopeless(now)):
            return None
        if container.name in ((TOOLS,) if pod.container(TOOLS).name else (INIT, SIDECAR)):
            return FailedPull(_without_sidecar(self._cause))
        if report.reason in _FAILURES:
            cause = self._cause if container.name in (INIT, INSTALL, JOB) else ""
            return FailedPull(_without_image(container.image, self._cause), cause)
        if report.reason == _NO_COPY and pod.failed_pull:
            return FailedPull(_without_image(container.image, pod.failed_pull))
        detail = f"{report.message}; check the job's `image` and `pull`"
        return FailedPull(End("spawn", detail, obstacle="image"))

    def _is_hopeless(self, now: float) -> bool:
        if cannot("", self._cause).reason in _REFUSALS:
            return True
        since, most_s = self._failing_since, limits.KUBERNETES_PULL_S
        may_be_downloading = self._reported_at < since + most_s / 2
        return now >= since + most_s and not may_be_downloading


def copy_notice(pod: Pod) -> Notice:
    """Return the warning for a job that runs its machine's copy after a failed pull."""
    return Notice(
        "unpulled_image",
        f"the job uses the copy of its image on {pod.spec.node_name}, which may be outdated, "
        f"because the pull has failed: {pod.failed_pull}",
        "if you imported that image, set `pull: missing`, or add `--pull missing` to `jobctl run`",
    )


def _without_image(image: str, message: str) -> End:
    error = cannot(f"the image {image} can't be pulled", message)
    return End("spawn", str(error), obstacle=error.reason)


def _without_sidecar(message: str) -> End:
    cause = "the sidecar's image can't be pulled"
    remedy = "set the pool's `sidecar_image` to a BusyBox image that the cluster can pull"
    if cannot(cause, message).reason != "registry":
        return End("spawn", f"{cause}: {message}; {remedy}")
    return End("spawn", f"{cause}: {message}; try again later, or {remedy}", obstacle="registry")
