"""Attempts across interruptions and changes of the holder."""

import json
import os
import threading
import time
from pathlib import Path

import pytest

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.supervisor.pools.waits import NO_MACHINE
from actors.limits import KUBERNETES_REQUESTS
from actors.runners.job_supervisor.pools.kubernetes.manifest import pod_manifest
from tests.environments.kubernetes.holder import ADOPTED, WITHOUT_SHELL, launch_of, touch
from tests.environments.pools.scenarios import numbers
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(400)

COUNTS = "n=0; until [ -e /tmp/end ]; do seq $((n + 1)) $((n + 20)); n=$((n + 20)); sleep 0.1; done"


def is_counted(log):
    return log and log == numbers(1, log.count(b"\n"))


def test_a_new_holder_gets_the_whole_log_and_the_result(holder, hold, cluster):
    key = holder.run(f"{COUNTS}; echo 42 >$JOBD_OUTPUT; exit 5")
    holder.await_log(key, "\n1000\n")
    holder.close()
    successor = hold(epoch=2, known=[key])
    successor.attach(key, ADOPTED)
    successor.await_log(key, "\n1200\n")
    touch(cluster, holder, key, "/tmp/end")
    assert successor.end_of(key).code == 5
    assert is_counted(successor.logs[key]) and not successor.notes[key]
    assert successor.ran_ms[key] > 2000
    assert (successor.directory(key) / "output").read_text() == "42\n"


def test_a_timeout_and_a_kill_are_carried_out_without_a_holder(holder, hold, cluster):
    deaf = "trap '' TERM; echo ready; sleep 600"
    slow, killed = holder.run(deaf, timeout_ms=8000, kill_grace_ms=500), holder.run(deaf)
    holder.await_log(killed, "ready")
    holder.pool.kill(killed, "killed:by me", 5)
    cause = ["exec", holder.pod(killed), "-c", "jobd", "--", "ls", "/carried"]
    until(lambda: "cause" in cluster.kubectl(*cause))
    holder.close()
    ended = "jsonpath={.status.containerStatuses[0].state.terminated.exitCode}=137"
    cluster.kubectl("wait", holder.pod(slow), holder.pod(killed), "--for", ended, "--timeout=90s")
    successor = hold(epoch=2, known=[slow, killed])
    for key in (slow, killed):
        successor.attach(key, ADOPTED)
    assert successor.end_of(slow).reason == "timeout"
    assert successor.end_of(killed).kill_reason == "killed:by me"


def test_a_pod_with_nothing_to_fetch_frees_its_resources_without_a_holder(holder, hold, cluster):
    key = holder.run("echo ready; sleep 5; echo done")
    holder.await_log(key, "ready")
    holder.close()
    done = "jsonpath={.status.phase}=Succeeded"
    cluster.kubectl("wait", holder.pod(key), "--for", done, "--timeout=90s")
    successor = hold(epoch=2, known=[key])
    assert successor.end_of(successor.attach(key, ADOPTED)).code == 0
    assert successor.logs[key] == b"ready\ndone\n"


def test_a_fenced_holder_cannot_start_or_kill_a_job(holder, hold, cluster):
    running = holder.run("echo ready; sleep 600")
    holder.await_log(running, "ready")
    successor = hold(epoch=2, known=[running])
    successor.await_problem("")
    late = holder.run("echo ran")
    holder.pool.kill(running, "stale", 0)
    holder.await_problem("fenced")
    pods = {f"pod/{each['metadata']['name']}": each for each in cluster.items("pods")}
    assert "running" in pods[holder.pod(running)]["status"]["containerStatuses"][0]["state"]
    if holder.pod(late) in pods:  # unless the holder saw the new epoch first
        assert pods[holder.pod(late)]["spec"]["schedulingGates"]
        until(lambda: late in successor.listing)
    assert late not in holder.ran_ms
    hold(epoch=1).await_problem("fenced")


