"""What a Pod's status means for its attempt."""

import msgspec
import pytest

from actors.backends.job_supervisor.pools.kubernetes import outcome
from actors.backends.job_supervisor.pools.kubernetes.errors import RejectedError
from actors.backends.job_supervisor.pools.kubernetes.pod import Pod
from tests.kubernetes.holder import launch_of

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
        (exited(0, "OOMKilled"), "", ("exit", 0, None, "")),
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
    ("reason", "message", "obstacle"),
    [
        ("ErrImagePull", 'failed to resolve reference "a:1": a:1: not found', "image"),
        ("ErrImagePull", "pull access denied, repository does not exist or may require", "image"),
        ("ImagePullBackOff", "Back-off pulling image: 401 Unauthorized", "login"),
        ("ErrImagePull", "no match for platform in manifest: not found", "processor"),
        ("InvalidImageName", "couldn't parse image name", "image"),
        ("ErrImagePull", "pull QPS exceeded", None),
        ("CreateContainerConfigError", "failed to sync secret cache", None),
    ],
)
def test_a_job_fails_for_its_image_but_waits_for_a_busy_kubelet(reason, message, obstacle):
    pod = pod_of({"waiting": {"reason": reason, "message": message}})
    end = outcome.obstacle(pod)
    assert (end and end.obstacle) == obstacle
    assert message in (end.detail if end else outcome.waiting_text(pod))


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
