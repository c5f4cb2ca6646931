"""How long a Pod waits for an image that its kubelet can't pull."""

import msgspec
import pytest

from actors.runners.job_supervisor.pools.kubernetes.pod import FAILED_PULL_ANNOTATION, Pod
from actors.runners.job_supervisor.pools.kubernetes.pulls import Pulls

DOWN = ("ErrImagePull", "503 Service Unavailable")
PAUSE = ("ImagePullBackOff", 'Back-off pulling image "a": 503 Service Unavailable')
BARE_PAUSE = ("ImagePullBackOff", 'Back-off pulling image "a"')
THROTTLED = ("ErrImagePull", "pull QPS exceeded")
FINE = ("PodInitializing", "")


def pod_of(reason, message, name="job", annotations=None):
    failing = {"name": name, "state": {"waiting": {"reason": reason, "message": message}}}
    status = {"initContainerStatuses": [{"name": "jobd-tools"}], "containerStatuses": [failing]}
    return msgspec.convert({"metadata": {"annotations": annotations or {}}, "status": status}, Pod)


# The reports by their times, and the obstacle with which the last one ends the wait.
HISTORIES = {
    "no such tag": ({0: ("ErrImagePull", 'failed to resolve "a:1": a:1: not found')}, "image"),
    "denied": ({0: ("ImagePullBackOff", "Back-off pulling image: 401 Unauthorized")}, "login"),
    "another processor": ({0: ("ErrImagePull", "no match for platform: not found")}, "processor"),
    "a bad name": ({0: ("InvalidImageName", "couldn't parse image name")}, "image"),
    "no copy": ({0: ("ErrImageNeverPull", "is not present")}, "image"),
    "down for less than two minutes": ({0: DOWN, 90: PAUSE, 119: PAUSE}, None),
    "down for two minutes": ({0: DOWN, 60: PAUSE, 120: PAUSE}, "registry"),
    "an unknown error": ({0: DOWN, 120: ("ErrImagePull", "odd")}, "spawn"),
    "an older kubelet's pause": ({0: DOWN, 90: BARE_PAUSE, 120: BARE_PAUSE}, "registry"),
    "a retry is downloading": ({0: DOWN, 59: PAUSE, 900: PAUSE}, None),
    "that download fails": ({0: DOWN, 59: PAUSE, 900: DOWN}, "registry"),
    "it has recovered": ({0: DOWN, 90: PAUSE, 120: FINE}, None),
    "the next failure starts anew": ({0: DOWN, 90: FINE, 100: DOWN, 200: PAUSE}, None),
    "the kubelet throttles itself": ({0: THROTTLED, 90: BARE_PAUSE, 900: THROTTLED}, None),
    "throttling doesn't count": ({0: THROTTLED, 100: DOWN, 200: PAUSE}, None),
}


@pytest.mark.parametrize("name", HISTORIES)
def test_a_pull_gets_two_minutes_unless_the_registry_refuses(name):
    reports, obstacle = HISTORIES[name]
    pulls = Pulls()
    *earlier, last = (pulls.failure(pod_of(*each), 1000 + at) for at, each in reports.items())
    assert not any(earlier)
    assert (last and last.end.obstacle) == obstacle


@pytest.mark.parametrize(
    ("reason", "container", "cause"),
    [
        ("ErrImagePull", "job", "a: not found"),
        ("ErrImagePull", "jobd-init", "a: not found"),
        ("ErrImagePull", "jobd-tools", ""),
        ("ErrImagePull", "of-the-template", ""),
        ("InvalidImageName", "job", ""),
    ],
)
def test_a_copy_helps_only_with_a_failed_pull_of_the_jobs_image(reason, container, cause):
    failed = Pulls().failure(pod_of(reason, "a: not found", container), 0)
    assert failed.cause == cause and "a: not found" in failed.end.detail


def test_a_machine_without_a_copy_reports_the_failed_pull():
    pod = pod_of("ErrImageNeverPull", "absent", annotations={FAILED_PULL_ANNOTATION: DOWN[1]})
    end, cause = Pulls().failure(pod, 0)
    assert (end.obstacle, cause) == ("registry", "") and DOWN[1] in end.detail


@pytest.mark.limits(KUBERNETES_PULL_S=0)
@pytest.mark.parametrize(
    ("message", "obstacle"), [("429 Too Many Requests", "registry"), ("b:1: not found", "")]
)
def test_a_registry_that_fails_for_the_sidecar_is_named(message, obstacle):
    end = Pulls().failure(pod_of("ErrImagePull", message, "jobd-tools"), 0).end
    assert (end.obstacle, "try again" in end.detail) == (obstacle, bool(obstacle))
    assert "`sidecar_image`" in end.detail
