"""Which histories of a Pod show that its job has never run."""

import msgspec
import pytest

from actors.runners.job_supervisor.pools.kubernetes.pod import GATE, Pod
from actors.runners.job_supervisor.pools.kubernetes.witness import Witness

ZERO = "1970-01-01T00:00:00Z"
WAITING = {"state": {"waiting": {"reason": "PodInitializing"}}}
MISSING = {"state": {"terminated": {"exitCode": 137, "reason": "ContainerStatusUnknown"}}}
SCHEDULED = [{"type": "PodScheduled", "status": "True", "lastTransitionTime": ZERO}]
TAINTED = [{"type": "DisruptionTarget", "status": "True", "reason": "DeletionByTaintManager"}]


def bound(job=None, phase="Failed", **status):
    status |= {"phase": phase, "containerStatuses": [{"name": "job"} | job] if job else []}
    return {"spec": {"nodeName": "n1"}, "status": status}


ARRIVED = bound(None, "Pending", conditions=SCHEDULED)
PULLING = bound(WAITING, "Pending", conditions=SCHEDULED)
RUNNING = bound({"containerID": "c", "state": {"running": {}}}, "Running")
REJECTED = bound(reason="OutOfcpu", message="Pod was rejected: no CPU")
NO_SANDBOX = {"conditions": [{"type": "PodReadyToStartContainers", "status": "False"}]}
AFTER_INIT = {"initContainerStatuses": [{"containerID": "c", "state": {"terminated": {}}}]}
DELETED = {"metadata": {"deletionTimestamp": ZERO}}

# The versions, the type of the last event, its time, and whether the job has never run.
HISTORIES = {
    "deleted before it was scheduled": ([DELETED], "DELETED", 1, True),
    "deleted, but kept by a finalizer": ([DELETED], "MODIFIED", 1, True),
    "it has only lost its label": ([{}], "DELETED", 1, False),
    "gone while nobody watched": ([{}], "", 1, False),
    "gated": ([{"spec": {"schedulingGates": [{"name": GATE}]}} | DELETED], "DELETED", 1, False),
    "rejected on arrival": ([ARRIVED, REJECTED], "MODIFIED", 1, True),
    "rejected after a silence": ([ARRIVED, REJECTED], "MODIFIED", 60, False),
    "rejected while nobody watched": ([ARRIVED, REJECTED], "", 1, False),
    "rejected after its admission": ([PULLING, REJECTED], "MODIFIED", 1, False),
    "rejected before its adoption": ([REJECTED, REJECTED], "MODIFIED", 1, False),
    "preempted during a pull": ([PULLING, bound(MISSING) | DELETED], "MODIFIED", 1, True),
    "evicted during a pull": ([bound(WAITING, reason="Evicted")], "", 1, True),
    "stopped after an init container": ([bound(WAITING, **AFTER_INIT, **NO_SANDBOX)], "", 1, True),
    "failed by a controller after it": ([bound(WAITING, **AFTER_INIT)], "", 1, False),
    "failed before its sandbox": ([bound(WAITING, **NO_SANDBOX)], "", 1, False),
    "still being evicted": ([bound(WAITING, "Pending", reason="Evicted")], "", 1, False),
    "evicted without a status": ([bound(reason="Evicted")], "", 1, False),
    "its container has vanished": ([RUNNING, bound(MISSING)], "MODIFIED", 1, False),
    "it used to run": ([bound(MISSING | {"lastState": MISSING["state"]})], "", 1, False),
    "deleted by force": ([PULLING], "DELETED", 1, False),
    "failed by a controller": ([bound(WAITING)], "DELETED", 1, False),
    "its node was lost": ([bound(MISSING, conditions=TAINTED)], "MODIFIED", 1, False),
    "its node reported late": ([bound(MISSING) | DELETED], "MODIFIED", 60, False),
}


@pytest.mark.parametrize("name", HISTORIES)
def test_a_job_has_never_run_only_if_its_pod_shows_that(name):
    (*earlier, last), change, now, never_ran = HISTORIES[name]
    witness = Witness()
    for pod in earlier:
        witness.see(msgspec.convert(pod, Pod), "MODIFIED", 0)
    witness.see(msgspec.convert(last, Pod), change, now)
    assert witness.never_ran is never_ran
