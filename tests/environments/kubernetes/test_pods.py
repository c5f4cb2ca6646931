"""What becomes of attempts in real Pods."""

import json

import pytest
from msgspec.structs import replace

from actors.core.supervisor.launch import FolderTerms, SecretValues
from actors.runners.job_supervisor.pools.kubernetes import attempt
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.pools.port import CTRL_C_KILL
from tests.environments.kubernetes.holder import KILL_SIDECAR, WITHOUT_SHELL, launch_of
from tests.environments.pools.kubernetes_engine import IMAGE
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(400)

SAVES = "trap 'echo saving; sleep 2; echo saved; exit 7' {}; echo ready; while :; do sleep 1; done"


def test_commands_variables_and_logs_are_passed_unchanged(holder):
    key = holder.run(
        """echo '$(HOME) $$' "$A"; printf '\\377'; head -c 40000 /dev/zero; """
        "echo; printf end; exit 3",
        environment={"A": "$(JOBD_OUTPUT)$$"},
    )
    assert holder.end_of(key)[:3] == ("exit", "", 3)
    assert holder.logs[key] == b"$(HOME) $$ $(JOBD_OUTPUT)$$\n\xff" + bytes(40000) + b"\nend"
    assert not holder.notes[key]


def test_input_and_output_need_no_shell_and_no_root(holder):
    given = json.dumps("x" * 2_000_000).encode()
    copy = {"entrypoint": ("/bin/cp",), "command": ("/jobd/input.json", "/jobd/output")}
    key = holder.run("", container=copy, input_json=given, user="1000:1000")
    assert holder.end_of(key).code == 0
    assert (holder.directory(key) / "output").read_bytes() == given


def test_an_unusable_output_stays_recognizable(holder):
    large = holder.run("seq 1000 >$JOBD_OUTPUT", output_bytes=100)
    link = holder.run("rm $JOBD_OUTPUT; ln -s /etc/hosts $JOBD_OUTPUT")
    assert (holder.end_of(large).code, holder.end_of(link).code) == (0, 0)
    assert (holder.directory(large) / "output").stat().st_size == 101
    assert (holder.directory(link) / "output").is_dir()


def test_a_kill_gives_the_programs_behind_a_shell_their_grace(holder):
    keys = {
        "trap": holder.run(SAVES.format("TERM")),
        "nested": holder.run('sh -c "$S"; echo next', environment={"S": SAVES.format("TERM")}),
        "chosen": holder.run(SAVES.format("USR1"), kill_signal="USR1"),
        "plain": holder.run("echo ready; sleep 600; echo next"),
        "deaf": holder.run("trap '' TERM; echo ready; sleep 600"),
    }
    for name, key in keys.items():
        holder.await_log(key, "ready")
        holder.pool.kill(key, "by me", 1 if name == "deaf" else 120)
    ends = {name: holder.end_of(key) for name, key in keys.items()}
    assert {(end.reason, end.kill_reason) for end in ends.values()} == {("killed", "by me")}
    codes = {name: end.code for name, end in ends.items()}
    assert codes == {"trap": 7, "nested": 143, "chosen": 7, "plain": 143, "deaf": 137}
    for name in ("trap", "nested", "chosen"):
        assert holder.logs[keys[name]].endswith(b"saving\nsaved\n")
    assert b"next" not in holder.logs[keys["plain"]]


def saving(tmp_path):
    """Return the fields of a job with a checkpoint, whose program $S needs its data loader."""
    program = (
        "mkfifo /tmp/idle; { printf pt_data_worker >/proc/self/comm; read -r _ </tmp/idle; } & "
        "trap 'sleep 1; $CHECK && echo saved | tee /checkpoint/step; kill $!; exit' TERM; "
        "echo ready; while :; do sleep 0.1; done"
    )
    (saved := tmp_path / "checkpoint").mkdir()
    variables = {"JOBD_CHECKPOINT": "/checkpoint", "S": program, "CHECK": "true"}
    return {"checkpoint": str(saved), "environment": variables, "kill_grace_ms": 100_000}


@pytest.mark.parametrize("is_evicted", [False, True])
def test_a_job_with_a_checkpoint_saves_below_any_wrapper(holder, cluster, tmp_path, is_evicted):
    fields = saving(tmp_path)
    fields["environment"]["CHECK"] = "pidof pt_data_worker"
    line = 'echo | /bin/xargs /bin/sh -c "$S"; echo next'  # BusyBox would run `xargs` in its shell
    holder.await_log(key := holder.run(line, **fields), "ready")
    cluster.evict() if is_evicted else holder.pool.kill(key, "by me", 100)
    assert holder.end_of(key).reason == ("lost" if is_evicted else "killed")
    assert (tmp_path / "checkpoint/step").read_text() == "saved\n"
    assert b"next" not in holder.logs[key]


