"""The Pod and the Secret of an attempt."""

import base64
import io
import json
import os
import re
import subprocess

import pytest
import yaml
from msgspec.structs import replace

from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.supervisor.launch import FolderTerms, InPool, SecretValues, Work
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.kubernetes.holding import PERMISSIONS
from actors.runners.job_supervisor.pools.kubernetes.manifest import (
    Holder,
    may_use_copy,
    pod_manifest,
    secret_manifest,
)
from actors.runners.job_supervisor.pools.kubernetes.pod import Metadata, Pod
from actors.runners.job_supervisor.pools.kubernetes.script import REDIRECT
from actors.runners.job_supervisor.pools.kubernetes.transfers import outermost_matches
from tests.environments.kubernetes.holder import launch_of
from tests.environments.pools.kubernetes_engine import guide_block

HOLDER = Holder("cluster", "big", 7)


def spec_of(entries=(), template=None, **fields):
    settings = KubernetesSettings(pod_template=template or {})
    return pod_manifest(HOLDER, settings, "job/0/1", launch_of("true", **fields), entries)["spec"]


def test_a_new_pod_is_gated_and_has_no_token():
    spec = spec_of()
    assert spec["schedulingGates"] == [{"name": "jobd/release"}]
    assert (spec["restartPolicy"], spec["automountServiceAccountToken"]) == ("Never", False)


def test_names_are_valid_and_differ_between_attempts_pools_and_clusters():
    holders = [HOLDER, HOLDER._replace(pool="Big_"), HOLDER._replace(cluster="other")]
    keys = ["A/0/1", "a/0/1", "a.0.1", "_", "x" * 43 + "/0/1", "x" * 43 + "/0/2"]
    names = {holder.name_of(key) for holder in holders for key in keys}
    assert len(names) == len(holders) * len(keys)
    assert all(re.fullmatch(r"jobd-[a-z0-9][a-z0-9-]{,56}[a-z0-9]", name) for name in names)
    assert HOLDER._replace(epoch=8).name_of("a") == HOLDER.name_of("a")


def test_resources_are_requests_and_limits():
    job = spec_of(cpu_milli=1500, memory_bytes=2**30, gpus=2)["containers"][0]
    amounts = {"cpu": "1500m", "memory": "1073741824", "nvidia.com/gpu": "2"}
    assert job["resources"] == {"requests": amounts, "limits": amounts}
    assert "NVIDIA_VISIBLE_DEVICES" not in str(job["env"])
    assert {"name": "NVIDIA_VISIBLE_DEVICES", "value": "void"} in spec_of()["containers"][0]["env"]


@pytest.mark.parametrize(
    ("cpu_milli", "sidecar", "request_"),
    [(0, {}, "100m"), (50, {}, "10m"), (0, {"resources": {"limits": {"cpu": "50m"}}}, "10m")],
)
def test_the_pod_of_a_job_without_cpu_reserves_a_little(cpu_milli, sidecar, request_):
    template = {"spec": {"containers": [{"name": "jobd"} | sidecar]}}
    spec = spec_of(template=template, cpu_milli=cpu_milli)
    assert spec["initContainers"][-1]["resources"]["requests"]["cpu"] == request_
    assert bool(spec["containers"][0]["resources"]["requests"]) == bool(cpu_milli)


@pytest.mark.parametrize(
    ("entrypoint", "command", "expected"),
    [
        (None, None, (None, None)),
        (None, ("$(A)",), (None, ["$$(A)"])),
        (("run",), None, (["run"], None)),
        ((), ("ls", "-l"), (["ls", "-l"], None)),
    ],
)
def test_the_entrypoint_and_the_command_replace_those_of_the_image(entrypoint, command, expected):
    job = spec_of(container={"entrypoint": entrypoint, "command": command})["containers"][0]
    assert (job.get("command"), job.get("args")) == expected