def test_only_the_claimant_releases_a_pod(hold, cluster):
    holder = hold(epoch=2)
    settings = KubernetesSettings(**cluster.section())
    for key, epoch in (("adopted", 1), ("own", 2)):
        names = holder.names._replace(epoch=epoch)
        pod = pod_manifest(names, settings, key, launch_of("echo ran"))
        cluster.kubectl("create", "-f", "-", given=json.dumps(pod))
    holder.close()
    holder.open(known=["adopted", "own", "unknown"])
    holder.attach("own", launch_of("echo ran"))
    for key in ("adopted", "unknown"):
        assert holder.end_of(holder.attach(key, ADOPTED)).reason == "lost"
        assert holder.pod(key) not in cluster.objects()
    assert holder.end_of("own").code == 0


def test_a_pod_from_a_delayed_request_does_not_run_the_job_again(holder, cluster):
    launch = launch_of("echo ready; sleep 600")
    key = holder.attach("again", launch, may_start=True)
    holder.await_log(key, "ready")
    holder.close()
    cluster.kubectl("delete", holder.pod(key), "--grace-period=1")
    pod = pod_manifest(holder.names, KubernetesSettings(**cluster.section()), key, launch)
    cluster.kubectl("create", "-f", "-", given=json.dumps(pod))
    holder.open(known=[key])
    assert holder.end_of(holder.attach(key, launch)).reason == "lost"
    assert holder.pod(key) not in cluster.objects()


def test_a_new_holder_waits_until_the_strays_have_ended(holder, hold):
    stray = holder.run("echo ready; sleep 600")
    holder.await_log(stray, "ready")
    holder.close()
    successor = hold(epoch=2)
    until(lambda: successor.listing == (stray,))
    time.sleep(2)
    assert successor.status is None
    successor.pool.forget(stray)
    successor.await_problem("")


def test_a_log_is_exact_through_an_outage_of_the_api_server(holder, cluster):
    keys = [holder.run(COUNTS), holder.run(COUNTS, container=WITHOUT_SHELL)]
    for key in keys:
        holder.await_log(key, "\n100\n")
    cluster.kill("kube-apiserver")
    try:
        assert "https://127.0.0.1:6443 can't be reached" in holder.await_problem("unreachable")
        queued = holder.run("echo late")
    finally:
        cluster.revive()
    for key in keys:
        touch(cluster, holder, key, "/tmp/end")
        assert (holder.end_of(key).code, holder.end_of(queued).code) == (0, 0)
        assert is_counted(holder.logs[key]) and not holder.notes[key]


def test_logs_beyond_the_limit_of_streams_are_polled(hold, cluster, monkeypatch):
    monkeypatch.setattr(
        "actors.runners.job_supervisor.pools.kubernetes.api.KUBERNETES_LOG_STREAMS", 1
    )
    holder = hold()
    keys = [holder.run(COUNTS, container=each) for each in [None, WITHOUT_SHELL] * 2]
    for key in keys:
        holder.await_log(key, "\n1500\n")
        assert is_counted(bytes(holder.logs[key]).rpartition(b"\n")[0] + b"\n")


def test_a_thousand_waiting_attempts_share_one_thread_and_cause_no_requests(holder, cluster):
    def requests():
        metrics = cluster.kubectl("get", "--raw", "/metrics").splitlines()
        name = 'apiserver_flowcontrol_dispatched_requests_total{flow_schema="service-accounts"'
        return sum(float(line.split()[-1]) for line in metrics if line.startswith(name))

    def sockets():
        return sum("socket:" in os.path.realpath(fd) for fd in Path("/proc/self/fd").iterdir())

    threads, most_sockets = threading.active_count(), 0
    keys = [holder.run("true", gpus=99) for _ in range(1000)]
    while not all(NO_MACHINE in holder.waits.get(key, "") for key in keys):
        most_sockets = max(most_sockets, sockets())
        assert not holder.ends
        time.sleep(0.5)
    before = requests()
    time.sleep(20)
    assert 0 < requests() - before < 10  # the watch, and the epoch
    assert threading.active_count() <= threads and most_sockets < KUBERNETES_REQUESTS + 10
    for key in keys:
        holder.pool.forget(key)
    assert cluster.leftovers() == []
