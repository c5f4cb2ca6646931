"""Kubernetes ends real Pods, before and after their jobs have started."""

import pytest

from actors.core.supervisor.supervisor_protocol import NOT_STARTED
from tests.environments.kubernetes.holder import WITHOUT_SHELL, launch_of
from tests.environments.pools.kubernetes_engine import IMAGE
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(400)


def test_a_pod_that_the_kubelet_rejects_has_not_started(hold):
    holder = hold(pod_template={"metadata": {"labels": {"kubernetes.io/os": "windows"}}})
    end = holder.end_of(holder.run("true"))
    assert (end.reason, end.obstacle) == ("lost", NOT_STARTED), end
    assert "Pod was rejected" in end.detail


SLOW_INIT = {"name": "slow", "image": IMAGE, "command": ["sleep", "600"]}
NO_CONFIG = {"name": "job", "envFrom": [{"configMapRef": {"name": "absent"}}]}


@pytest.mark.parametrize(
    ("spec", "status"),
    [
        ({"nodeSelector": {"no": "node"}}, "Unschedulable"),
        ({"initContainers": [SLOW_INIT]}, "startedAt"),
        ({"containers": [NO_CONFIG]}, "CreateContainerConfigError"),
    ],
)
def test_a_pod_that_is_deleted_before_its_job_has_not_started(hold, cluster, spec, status):
    holder = hold(pod_template={"spec": spec})
    key = holder.run("true", kill_grace_ms=1000)
    get = ("get", holder.pod(key), "--ignore-not-found", "-o", "jsonpath={.status}")
    until(lambda: status in cluster.kubectl(*get), 120)
    cluster.kubectl("delete", "--wait=false", holder.pod(key))
    assert (holder.end_of(key).reason, holder.end_of(key).obstacle) == ("lost", NOT_STARTED)


def test_a_job_whose_sidecar_fails_before_it_has_not_started(hold):
    tiny = {"requests": {"memory": "64Ki"}, "limits": {"memory": "64Ki"}}
    holder = hold(pod_template={"spec": {"containers": [{"name": "jobd", "resources": tiny}]}})
    end = holder.end_of(holder.run("true"))
    assert (end.reason, end.obstacle) == ("lost", NOT_STARTED), end
    assert "jobd-tools couldn't start" in end.detail


@pytest.mark.parametrize("container", [{}, WITHOUT_SHELL])
def test_a_job_whose_sidecar_fails_after_it_may_have_run(hold, container):
    hook = {"postStart": {"exec": {"command": ["rm", "/v/tools/bin/sh"]}}}
    job = {"name": "job", "lifecycle": hook, "volumeMounts": [{"name": "jobd", "mountPath": "/v"}]}
    holder = hold(pod_template={"spec": {"containers": [job]}})
    end = holder.end_of(holder.run("sleep 5", container=container, kill_grace_ms=1000))
    assert (end.reason, end.obstacle) == ("lost", ""), end
    assert "jobd couldn't start" in end.detail


def test_a_running_pod_that_a_restarted_kubelet_rejects_may_have_run(hold, cluster):
    cluster.kubectl("label", "node/127.0.0.1", "fits=yes")
    holder = hold(pod_template={"spec": {"nodeSelector": {"fits": "yes"}}})
    holder.await_log(key := holder.run("echo ready; sleep 600", kill_grace_ms=1000), "ready")
    holder.close()
    cluster.kill("kubelet")
    cluster.kubectl("label", "node/127.0.0.1", "fits-")
    cluster.revive()
    until(lambda: "Pod was rejected" in cluster.kubectl("get", holder.pod(key), "-o", "json"), 120)
    end = holder.end_of(holder.open(known=[key]).attach(key, launch_of("", is_adopted=True)))
    assert (end.reason, end.obstacle) == ("lost", "")


def test_a_job_that_exceeds_its_storage_fails(hold):
    job = {"name": "job", "resources": {"limits": {"ephemeral-storage": "1Mi"}}}
    holder = hold(pod_template={"spec": {"containers": [job]}})
    key = holder.run("head -c 5000000 /dev/zero >/large; sleep 600", kill_grace_ms=1000)
    assert holder.end_of(key).obstacle == "disk", holder.end_of(key)


@pytest.mark.limits(KUBERNETES_RESCUE_S=1)
def test_an_evicted_pod_does_not_wait_for_a_holder_that_is_away(hold, cluster, tmp_path):
    (saved := tmp_path / "checkpoint").mkdir()
    (saved / "step").write_text("1")
    holder, script = hold(), "echo 2 > /checkpoint/step; echo ready; sleep 600"
    fields = {"checkpoint": str(saved), "environment": {"JOBD_CHECKPOINT": "/checkpoint"}}
    holder.await_log(key := holder.run(script, kill_grace_ms=1000, **fields), "ready")
    holder.close()
    cluster.kubectl("delete", "--timeout=120s", holder.pod(key))
    adopted = launch_of("", is_adopted=True, **fields)
    end = holder.end_of(holder.open(known=[key]).attach(key, adopted))
    assert (end.reason, (saved / "step").read_text()) == ("lost", "1")
