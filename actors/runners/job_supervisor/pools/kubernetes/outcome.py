"""Read what a Pod's status means for its attempt. This module does no I/O.

The sidecar writes the cause of a stop into the Pod's volume, but only if the job was still running.
It stays alive until JobD has fetched the cause, the output and the artifacts, and exits with code 0
if there is nothing to fetch. A job's exit code counts only if its sidecar is running or has exited
in that way, because a job that an eviction stops may also exit with 0. An out-of-memory kill counts
without the sidecar.
"""

from __future__ import annotations

import re
import signal
from typing import Final

from actors.core.supervisor.launch import Launch
from actors.core.supervisor.pools.waits import NO_MACHINE
from actors.core.supervisor.supervisor_protocol import LOST_PROCESS
from actors.core.text.sizes import size_text
from actors.runners.job_supervisor.pools.errors import RejectedError
from actors.runners.job_supervisor.pools.kubernetes.directory import WORK
from actors.runners.job_supervisor.pools.kubernetes.pod import (
    INIT,
    INSTALL,
    JOB,
    SIDECAR,
    TOOLS,
    Phase,
    Pod,
)
from actors.runners.job_supervisor.pools.port import FILES_LEFT, End

_KILLED: Final = "killed "  # before the reason, in the cause that the sidecar keeps
SHELL_REMEDY: Final = (
    "start it through a shell, which waits for the sidecar: write `shell: exec PROGRAM`, or give "
    "jobctl `'exec PROGRAM'` without `--`"
)
_CLOSED: Final = (
    f"the job's files outside {WORK} would be lost, because its sidecar may not read its "
    f"container; {SHELL_REMEDY}; or write only in {WORK}, and add `ignore: [{FILES_LEFT}]`"
)
_SIGNALLED: Final = 128
_SIGNALS: Final = frozenset(signal.Signals)
_BAD_PROGRAM: Final = re.compile(  # in the words of runc and of crun
    r"((?<=exec: )|executable file .*not found|open executable"
    r"|the path `.*` (exists but it is not executable|is not a regular file)).*"
)
_OWN_STORAGE: Final = re.compile(
    "ephemeral local storage usage exceeds|local ephemeral storage limit|Usage of EmptyDir volume"
)
_ALLOWED_USER: Final = re.compile(r"runAsUser: Invalid value: \d+: must be in the ranges: \[(\d+)")
_UNUSED_QUOTA: Final = re.compile(r"used: (\S+?=0,)+ limited: ")
# The scheduler finds preemption "not helpful" on a machine that would be too small even if empty.
_NO_SUCH_GPU: Final = re.compile(
    r"0/(\d+) .* \1 Insufficient nvidia.com/gpu\b.* \1 Preemption is not helpful.*", re.DOTALL
)
_UNKNOWN_ENDS: Final = ("ContainerStatusUnknown", "Unknown")
_START_ERRORS: Final = ("StartError", "ContainerCannotRun")
_UNREPORTED_S: Final = 30.0  # after the grace period of a deletion, its node counts as lost


def waiting_text(pod: Pod) -> str:
    """Return what a Pod waits for, in the words of the scheduler or the kubelet."""
    if not pod.spec.node_name:
        unscheduled = pod.condition("PodScheduled", "False")
        if unscheduled is None or pod.is_gated or not unscheduled.message:
            return "its Pod is waiting for the scheduler"
        if _NO_SUCH_GPU.fullmatch(unscheduled.message):
            return f"{NO_MACHINE} its GPUs; waiting for one to join, or for an autoscaler to add it"
        return f"its Pod can't be scheduled yet: {unscheduled.message}"
    if pod.container(INSTALL).state.running:
        return f"its environment is being installed on {pod.spec.node_name}"
    messages = (each.state.waiting.message for each in pod.status.containers if each.state.waiting)
    starting = f"its Pod is starting on {pod.spec.node_name}"
    return ": ".join(filter(None, (starting, next(filter(None, messages), ""))))


def is_over_quota(error: RejectedError) -> bool:
    """Return whether an object has to wait until others leave the namespace."""
    return "exceeded quota" in str(error)


