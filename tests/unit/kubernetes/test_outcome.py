"""What a Pod's status means for its attempt."""

import msgspec
import pytest

from actors.core.job.work import brief
from actors.runners.job_supervisor.pools.errors import RejectedError
from actors.runners.job_supervisor.pools.kubernetes import outcome
from actors.runners.job_supervisor.pools.kubernetes.pod import Pod
from tests.environments.kubernetes.holder import launch_of

RUNNING = {"running": {}}


def exited(code, reason="Error"):
    return {"terminated": {"exitCode": code, "reason": reason}}


def pod_of(job, sidecar=RUNNING, metadata=None, **status):
    containers = [{"name": "job", "state": job}, {"name": "jobd", "state": sidecar}]
    given = {"metadata": metadata or {}, "status": status | {"containerStatuses": containers}}
    return msgspec.convert(given | {"spec": {"nodeName": "n1"}}, Pod)


@pytest.mark.parametrize(
    ("job", "cause", "expected"),
    [
        (exited(3), "", ("exit", 3, None, "")),
        (exited(139), "", ("signal", 139, 11, "")),
        (exited(137, "OOMKilled"), "", ("oom", 137, 9, "")),
        (exited(0, "OOMKilled"), "", ("oom", 0, None, "")),
        (exited(0), "timeout", ("timeout", 0, None, "")),
        (exited(143), outcome.cause_of_kill("killed:a\nb"), ("killed", 143, 15, "killed:a b")),
    ],
)
def test_the_result_of_a_job(job, cause, expected):
    assert outcome.has_result(pod_of(job))
    end = outcome.result(pod_of(job), launch_of(""), cause)
    assert (end.reason, end.code, end.signal, end.kill_reason) == expected


@pytest.mark.parametrize(
    ("pod", "detail"),
    [
        (pod_of(exited(0), metadata={"deletionTimestamp": "2027-01-01T00:00:00Z"}), "deleted"),
        (pod_of(exited(0), reason="Evicted", message="The node was low on disk"), "low on disk"),
        (pod_of(exited(0), exited(143)), "sidecar was killed"),
        (pod_of(exited(255, "Unknown"), exited(255, "Unknown")), "node was restarted"),
        (pod_of(exited(137, "ContainerStatusUnknown"), exited(0)), "node was restarted"),
    ],
)
def test_the_exit_code_of_a_disturbed_pod_does_not_count(pod, detail):
    assert not outcome.has_result(pod)
    assert outcome.loss(pod).reason == "lost" and detail in outcome.loss(pod).detail


@pytest.mark.parametrize(
    ("reason", "message"),
    [
        ("CreateContainerError", "open /run/crio/x: no such file or directory"),
        ("CreateContainerConfigError", "failed to sync secret cache"),
    ],
)
def test_a_job_waits_for_a_busy_kubelet(reason, message):
    pod = pod_of({"waiting": {"reason": reason, "message": message}})
    assert outcome.obstacle(pod) is None
    assert message in outcome.waiting_text(pod)


@pytest.mark.parametrize(
    ("status", "message", "is_final"),
    [
        (403, "exceeded quota: small, requested: cpu=2", False),
        (403, "failed quota: small: must specify cpu", True),
        (400, 'admission webhook "policy" denied the request', True),
        (500, "failed calling webhook", False),
        (429, "too many requests", False),
    ],
)
def test_a_rejection_ends_an_attempt_only_if_waiting_cannot_help(status, message, is_final):
    verdict = outcome.rejection(RejectedError(status, message))
    assert isinstance(verdict, str) != is_final
    assert message in (verdict.detail if is_final else verdict)


@pytest.mark.parametrize(
    ("job", "init", "reason"),
    [
        (exited(255, "Unknown"), exited(255, "Unknown"), "lost"),
        (exited(143), exited(143), "lost"),
        ({"waiting": {}}, exited(255, "Unknown"), "lost"),
        ({"waiting": {}}, exited(1), "spawn"),
    ],
)
def test_an_init_container_is_blamed_only_if_it_kept_the_job_from_starting(job, init, reason):
    pod = pod_of(job, initContainerStatuses=[{"name": "mesh", "state": init}])
    assert outcome.loss(pod).reason == reason