@pytest.mark.parametrize(
    ("entrypoint", "command", "wrapped"),
    [
        (("/bin/sh", "-c"), ("true",), "command"),
        (None, ("bash", "-euc", "true"), "args"),
        (None, ("bash", "-o", "pipefail", "-cx", "true"), "args"),
        (None, ("sh", "run.sh"), "args"),
        (None, ("sh", "-e", "run.sh"), "args"),
        (None, ("bash", "completion"), None),
        (None, ("python", "-c", "pass"), None),
        (None, ("ssh", "-c", "aes"), None),
        (("tini",), ("sh", "-c", "true"), None),
    ],
)
def test_only_a_shell_sends_its_output_to_the_sidecar(entrypoint, command, wrapped):
    job = spec_of(container={"entrypoint": entrypoint, "command": command})["containers"][0]
    for field, given in (("command", entrypoint or ()), ("args", command)):
        words = job.get(field, [])
        assert words[words.index(REDIRECT) + 1 if field == wrapped else 0 :] == list(given)


@pytest.mark.parametrize("shell", ["sh", "bash"])
@pytest.mark.parametrize("entrypoint", ['exec "$@"', "exec $@", 'eval "$@"'])
def test_a_script_does_not_notice_the_shell_in_front_of_it(shell, entrypoint, tmp_path):
    def run(words):
        variables = {"PATH": os.environ["PATH"], "BASH_ENV": "./rc", "SHELLOPTS": "pipefail"}
        argv = ["sh", "-c", entrypoint, "entry", *words]
        done = subprocess.run(argv, cwd=tmp_path, env=variables, input=b"in", capture_output=True)
        return done.returncode, done.stdout, done.stderr

    command = (shell, "run.sh", "word")
    spec = spec_of(container={"entrypoint": None, "command": command})
    (tmp_path / "redirect").write_text(spec["initContainers"][-1]["command"][-1].replace("$$", "$"))
    (tmp_path / "run.sh").write_text('echo "$0 $* $SHELLOPTS"; cat\nno-such-program')
    (tmp_path / "rc").write_text("echo rc")
    words = [word.replace(REDIRECT, "redirect") for word in spec["containers"][0]["args"]]
    assert run(words) == run(command)


def test_a_secret_file_is_wherever_the_folder_of_its_job_is():
    work = Work(directory="", chunks="", has_volume=True, first_folder="")
    launch = replace(
        launch_of("true", cwd="/app", folder="/held/files", work=work),
        pool=InPool(secret_paths=("key", "/etc/key")),
        secrets=SecretValues({}, ("one", "two")),
    )
    job = pod_manifest(HOLDER, KubernetesSettings(), "job/0/1", launch)["spec"]["containers"][0]
    files = {e["mountPath"]: e["subPath"] for e in job["volumeMounts"] if e.get("readOnly")}
    assert files.keys() == {"/jobd/work/key", "/app/key", "/etc/key"}
    assert files["/app/key"] == files["/jobd/work/key"]


def test_karpenter_spares_a_pod_unless_the_template_allows_an_eviction():
    name = "karpenter.sh/do-not-disrupt"
    for given, expected in (({}, "true"), ({name: "false"}, "false")):
        settings = KubernetesSettings(pod_template={"metadata": {"annotations": given}})
        pod = pod_manifest(HOLDER, settings, "job/0/1", launch_of("true"))
        assert pod["metadata"]["annotations"][name] == expected


def with_policy(container, policy):
    return {"spec": {"containers": [{"name": container, "imagePullPolicy": policy}]}}


def policies(spec):
    """Return the policies of the lender, the init container, the job and the sidecar."""
    return [each.get("imagePullPolicy") for each in spec["initContainers"] + spec["containers"]]


OPEN = {"image": "a/train", "has_pull": False}
SIDECAR_ONLY = [None, None, None, "IfNotPresent"]
# The job's keys, the template, the policies, and whether a failed pull may use the machine's copy.
PULLS = {
    "nobody chooses": (OPEN, {}, SIDECAR_ONLY, True),
    "the default needs no pull": (OPEN | {"image": "a/train:1"}, {}, SIDECAR_ONLY, False),
    "the template chooses": (OPEN, with_policy("job", "Always"), [None, *["Always"] * 3], False),
    "only for BusyBox": (OPEN, with_policy("jobd", "Never"), ["Never", *SIDECAR_ONLY[1:]], True),
    "the job comes first": (
        OPEN | {"has_pull": True},
        with_policy("job", "Always"),
        [None, *["IfNotPresent"] * 3],
        False,
    ),
}