def rejection(error: RejectedError) -> End | str:
    """Return the end of an attempt whose Pod or Secret is rejected, or the text for its wait."""
    text = str(error)
    if is_over_quota(error):
        if _UNUSED_QUOTA.search(text):
            remedy = "ask for less, because its sidecar counts too, or raise the quota"
            return f"its Pod can never fit into the namespace's quota: {text}; {remedy}"
        return f"the namespace's quota has no room for it yet: {text}"
    is_early = "status unknown for quota" in text or 'serviceaccount "default" not found' in text
    if error.status not in (400, 403, 404, 413, 422) or is_early:
        return f"Kubernetes can't create its Pod at the moment: {text}"
    if allowed := _ALLOWED_USER.search(text):  # OpenShift's text is too long to precede a remedy
        return End(
            "spawn",
            "its namespace allows only certain users, so set no `user` in the job, and set "
            f"`spec.securityContext.runAsUser: {allowed[1]}` in the pool's `pod_template`: {text}",
        )
    remedy = "change the job, or the pool's `pod_template`"
    if "violates PodSecurity" in text:
        remedy = 'set a `user` that isn\'t root, such as "1000", or change the `pod_template`'
    elif "failed quota" in text:
        remedy = "set `resources.cpu` and `resources.memory`, which the namespace's quota requires"
    return End("spawn", f"Kubernetes has rejected its Pod: {text}; {remedy}")


def obstacle(pod: Pod) -> End | None:
    """Return the end of an attempt whose containers the kubelet keeps trying to create in vain."""
    for container in pod.status.containers:
        waiting = container.state.waiting or Phase()
        if waiting.reason == "CreateContainerConfigError" and "runAsNonRoot" in waiting.message:
            return End("spawn", f"{waiting.message}; set `user` to a number other than 0")
        if waiting.reason == "CreateContainerError" and "no command specified" in waiting.message:
            return End("spawn", f"the image {container.image} has no command; set `command`")
        if waiting.reason == "CreateContainerError" and _BAD_PROGRAM.search(waiting.message):
            if container.name == JOB:
                return _start_failure(waiting.message)
            return _helper_failure(container.name, waiting.message)
    return _unstarted_sidecar(pod)


def _unstarted_sidecar(pod: Pod) -> End | None:
    """A busy machine may fail to start any container. `witness.py` says whether the job has run."""
    for name in (TOOLS, INIT, SIDECAR):
        ended = pod.container(name).state.terminated or Phase()
        would_fail_again = name != SIDECAR and _BAD_PROGRAM.search(ended.message)
        if ended.reason in _START_ERRORS and not would_fail_again:
            remedy = "set `resources.cpu` if its machine is overloaded, or check the `pod_template`"
            cause = f"its sidecar's container {name} couldn't start: {ended.message.strip()}"
            return End("lost", f"{cause}; {remedy}")
    return None


def _helper_failure(name: str, why: str) -> End:
    if name == INSTALL:
        return End("spawn", why, obstacle="install")
    remedy = "check the pool's `sidecar_image` and `pod_template`"
    return End("spawn", f"the container {name} has failed: {why}; {remedy}")


def is_overdue(pod: Pod, now: float) -> bool:
    """Return whether a deleted Pod should be gone by now, which needs its kubelet."""
    deadline = pod.metadata.deletion_timestamp
    return deadline is not None and now > deadline.timestamp() + _UNREPORTED_S


def is_leaving(pod: Pod, now: float, *, is_expired: bool = False) -> bool:
    """Return whether a Pod is deleted or past its deadline, but its sidecar may still respond."""
    is_ending = is_expired or pod.metadata.deletion_timestamp is not None
    return (
        is_ending
        and not is_overdue(pod, now)
        and not pod.is_over
        and pod.container(SIDECAR).state.running is not None
    )


def awaits_cause(pod: Pod) -> bool:
    """Return whether a kubelet has stopped a Pod, but has yet to report its phase and the cause."""
    containers = pod.status.container_statuses  # a webhook may add a container that never ends
    has_stopped = bool(containers) and all(each.state.terminated for each in containers)
    return has_stopped and not pod.is_over and pod.metadata.deletion_timestamp is None


