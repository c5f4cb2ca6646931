"""Decide from the versions of a lost Pod whether its job has never run. This module does no I/O.

A status without a started container proves nothing by itself. It may be outdated, because its node
is cut off. And a restarted kubelet may reject a Pod that has run, which erases the Pod's status.

A rejection therefore counts only if it is the kubelet's first report, and comes within
`_ADMISSION_S` of the Pod's scheduling. A stopped Pod without a job container counts as unstarted,
which assumes that the runtime hasn't lost a container before the kubelet could report it.
"""

from __future__ import annotations

from typing import Final

from actors.runners.job_supervisor.pools.kubernetes.outcome import is_overdue
from actors.runners.job_supervisor.pools.kubernetes.pod import JOB, Pod, State

_REJECTED: Final = "Pod was rejected"
_ADMISSION_S: Final = 10.0  # too short for a kubelet to run a job unreported, and then to restart
_STOPPED_BY_KUBELET: Final = ("Evicted", "Preempting", "Terminated")
_NODE_IS_LOST: Final = ("DeletionByPodGC", "DeletionByTaintManager")


class Witness:
    """Sees the versions of one attempt's Pod. Times are those of the API server."""

    def __init__(self) -> None:
        self._previous: Pod | None = None
        self._has_proof = self._has_container = False

    @property
    def never_ran(self) -> bool:
        """Whether the job has never run, and never will."""
        return self._has_proof and not self._has_container

    def see(self, pod: Pod, change: str, now: float) -> None:
        """Note a version. `change` is the type of a watch's event, and empty after a listing."""
        previous, self._previous = self._previous, pod
        job = pod.container(JOB)
        self._has_container |= bool(job.container_id) or job.last_state != State()
        if not pod.spec.node_name:
            # Kubernetes never schedules a deleted Pod. But a gated Pod may stem from a delayed
            # request, and follow a Pod that has run.
            self._has_proof |= pod.metadata.deletion_timestamp is not None and not pod.is_gated
        elif pod.status.message.startswith(_REJECTED):
            self._has_proof |= bool(change and previous and _has_just_arrived(previous, now))
        else:
            self._has_proof |= _is_kubelets_last_word(pod, now)


def _has_just_arrived(pod: Pod, now: float) -> bool:
    scheduled = pod.condition("PodScheduled", "True")
    if scheduled is None or scheduled.last_transition_time is None or pod.status.containers:
        return False
    return not pod.is_over and now < scheduled.last_transition_time.timestamp() + _ADMISSION_S


def _is_kubelets_last_word(pod: Pod, now: float) -> bool:
    """A controller also fails the Pods of a lost node, but it changes no container's status."""
    disruption = pod.condition("DisruptionTarget", "True")
    if is_overdue(pod, now) or (disruption and disruption.reason in _NODE_IS_LOST):
        return False
    ends = (each.state.terminated for each in pod.status.containers)
    has_stopped = pod.status.reason in _STOPPED_BY_KUBELET or any(e and e.exit_code for e in ends)
    return pod.is_over and (has_stopped or _has_lost_sandbox(pod)) and bool(pod.container(JOB).name)


def _has_lost_sandbox(pod: Pod) -> bool:
    """Between two init containers, only this shows a stop. A kubelet creates no second sandbox."""
    had_sandbox = any(each.container_id for each in pod.status.containers)
    return had_sandbox and pod.condition("PodReadyToStartContainers", "False") is not None