@pytest.mark.parametrize("name", PULLS)
def test_the_job_the_template_or_kubernetes_decides_about_pulls(name):
    keys, template, expected, may_fall_back = PULLS[name]
    assert policies(spec_of(template=template, container=keys)) == expected
    container = launch_of("", container=keys).container
    assert may_use_copy(KubernetesSettings(pod_template=template), container) is may_fall_back


def test_the_pod_after_a_failed_pull_never_pulls_and_has_its_own_secret():
    launch = launch_of("", container=OPEN, secrets=SecretValues({"A": "1"}))
    names = set()
    for failed_pull in ("", "not found"):
        pod = pod_manifest(HOLDER, KubernetesSettings(), "job/0/1", launch, (), failed_pull)
        secret = secret_manifest(Pod(Metadata(**metadata_of(pod))), launch)["metadata"]["name"]
        assert f"'secretKeyRef': {{'name': '{secret}'" in str(pod)
        names.add(secret)
    assert len(names) == 2
    assert policies(pod["spec"]) == [None, "Never", "Never", "Never"]


def metadata_of(pod):
    return {field: pod["metadata"][field] for field in ("name", "annotations")}


def test_a_template_adds_to_the_pod_and_stays_unchanged():
    job = {"name": "job", "env": [{"name": "A", "value": "1"}], "resources": {"limits": {"cpu": 9}}}
    given = {"schedulingGates": [{"name": "queue"}], "automountServiceAccountToken": True}
    template = {"spec": given | {"containers": [job, {"name": "jobd", "imagePullPolicy": "Never"}]}}
    before = json.dumps(template)
    spec = spec_of(template=template, cpu_milli=100)
    assert [gate["name"] for gate in spec["schedulingGates"]] == ["queue", "jobd/release"]
    assert spec["automountServiceAccountToken"] is True
    assert spec["containers"][0]["env"][0] == job["env"][0]
    assert spec["containers"][0]["resources"]["limits"] == {"cpu": "100m"}
    assert spec["initContainers"][0]["imagePullPolicy"] == "Never"
    assert json.dumps(template) == before


@pytest.mark.parametrize(
    ("context", "user", "borrows", "is_named"),
    [
        ({}, None, True, False),
        ({}, "0", False, False),
        ({}, "1000", True, True),
        ({"runAsNonRoot": True}, None, True, True),
    ],
)
def test_the_sidecar_has_the_user_of_the_job(context, user, borrows, is_named):
    template = {"spec": {"securityContext": context}}
    spec = spec_of([FileEntry("jobd/work/a")], template, user=user, container={"image": "mine"})
    (job, sidecar), init = spec["containers"], spec["initContainers"][-1]
    for helper in (init, sidecar):
        assert (helper["image"] == "mine") == borrows
        assert helper["securityContext"].get("runAsUser") == (user and int(user))
    assert ("/etc/passwd" in str(job["volumeMounts"])) == is_named
    assert ("passwd" in str(job["volumeMounts"])) == borrows


def test_only_a_pod_with_a_gpu_tolerates_gpu_nodes():
    assert [each["key"] for each in spec_of(gpus=1)["tolerations"]] == ["nvidia.com/gpu"]
    assert not spec_of()["tolerations"]


def test_files_with_absolute_targets_hide_as_little_as_possible():
    folders = ["etc", "jobd/work", "srv/app", "srv/app/lib"]
    files = ["etc/app.conf", "jobd/work/a", "bin/tool", "srv/app/a", "srv/app/lib/b"]
    entries = [FileEntry(path, "directory") for path in folders] + list(map(FileEntry, files))
    mounts = {each["mountPath"] for each in spec_of(entries)["containers"][0]["volumeMounts"]}
    own = {"/jobd", "/jobd/.passwd", "/dev/shm"}
    assert mounts - own == {"/etc/app.conf", "/bin/tool", "/srv/app"}


@pytest.mark.parametrize(
    ("image", "registry"),
    [("me/app:1", "index.docker.io"), ("app:1", "index.docker.io"), ("host:5000/a", "host:5000")],
)
def test_secrets_and_the_login_are_only_in_the_secret(image, registry):
    login = {"username": "me", "password": "swordfish"}
    container = {"image": image, "login": SecretValues(login)}
    fields = {"container": container, "secrets": SecretValues({"KEY": "swordfish"})}
    assert "swordfish" not in str(spec_of(**fields))
    secret = secret_manifest(Pod(Metadata("pod", "uid")), launch_of("true", **fields))
    data = {name: base64.b64decode(value) for name, value in secret["data"].items()}
    assert data["KEY"] == b"swordfish"
    assert json.loads(data[".dockerconfigjson"]) == {"auths": {registry: login}}
    assert secret["metadata"]["ownerReferences"][0]["uid"] == "uid"
    assert secret_manifest(Pod(), launch_of("true")) is None