def test_a_job_that_the_kubelet_has_to_stop_keeps_its_save(hold, tmp_path, monkeypatch):
    def ignoring_stops(self, pod, arguments, **options):  # as if the job were out of reach
        return run(self, pod, ("true",) if arguments[0] == "stop" else arguments, **options)

    run = Sidecars.run
    monkeypatch.setattr(Sidecars, "run", ignoring_stops)
    monkeypatch.setattr(attempt, "_PATIENCE_S", 1)
    holder = hold()
    holder.await_log(key := holder.run('exec /bin/sh -c "$S"', **saving(tmp_path)), "ready")
    holder.pool.kill(key, "by me", 1)
    assert holder.end_of(key)[:2] == ("killed", "")
    assert (tmp_path / "checkpoint/step").read_text() == "saved\n"


def test_ctrl_c_reaches_a_program_that_handles_only_int(holder):
    holder.await_log(key := holder.run("/bin/ping 127.0.0.1; echo next"), "seq=1")
    holder.pool.kill(key, CTRL_C_KILL, 100)
    assert holder.end_of(key).reason == "killed"
    assert b"packets transmitted" in holder.logs[key]
    assert b"next" not in holder.logs[key]


def test_an_evicted_job_saves_while_its_holder_is_away(hold, cluster, tmp_path):
    holder, fields = hold(), saving(tmp_path)
    holder.await_log(key := holder.run('sh -c "$S"; echo next', **fields), "ready")
    holder.close()
    cluster.evict()
    listing = ["exec", holder.pod(key), "-c", "jobd", "--", "ls", "/carried"]
    until(lambda: "stopped" in cluster.kubectl(*listing), 90)
    holder.end_of(holder.open(known=[key]).attach(key, launch_of("", is_adopted=True, **fields)))
    assert (tmp_path / "checkpoint/step").read_text() == "saved\n"


def test_a_job_over_its_memory_limit_is_oom(holder):
    key = holder.run("exec tail /dev/zero", memory_bytes=32 * 2**20)
    assert holder.end_of(key)[:2] == ("oom", "it needed more than its 32.0 MiB of memory")


def test_background_processes_end_with_the_job(holder, cluster):
    key = holder.run("sleep 4321 & echo 1 >$JOBD_OUTPUT")
    assert holder.end_of(key).code == 0
    processes = cluster.kubectl("exec", holder.pod(key), "-c", "jobd", "--", "ps")
    assert "4321" not in processes


def test_a_job_that_kills_its_sidecar_is_lost_and_can_still_be_stopped(holder):
    ends = holder.run("trap '' TERM; sleep 3; killall sh; sleep 2")
    # This job's log needs no sidecar, so nothing but our kill ends the job.
    line = f"trap '' TERM; sleep 3; {KILL_SIDECAR}; echo ready; sleep 600"
    stays = holder.run(line, container=WITHOUT_SHELL, kill_grace_ms=1000)
    holder.await_log(stays, "ready")
    holder.pool.kill(stays, "by me", 1)
    assert holder.end_of(stays).reason == "killed"
    assert holder.end_of(ends).reason == "lost"


@pytest.mark.limits(KUBERNETES_PULL_S=5)
def test_a_job_that_cannot_start_fails_as_on_a_node(holder):
    keys = {
        "absent": holder.run("", container={"image": "nothing:test", "pull": "never"}),
        "private": holder.run("", container={"image": "127.0.0.1:5000/private:1"}),
        "down": holder.run("", container={"image": "127.0.0.1:5001/any:1"}),
        "program": holder.run("", container={"entrypoint": ("nothing",)}),
    }
    ends = {name: holder.end_of(key) for name, key in keys.items()}
    assert {name: end.obstacle or end.code for name, end in ends.items()} == {
        "absent": "image",
        "private": "login",
        "down": "registry",
        "program": 127,
    }, ends


@pytest.mark.limits(KUBERNETES_PULL_S=5)
def test_a_missing_sidecar_image_is_named_and_the_job_never_starts(hold):
    holder = hold(sidecar_image="127.0.0.1:5001/busybox:1")
    key = holder.run("echo ran")
    assert "`sidecar_image`" in holder.end_of(key).detail
    assert key not in holder.ran_ms