def loss(pod: Pod | None, *, is_gone: bool = False) -> End:
    """Return the end of an attempt whose Pod Kubernetes or a person has ended."""
    if pod is None:
        return End("lost", "its Pod was deleted, or was never created")
    if pod.status.reason == "Evicted" and _OWN_STORAGE.search(pod.status.message):
        cause = f"Kubernetes has evicted its Pod: {pod.status.message.rstrip('. ')}"
        remedy = "raise `ephemeral-storage` or the volume's size in the pool's `pod_template`"
        return End("spawn", f"{cause}; {remedy}", obstacle="disk")
    disruption = pod.condition("DisruptionTarget", "True")
    if why := pod.status.message or (disruption and disruption.message) or pod.status.reason:
        return End("lost", f"Kubernetes has ended its Pod: {why}")
    if is_gone or pod.metadata.deletion_timestamp is not None:
        return End("lost", "its Pod was deleted outside JobD")
    if (unstarted := _unstarted_sidecar(pod)) is not None:
        return unstarted
    # Native sidecars are among the init containers, and they are killed after the job.
    is_blocked = pod.container(JOB).state.waiting is not None
    for container in pod.status.init_container_statuses:
        ended = container.state.terminated
        if is_blocked and ended and ended.exit_code and ended.reason not in _UNKNOWN_ENDS:
            why = ended.message.strip() or f"exit code {ended.exit_code}"
            if (container.name, ended.reason) == (INSTALL, "OOMKilled"):
                why = "the installation needs more memory than the job has; raise `memory`"
            return _helper_failure(container.name, why)
    return End("lost", "its Pod's node was restarted, or its sidecar was killed")


def has_result(pod: Pod) -> bool:
    """Return whether a job has ended undisturbed, and its sidecar can still say how."""
    job, sidecar = pod.container(JOB).state.terminated, pod.container(SIDECAR).state.terminated
    if job is None or job.reason in _UNKNOWN_ENDS:
        return False
    if pod.metadata.deletion_timestamp is not None or pod.status.reason:
        return False
    return sidecar is None or sidecar.exit_code == 0 or job.reason == "OOMKilled"


def cause_of_kill(reason: str) -> str:
    """Return the line that the sidecar keeps about a kill."""
    return _KILLED + " ".join(reason.replace("\0", " ").splitlines())


def result(pod: Pod, launch: Launch, cause: str) -> End:
    """Return how a job has ended. `cause` is the sidecar's line about a stop, if there was one."""
    job = pod.container(JOB)
    ended = job.state.terminated
    assert ended is not None, "its job has ended"
    if ended.reason in _START_ERRORS:
        return _start_failure(ended.message)
    number = ended.exit_code - _SIGNALLED
    end = End("exit", code=ended.exit_code, image=job.image_id.rpartition("@")[2])
    if number in _SIGNALS:
        detail = f"ended by {signal.Signals(number).name}"
        end = end._replace(reason="signal", detail=detail, signal=number)
    if cause == "timeout":
        return end._replace(reason="timeout")
    if cause == "unreadable":
        return end._replace(reason="signal", detail=_CLOSED, obstacle="artifacts")
    if cause:
        return end._replace(reason="killed", kill_reason=cause[len(_KILLED) :])
    if ended.reason == "OOMKilled" and (ended.exit_code or LOST_PROCESS not in launch.ignore):
        memory = launch.memory_bytes
        has = f"its {size_text(memory)} of memory" if memory else "the memory that it was allowed"
        return end._replace(reason="oom", detail=f"it needed more than {has}")
    return end


def _start_failure(message: str) -> End:
    """A missing program gets the exit code that an init process gives it on a node."""
    if (found := _BAD_PROGRAM.search(message)) is None:
        return End("spawn", f"the container can't be started: {message}")
    why = found[0]
    code = 126 if re.search("(?i)permission denied|not permitted", why) else 127
    detail = f"{why.removesuffix(': unknown')}; use a program that exists in the image"
    return End("exit", detail, code=code)