def work_with(**fields):
    return Work(directory="", chunks="", has_volume=True, first_folder="", **fields)


def test_a_writable_volume_is_mounted_whole_even_if_it_has_one_file():
    entries = [FileEntry("out", "directory"), FileEntry("out/log", "file")]
    job = spec_of(entries, work=work_with(changes=(("/out", "out"),)))["containers"][0]
    assert "/out" in {each["mountPath"] for each in job["volumeMounts"]}


@pytest.mark.parametrize(
    ("fields", "stays"),
    [
        ({"work": work_with()}, False),
        ({"work": work_with(artifacts=("out",))}, True),
        ({"work": work_with(changes=(("/out", "out"),))}, True),
        ({"checkpoint": "/saved", "environment": {"JOBD_CHECKPOINT": "/jobd/checkpoint"}}, True),
    ],
)
def test_the_sidecar_stays_if_there_are_files_to_fetch(fields, stays):
    assert ("always" in spec_of(**fields)["containers"][1]["command"]) is stays


@pytest.mark.parametrize(
    ("costly_after_ms", "fields", "stopped_after_s"),
    [
        (0, {}, "0"),
        (0, {"ignore": ("files_left_in_pool",)}, ""),
        (60_000, {}, "60"),
        (None, {"folder": "/job/files"}, "0"),
        (None, {}, ""),
    ],
)
def test_a_closed_container_is_stopped_when_its_work_becomes_costly(
    costly_after_ms, fields, stopped_after_s
):
    terms = None if costly_after_ms is None else FolderTerms(costly_after_ms)
    launch = replace(launch_of("true", **fields), pool=InPool(folder_terms=terms))
    sidecar = pod_manifest(HOLDER, KubernetesSettings(), "job/0/1", launch)["spec"]["containers"][1]
    assert sidecar["command"][4:6] == ["guard", stopped_after_s]


def test_only_the_outermost_matches_are_packed():
    names = [
        "out",
        *(f"out/{n}" for n in range(9000)),
        "outer",
        "outer/b.pt",
        "a\nb.pt",
        "a\nb.pt/c",
    ]
    listing = io.BytesIO("".join(f"./{name}\0" for name in names).encode())
    found = outermost_matches(listing, Patterns(["out", "**/*.pt"]))
    assert found == ["out", "outer/b.pt", "a\nb.pt"]


def test_the_guides_role_has_exactly_the_permissions_that_are_checked():
    (role,) = (each for each in yaml.safe_load_all(guide_block("yaml")) if each["kind"] == "Role")
    granted = {
        (*each["apiGroups"], *each["resources"]): (*each["verbs"],) for each in role["rules"]
    }
    assert granted == PERMISSIONS


@pytest.mark.parametrize(
    ("keys", "wrong"),
    [
        ({"kubeconfig": ""}, "kubeconfig"),
        ({"kubeconfig": "/a:relative"}, "kubeconfig"),
        ({"in_cluster": True}, "in_cluster"),
        ({"namespace": "a/b"}, "namespace"),
        ({"pod_template": {"nodeSelector": {}}}, "pod_template.nodeSelector"),
        (
            {"pod_template": {"spec": {"restartPolicy": "Always"}}},
            "pod_template.spec.restartPolicy",
        ),
        ({"pod_template": {"spec": {"containers": [1]}}}, "pod_template.spec.containers"),
        (
            {"pod_template": {"spec": {"containers": [{"name": "x"}]}}},
            "pod_template.spec.containers",
        ),
    ],
)
def test_unusable_settings_are_named(keys, wrong):
    good = {"kubeconfig": "~/.kube/config:/etc/other"}
    assert not list(KubernetesSettings(**good).problems())
    assert [key for key, _ in KubernetesSettings(**good | keys).problems()] == [wrong]