def test_secrets_and_logins_are_in_a_secret_that_goes_with_the_pod(holder, cluster):
    image = "127.0.0.1:5000/private:2"
    source = "docker.io/library/busybox:test"
    cluster.images("push", "--plain-http", "-u", "jobd:secret", image, source)
    login = SecretValues({"username": "jobd", "password": "secret"})
    key = holder.run(
        'echo "$TOKEN"; ls /var/run/secrets 2>/dev/null',
        container={"image": image, "login": login},
        secrets=SecretValues({"TOKEN": "hunter $(HOME) 2"}),
    )
    assert holder.end_of(key).image.startswith("sha256:")
    assert holder.logs[key] == b"hunter $(HOME) 2\n"
    assert "hunter" not in cluster.kubectl("get", holder.pod(key), "-o", "json")
    holder.pool.forget(key)
    assert cluster.leftovers() == []


def test_a_job_waits_for_a_machine_with_its_gpus(holder, cluster):
    key, cancelled = holder.run("echo $NVIDIA_VISIBLE_DEVICES.", gpus=2), holder.run("", gpus=3)
    holder.await_wait(key, "no machine of the cluster has its GPUs")
    gpus = json.dumps({"status": {"capacity": {"nvidia.com/gpu": "2"}}})
    cluster.kubectl("patch", "node/127.0.0.1", "--subresource=status", "-p", gpus)
    assert holder.end_of(key).code == 0
    assert holder.logs[key] == b".\n"
    holder.pool.kill(cancelled, "by me", 10)
    assert holder.end_of(cancelled).kill_reason == "by me"


def test_a_job_without_cpu_waits_for_a_full_machine(holder, cluster):
    cores = int(cluster.items("nodes")[0]["status"]["allocatable"]["cpu"])
    large = holder.run("echo ready; sleep 600", cpu_milli=1000 * cores - 100)
    holder.await_log(large, "ready")
    holder.await_wait(key := holder.run("true"), "Insufficient cpu")
    holder.pool.forget(large)
    assert holder.end_of(key).code == 0