@pytest.mark.parametrize(
    ("message", "code"),
    [
        ('runc create failed: exec: "pyhton": executable file not found in $PATH', 127),
        ('runc create failed: exec: "./a": stat ./a: no such file or directory', 127),
        ('runc create failed: exec: "/a": permission denied', 126),
        ("create failed: executable file `a` not found in $PATH: No such file or directory", 127),
        ("create failed: open executable: Permission denied", 126),
        ("the path `/a` exists but it is not executable: Operation not permitted", 126),
    ],
)
def test_a_bad_program_ends_its_job_with_every_runtime(message, code):
    in_cri_o = pod_of({"waiting": {"reason": "CreateContainerError", "message": message}})
    in_containerd = pod_of({"terminated": {"reason": "StartError", "message": message}})
    end = outcome.result(in_containerd, launch_of(""), "")
    assert (end.reason, end.code) == ("exit", code) and outcome.obstacle(in_cri_o) == end


@pytest.mark.parametrize(
    ("message", "is_own_fault"),
    [
        ("Pod ephemeral local storage usage exceeds the total limit of containers 1Gi. ", True),
        ('Container job exceeded its local ephemeral storage limit "1Gi". ', True),
        ('Usage of EmptyDir volume "scratch" exceeds the limit "1Gi". ', True),
        ("The node was low on resource: ephemeral-storage. ", False),
    ],
)
def test_an_eviction_for_the_pods_own_storage_is_a_failure(message, is_own_fault):
    end = outcome.loss(pod_of(exited(137), reason="Evicted", message=message))
    assert (end.reason, end.obstacle) == (("spawn", "disk") if is_own_fault else ("lost", ""))


@pytest.mark.parametrize(
    ("name", "message", "reason"),
    [
        ("jobd", "context deadline exceeded", "lost"),
        ("jobd", 'exec: "sh": not found', "lost"),  # the job may have run
        ("jobd-init", "context deadline exceeded", "lost"),
        ("jobd-tools", "context deadline exceeded", "lost"),
        ("jobd-tools", 'exec: "sh": not found', "spawn"),
        ("of-the-template", "context deadline exceeded", "spawn"),
    ],
)
def test_a_sidecar_that_fails_to_start_is_named(name, message, reason):
    failed = {"terminated": {"exitCode": 128, "reason": "StartError", "message": message}}
    if name == "jobd":
        pod = pod_of({"waiting": {}}, failed)
    else:
        pod = pod_of({"waiting": {}}, initContainerStatuses=[{"name": name, "state": failed}])
    end = outcome.loss(pod)
    assert end.reason == reason and name in end.detail and message in end.detail
    assert outcome.obstacle(pod) == (end if reason == "lost" else None)


def test_the_cause_of_an_eviction_arrives_only_with_the_final_phase():
    assert outcome.awaits_cause(pod_of(exited(143), exited(143), phase="Running"))
    assert not outcome.awaits_cause(pod_of(exited(143), exited(143), phase="Failed"))


def test_no_final_phase_is_awaited_while_an_injected_container_runs():
    states = {"job": exited(0), "jobd": exited(137), "mesh": RUNNING}
    containers = [{"name": name, "state": state} for name, state in states.items()]
    status = {"phase": "Running", "containerStatuses": containers}
    assert not outcome.awaits_cause(msgspec.convert({"status": status}, Pod))


def test_a_user_that_openshift_refuses_gets_a_remedy_that_survives_a_long_message():
    providers = 'provider "other": Forbidden: not usable by user or serviceaccount, ' * 12
    message = (
        f"unable to validate against any security context constraint: [{providers}"
        ".initContainers[0].runAsUser: Invalid value: 65534: must be in the ranges: [5000, 5999]]"
    )
    detail = brief(outcome.rejection(RejectedError(403, message)).detail)
    assert "`spec.securityContext.runAsUser: 5000`" in detail