def test_a_pod_that_is_stuck_shows_the_kubelets_warning(hold):
    mount = {"name": "job", "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    volume = {"name": "data", "configMap": {"name": "absent"}}
    holder = hold(pod_template={"spec": {"volumes": [volume], "containers": [mount]}})
    holder.await_wait(holder.run(""), 'configmap "absent" not found')


def test_a_quota_delays_a_job_or_says_what_it_requires(holder, cluster):
    cluster.kubectl("create", "quota", "small", "--hard=requests.cpu=100m")
    try:
        unused = {"requests.cpu": "0"}  # once the Pods of earlier tests have gone
        until(lambda: cluster.items("quota")[0]["status"].get("used") == unused, 90)
        key, unbounded = holder.run("true", cpu_milli=200), holder.run("true")
        holder.await_wait(key, "exceeded quota: small")
        assert "can never fit" in holder.waits[key]
        assert "set `resources.cpu`" in holder.end_of(unbounded).detail
    finally:
        cluster.kubectl("delete", "quota", "small")
    assert holder.end_of(key).code == 0


def test_the_template_fits_the_sidecar_to_a_limit_range(holder, hold, cluster):
    spec = {"limits": [{"type": "Container", "maxLimitRequestRatio": {"cpu": 2}}]}
    made = {"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "even"}, "spec": spec}
    sidecar = {"name": "jobd", "resources": {"requests": {"cpu": "500m", "memory": "128Mi"}}}
    wanted = {"cpu_milli": 100, "memory_bytes": 2**26}
    cluster.kubectl("create", "-f", "-", given=made)
    try:
        assert "limit to request ratio" in holder.end_of(holder.run("true", **wanted)).detail
        fitted = hold(epoch=2, pod_template={"spec": {"containers": [sidecar]}})
        key = fitted.run("true", **wanted)
        assert fitted.end_of(key).code == 0
    finally:
        cluster.kubectl("delete", "limitrange", "even")
    assert "qosClass: Guaranteed" in cluster.kubectl("get", fitted.pod(key), "-o", "yaml")


def test_pods_without_root_meet_the_restricted_standard(holder, cluster):
    level = ["label", "--overwrite", "namespace/jobd"]
    cluster.kubectl(*level, "pod-security.kubernetes.io/enforce=restricted")
    try:
        root, user = holder.run("true"), holder.run("id -u >$JOBD_OUTPUT", user="1000")
        assert "violates PodSecurity" in holder.end_of(root).detail
        assert holder.end_of(user).code == 0
    finally:
        cluster.kubectl(*level, "pod-security.kubernetes.io/enforce=baseline")
    assert (holder.directory(user) / "output").read_text() == "1000\n"


def test_root_can_replace_the_list_of_users_as_useradd_does(holder):
    key = holder.run("echo root:x:0:0::/root:/bin/sh >/etc/next && mv /etc/next /etc/passwd")
    assert holder.end_of(key).code == 0


def test_a_file_of_another_user_does_not_cost_the_others(hold, tmp_path):
    script = "mkdir -p $0; chown -R 1000 /v/root; umask 077; echo x >$0/alien"
    other = {
        "name": "other",
        "image": IMAGE,
        "command": ["sh", "-ec", script, "/v/root/jobd/checkpoint"],
        "volumeMounts": [{"name": "jobd", "mountPath": "/v"}],
        "securityContext": {"runAsUser": 0},
    }
    holder = hold(pod_template={"spec": {"initContainers": [other]}})
    key = holder.run(
        "echo 1 >/checkpoint/a; echo 2 >/checkpoint/z", user="1000", **saving(tmp_path)
    )
    assert holder.end_of(key)[:3] == ("exit", "", 0)
    assert sorted(each.name for each in (tmp_path / "checkpoint").iterdir()) == ["a", "z"]
    assert holder.notes[key] == ["its copy lacks unreadable files: checkpoint/alien"]


def test_a_misspelled_field_of_the_template_is_named(hold):
    holder = hold(pod_template={"spec": {"nodeSelecter": {"a": "b"}}})
    assert 'unknown field "spec.nodeSelecter"' in holder.end_of(holder.run("")).detail


def test_a_deleted_or_evicted_pod_is_lost_even_if_its_job_exits_with_0(holder, cluster):
    line = "trap 'echo bye; exit 0' TERM; echo ready; while :; do sleep 1; done"
    deleted, evicted = holder.run(line), holder.run(line)
    for key in (deleted, evicted):
        holder.await_log(key, "ready")
    cluster.kubectl("delete", "--wait=false", holder.pod(deleted))
    name = holder.names.name_of(evicted)
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    path = f"/api/v1/namespaces/jobd/pods/{name}/eviction"
    cluster.kubectl("create", "--raw", path, "-f", "-", given=eviction)
    assert holder.end_of(deleted)[:2] == ("lost", "its Pod was deleted outside JobD")
    assert holder.end_of(evicted)[:2] == (
        "lost",
        "Kubernetes has ended its Pod: Eviction API: evicting",
    )
    assert holder.logs[deleted].replace(b"Terminated\n", b"") == b"ready\nbye\n"  # of its `sleep`


def test_a_pod_of_a_dead_kubelet_is_lost_and_removed(holder, cluster):
    key = holder.run("echo ready; sleep 600", kill_grace_ms=1000)
    holder.await_log(key, "ready")
    cluster.kill("kubelet")
    try:
        # Kubernetes would do this later, and leave minutes for a rescue.
        cluster.kubectl("delete", "--wait=false", "--grace-period=1", holder.pod(key))
        assert holder.end_of(key).reason == "lost"
        holder.pool.forget(key)
        until(lambda: holder.pod(key) not in cluster.objects())
    finally:
        cluster.revive()


def test_a_pod_waits_for_its_holder_only_with_the_files_of_costly_work(hold, cluster):
    def costly(line, after_s=0):
        launch = launch_of(f"mkdir /jobd/work; cd /jobd/work; sleep 8; {line}")
        terms = FolderTerms(1000 * after_s)
        return replace(launch, pool=replace(launch.pool, folder_terms=terms))

    launches = {
        "written/0/1": costly("echo 1 >a; touch -t 200001010000 a; ln -s a b; echo >'c\nd'"),
        "nothing/0/1": costly("true"),
        "cheap/0/1": costly("echo 1 >a", after_s=600),
    }
    holder = hold()
    for key, launch in launches.items():
        holder.attach(key, launch, may_start=True)
    until(lambda: len(holder.ran_ms) == len(launches), 120)
    holder.close()
    for key in ("nothing/0/1", "cheap/0/1"):
        cluster.kubectl("wait", holder.pod(key), "--for=jsonpath={.status.phase}=Succeeded")
    holder.open(known=launches)
    assert [holder.end_of(holder.attach(*each)).code for each in launches.items()] == [0] * 3
    (folder,) = holder.spool.glob("*/work")
    assert {each.name: each.is_symlink() for each in folder.iterdir()} == {"a": False, "b": True}
    assert holder.notes["written/0/1"] == ["its copy lacks unreadable files: work/c?d"]
