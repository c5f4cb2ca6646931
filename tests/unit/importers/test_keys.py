"""Each key of each format has one of three answers: the same meaning, a note, or it is left out.

The tables of the importers say which. What `same` means is here, for every key that has it.
"""

from __future__ import annotations

import copy
import json
from typing import Any, Final

import pytest

from jobd.cli.importers import (
    cloud_run,
    container,
    crontab,
    github_actions,
    github_checkout,
    github_matrix,
    github_steps,
    k8s_cronjob,
    nomad,
)
from jobd.cli.importers.import_ import _reader
from jobd.cli.importers.imported import Imported

Values = dict[str, Any]


class Part(str):
    """Text that is somewhere in a text of the spec."""

    __slots__ = ()


_POD: Final = ("spec", "jobTemplate", "spec", "template", "spec")
_TASK: Final = ("spec", "template", "spec", "template", "spec")
_JOB: Final = ("jobs", "j")
BASES: Final[dict[str, Values]] = {
    "k8s-cronjob": {
        "kind": "CronJob",
        "metadata": {"name": "n"},
        "spec": {
            "schedule": "0 3 * * *",
            "timeZone": "UTC",
            "jobTemplate": {
                "spec": {
                    "template": {
                        "spec": {
                            "containers": [{"name": "c", "image": "a:1"}],
                            "volumes": [{"name": "v", "hostPath": {"path": "/srv"}}],
                        }
                    }
                }
            },
        },
    },
    "cloud-run": {
        "apiVersion": "run.googleapis.com/v1",
        "kind": "Job",
        "metadata": {"name": "n"},
        "spec": {"template": {"spec": {"template": {"spec": {"containers": [{"image": "a:1"}]}}}}},
    },
    "nomad": {
        "Name": "n",
        "Type": "batch",
        "TaskGroups": [
            {"Tasks": [{"Name": "t", "Driver": "raw_exec", "Config": {"command": "/bin/x"}}]}
        ],
    },
    "nomad docker": {
        "Name": "n",
        "Type": "batch",
        "TaskGroups": [{"Tasks": [{"Name": "t", "Driver": "docker", "Config": {"image": "a:1"}}]}],
    },
    "github-actions checkout": {
        "name": "n",
        "jobs": {
            "j": {
                "steps": [
                    {"uses": "actions/checkout@v4", "with": {"repository": "o/n"}},
                    {"run": "date"},
                ]
            }
        },
    },
    "github-actions": {
        "name": "n",
        "on": "workflow_dispatch",
        "jobs": {"first": {"steps": [{"run": "true"}]}, "j": {"steps": [{"run": "date"}]}},
    },
}
_GITHUB_TASK: Final = ("TaskGroups", 0, "Tasks", 0)
# (format, table, where its keys stand)
PLACES: Final = {
    "metadata": ("k8s-cronjob", k8s_cronjob.METADATA, ("metadata",)),
    "cronjob": ("k8s-cronjob", k8s_cronjob.CRONJOB, ("spec",)),
    "job": ("k8s-cronjob", k8s_cronjob.JOB, ("spec", "jobTemplate", "spec")),
    "pod": ("k8s-cronjob", k8s_cronjob.POD, _POD),
    "container": ("k8s-cronjob", container.CONTAINER, (*_POD, "containers", 0)),
    "resources": (
        "k8s-cronjob",
        container.RESOURCES,
        (*_POD, "containers", 0, "resources", "limits"),
    ),
    "security": ("k8s-cronjob", container.SECURITY, (*_POD, "containers", 0, "securityContext")),
    "execution": ("cloud-run", cloud_run.EXECUTION, ("spec", "template", "spec")),
    "task": ("cloud-run", cloud_run.TASK, _TASK),
    "annotations": (
        "cloud-run",
        cloud_run.ANNOTATIONS,
        ("spec", "template", "metadata", "annotations"),
    ),
    "Job": ("nomad", nomad.JOB, ()),
    "Periodic": ("nomad", nomad.PERIODIC, ("Periodic",)),
    "Group": ("nomad", nomad.GROUP, ("TaskGroups", 0)),
    "Task": ("nomad", nomad.TASK, _GITHUB_TASK),
    "Resources": ("nomad docker", nomad.RESOURCES, (*_GITHUB_TASK, "Resources")),
    "docker": ("nomad docker", nomad.DOCKER, (*_GITHUB_TASK, "Config")),
    "exec": ("nomad", nomad.EXEC, (*_GITHUB_TASK, "Config")),
    "workflow": ("github-actions", github_actions.WORKFLOW, ()),
    "on": ("github-actions", github_actions.EVENTS, ("on",)),
    "jobs": ("github-actions", github_actions.JOB, _JOB),
    "job container": ("github-actions", github_actions.CONTAINER, (*_JOB, "container")),
    "steps": ("github-actions", github_steps.STEP, (*_JOB, "steps", 0)),
    "checkout": (
        "github-actions checkout",
        github_checkout.CHECKOUT,
        (*_JOB, "steps", 0, "with"),
    ),
    "strategy": ("github-actions", github_matrix.STRATEGY, (*_JOB, "strategy")),
}
_STEP: Final = {"run": "date"}
_PERIODIC: Final = {"Spec": "0 3 * * *"}


def _j(**step: Any) -> Values:
    return {"jobs": {"j": step}}


def _run(**step: Any) -> Values:
    return {"jobs": {"run": step}}


_OF_GO: Final = {"gap": "skip", "overlap": "both"}

# What a value of a key is here; None: nothing.
SAME: Final[dict[str, dict[str, tuple[Any, Values | None]]]] = {
    "metadata": {
        "name": ("other", {"name": "other"}),
        "generateName": ("made-", {"name": "n"}),
        "namespace": ("shop", {"name": "shop-n"}),
        "labels": ({"on": 1}, {"labels": {"on": "1"}}),
        **dict.fromkeys(
            ["creationTimestamp", "finalizers", "generation", "managedFields", "ownerReferences"],
            ("x", None),
        ),
        **dict.fromkeys(["resourceVersion", "selfLink", "uid"], ("x", None)),
    },
    "cronjob": {
        "schedule": ("@every 90m", {"trigger": {"every": "90m"}}),
        "timeZone": ("Asia/Tokyo", {"trigger": {"timezone": "Asia/Tokyo", "dst": _OF_GO}}),
        "startingDeadlineSeconds": (60, {"trigger": {"starting_deadline": "60s"}}),
        "concurrencyPolicy": ("Replace", {"trigger": {"overlap": "cancel_previous"}}),
        "suspend": ("yes", {"trigger": {"paused": True}}),
        "jobTemplate": (..., {"type": "container"}),
    },
    "job": {
        "template": (..., {"image": "a:1"}),
        "podFailurePolicy": (
            {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [4]}}]},
            {"retry": {"no_retry_exit": [4]}},
        ),
        "completions": (4, {"tasks": 4, "parallelism": 1, "fail_fast": True}),
        "parallelism": (3, {"tasks": 3, "min_success": 1}),
        "completionMode": ("NonIndexed", None),
        "activeDeadlineSeconds": (60, {"total_timeout": "60s"}),
        "backoffLimit": (2, {"retry": {"max_attempts": 3, "delay": "10s"}}),
        "backoffLimitPerIndex": (1, {"retry": {"max_attempts": 2}}),
    },
    "pod": {
        "containers": (..., {"image": "a:1"}),
        "volumes": (..., None),
        "restartPolicy": ("Never", None),
        "terminationGracePeriodSeconds": (5, {"kill_grace": "5s"}),
        "activeDeadlineSeconds": (60, {"timeout": "60s"}),
        "nodeSelector": ({"disk": "ssd"}, {"placement": {"labels": {"disk": "ssd"}}}),
        "hostNetwork": (True, {"network": "host"}),
        "hostAliases": (
            [{"ip": "192.0.2.1", "hostnames": ["db"]}],
            {"extra_hosts": ["db:192.0.2.1"]},
        ),
        "nodeName": ("n1", {"placement": {"node": "n1"}}),
        "imagePullSecrets": ([{"name": "login"}], {"registry_auth": "secret/login"}),
        "securityContext": ({"runAsUser": 7}, {"user": "7"}),
    },
    "container": {
        "name": ("other", None),
        "image": ("b", {"image": "b", "pull": "always"}),
        "command": (["run", 1.10], {"entrypoint": ["run", "1.1"]}),
        "args": (["$(A)", "$$(A) $$$$ $A"], {"command": ["$(A)", "$(A) $$ $A"]}),
        "envFrom": ([{"configMapRef": {"name": "app"}}], {"env_file": ["app.env"]}),
        "workingDir": ("/srv", {"cwd": "/srv"}),
        "ports": ([{"containerPort": 80}], None),
        "env": (
            [{"name": "A", "value": "1"}, {"name": "B", "value": "$(A)2"}],
            {"environment": {"A": "1", "B": "12"}},
        ),
        "resources": ({"limits": {"cpu": "250m"}}, {"resources": {"cpu": 0.25}}),
        "volumeMounts": (
            [{"name": "v", "mountPath": "/in", "subPath": "a", "readOnly": True}],
            {"volumes": [{"source": "/srv/a", "target": "/in", "read_only": True}]},
        ),
        "imagePullPolicy": ("Never", {"pull": "never"}),
        "securityContext": ({"runAsUser": 7, "runAsGroup": 8}, {"user": "7:8"}),
    },
    "resources": {
        "cpu": ("2", {"resources": {"cpu": 2.0}}),
        "memory": ("1.5Gi", {"resources": {"memory": "1536MiB"}}),
        "nvidia.com/gpu": ("2", {"resources": {"gpu": 2}}),
    },
    "security": {"runAsUser": (7, {"user": "7"}), "runAsGroup": (8, {"user": "0:8"})},
    "execution": {
        "parallelism": (2, _run(parallelism=2)),
        "taskCount": (9, _run(tasks=9)),
        "template": (..., _run(image="a:1")),
    },
    "task": {
        "containers": (..., _run(type="container")),
        "maxRetries": (0, None),
        "timeoutSeconds": ("900", _run(timeout="900s")),
        "volumes": ([], None),
        "nodeSelector": (
            {"run.googleapis.com/accelerator": "nvidia-l4"},
            _run(resources={"gpu": {"count": 1, "model": "L4"}}),
        ),
    },
    "annotations": {"run.googleapis.com/execution-environment": ("gen2", None)},
    "Job": {
        "ID": ("other", None),
        "Name": ("other", {"name": "other"}),
        "Namespace": ("shop", {"name": "shop-n"}),
        "Type": ("batch", None),
        "Priority": (70, {"priority": 70}),
        "Periodic": (_PERIODIC, {"trigger": {"cron": "0 3 * * *", "timezone": "UTC"}}),
        "TaskGroups": (..., {"cmd": "/bin/x"}),
        "Meta": ({"zone-a": 1}, {"environment": {"NOMAD_META_zone_a": "1"}}),
        **dict.fromkeys(
            ["CreateIndex", "DispatchIdempotencyToken", "Dispatched", "JobModifyIndex", "Version"],
            (1, None),
        ),
        **dict.fromkeys(["ModifyIndex", "NomadTokenID", "ParentID", "Stable"], (1, None)),
        **dict.fromkeys(["Status", "StatusDescription", "Stop", "SubmitTime"], (1, None)),
    },
    "Periodic": {
        "Enabled": (False, None),
        "Spec": ("*/15 * * * * *", {"trigger": {"cron": "*/15 * * * *"}}),
        "Specs": (["30 0 2 * * * *", "@daily"], {"trigger": {"cron": ["30 0 2 * * *", "@daily"]}}),
        "SpecType": ("cron", None),
        "ProhibitOverlap": (True, None),
        "TimeZone": ("Asia/Tokyo", None),
    },
    "Group": {
        "Name": ("g", None),
        "Networks": ([{"Mode": "host"}], None),
        "Volumes": ({"v": {"Source": "data"}}, None),
        "Count": (3, {"tasks": 3}),
        "Tasks": (..., {"cmd": "/bin/x"}),
        "RestartPolicy": ({"Attempts": 1}, {"retry": {"max_attempts": 2, "delay_ms": 15_000}}),
        "Meta": ({"a": "b"}, {"environment": {"NOMAD_META_A": "b"}}),
    },
    "Task": {
        "Name": ("other", None),
        "Driver": ("raw_exec", None),
        "Config": (..., {"cmd": "/bin/x"}),
        "Env": ({"A": 1, "B": "${NOMAD_TASK_NAME}"}, {"environment": {"A": "1", "B": "t"}}),
        "VolumeMounts": ([], None),
        "User": ("www", {"user": "www"}),
        "Resources": ({"Cores": 2}, {"resources": {"cpu": 2}}),
        "RestartPolicy": ({"Attempts": 1}, {"retry": {"max_attempts": 2}}),
        "Meta": ({"a": "b"}, {"environment": {"NOMAD_META_a": "b"}}),
        "KillSignal": ("SIGHUP", {"kill_signal": "HUP"}),
        "KillTimeout": (7_000_000_000, {"kill_grace_ms": 7000}),
    },
    "Resources": {
        "Cores": (2, {"resources": {"cpu": 2}}),
        "Networks": ([{"Mode": "bridge"}], None),
        "MemoryMB": (64, {"resources": {"memory": "64MiB"}}),
        "MemoryMaxMB": (900, {"resources": {"memory": "900MiB"}}),
        "Devices": ([{"Name": "nvidia/gpu", "Count": 2}], {"resources": {"gpu": 2}}),
    },
    "docker": {
        "command": ("make", {"command": ["make"]}),
        "args": (["-j", 4], {"command": ["-j", "4"]}),
        "work_dir": ("/srv", {"cwd": "/srv"}),
        "image": ("b:latest", {"image": "b:latest", "pull": "always"}),
        "entrypoint": (["x"], {"entrypoint": ["x"]}),
        "force_pull": (True, {"pull": "always"}),
        "init": (True, None),
        "volumes": (
            ["/a:/b:ro"],
            {"volumes": [{"source": "/a", "target": "/b", "read_only": True}]},
        ),
        "devices": ([{"host_path": "/dev/kfd"}], {"devices": ["/dev/kfd"]}),
        "network_mode": ("none", {"network": "none"}),
        "extra_hosts": (["db:192.0.2.1"], {"extra_hosts": ["db:192.0.2.1"]}),
        **dict.fromkeys(
            ["mount", "mounts"],
            (
                [{"type": "bind", "source": "/a", "target": "/b"}],
                {"volumes": [{"source": "/a", "target": "/b"}]},
            ),
        ),
        "pids_limit": (9, {"limits": {"nproc": 9}}),
        "shm_size": (4096, {"shm_size": 4096}),
        "auth": ({"username": "u"}, {"registry_auth": "secret/n-registry"}),
    },
    "exec": {
        "command": ("/bin/y", {"cmd": "/bin/y"}),
        "args": (["a"], {"args": ["a"]}),
        "work_dir": ("/srv", {"cwd": "/srv"}),
    },
    "workflow": {
        "name": ("Other one", {"name": "other-one"}),
        "on": ({"schedule": [{"cron": "0 3 * * *"}]}, {"schedule": {"cron": "0 3 * * *"}}),
        "env": ({"A": "12:30"}, _j(environment={"A": "12:30"})),
        "defaults": ({"run": {"working-directory": "src"}}, _j(shell=Part("step '' src bash -e"))),
        "concurrency": ("deploy", {"concurrency": {"max": 1, "key": "deploy"}}),
        "jobs": (..., _j(type="command")),
    },
    "on": {
        "schedule": (
            [{"cron": "0 3 * * *", "timezone": "Asia/Tokyo"}],
            {"schedule": {"cron": "0 3 * * *", "timezone": "Asia/Tokyo"}},
        ),
        "workflow_dispatch": (
            {"inputs": {"a": {"type": "boolean"}}},
            {"inputs": {"properties": {"a": {"type": "boolean", "default": False}}}},
        ),
        "workflow_call": (
            {"inputs": {"a": {"type": "string", "required": True}}},
            {"inputs": {"required": ["a"]}},
        ),
    },
    "jobs": {
        "name": ("Build it", _j(description="Build it")),
        "needs": ("first", _j(needs=["first"])),
        "if": (
            "${{ github.ref == 'refs/heads/main' }}",
            _j(**{"if": Part("inputs.github_ref ==")}),
        ),
        "concurrency": (
            {"group": "g", "cancel-in-progress": True},
            _j(concurrency=[{"max": 1, "key": "g", "on_limit": "cancel_running"}]),
        ),
        "outputs": ({"a": "x"}, _j(shell=Part('> "$JOBD_OUTPUT"'))),
        "env": ({"A": "yes"}, _j(environment={"A": "yes"})),
        "defaults": ({"run": {"shell": "bash"}}, _j(shell=Part("-eo pipefail <<"))),
        "steps": (..., _j(shell=Part("date"))),
        "timeout-minutes": (5, _j(timeout="5m")),
        "strategy": ({"matrix": {"v": ["3.10"]}}, _j(map={"over": [{"v": "3.10"}]})),
        "continue-on-error": (True, _j(continue_on_failure=True)),
        "container": ("a:1", _j(type="container", image="a:1", entrypoint=["sh", "-c"])),
    },
    "job container": {
        "image": ("a:1", _j(image="a:1")),
        "credentials": ({"username": "u"}, _j(registry_auth="secret/j-registry")),
        "env": ({"A": "b"}, _j(environment={"A": "b"})),
        "ports": (["8080:80"], _j(ports=["8080:80"])),
        "volumes": (["/a:/b"], _j(volumes=[{"source": "/a", "target": "/b"}])),
    },
    "steps": {
        "id": ("a", _j(shell=Part("step 'a' . bash -e"))),
        "if": ("failure()", _j(shell=Part("! ok && step"))),
        "name": ("Tell the date", _j(shell=Part("# Tell the date\n"))),
        "run": ("ls", _j(shell=Part("\nls\n"))),
        "shell": ("sh", _j(shell=Part("step '' . sh -e <<"))),
        "working-directory": ("a b", _j(shell=Part("step '' 'a b' bash"))),
        "env": ({"A": "b c"}, _j(shell=Part("A='b c' step '' ."))),
        "continue-on-error": (True, _j(shell=Part("may_fail '' ."))),
        "timeout-minutes": (2, _j(shell=Part("timeout 120 bash -e"))),
    },
    "checkout": {
        "repository": ("a/b", _j(shell=Part("https://github.com/a/b ."))),
        "lfs": (True, _j(shell=Part("git -C . lfs pull"))),
        "ref": ("dev", _j(shell=Part("--branch dev"))),
        "path": ("src", _j(shell=Part("o/n src"))),
        "fetch-depth": (3, _j(shell=Part("--depth 3"))),
        "submodules": ("recursive", _j(shell=Part("--recurse-submodules"))),
    },
    "strategy": {
        "matrix": ({"v": ["x"]}, _j(map={"over": [{"v": "x"}]})),
        "max-parallel": (2, _j(map={"parallelism": 2})),
    },
}
# Values of a form that their key needs; any other key gets a text.
OTHERS: Final[dict[str, Any]] = {
    "requests": {"x": 1},
    "terminationGracePeriodSeconds": 5,
    "privileged": True,
    "uses": "some/action@v1",
    "annotations": {"a": "b"},
    "fail-fast": True,
}
# What a mapping must have for its keys to mean something.
NEEDED: Final = {"container": {"image": "a:1"}, "strategy": {"matrix": {"v": ["x", "y"]}}}


def _imported(format_: str, document: Values) -> Imported:
    return _reader(format_.partition(" ")[0], system=False)(json.dumps(document).encode())


def _with(place: str, key: str, value: Any) -> Values:
    """Return the base document of a place with one key more."""
    format_, _, path = PLACES[place]
    document: Any = copy.deepcopy(BASES[format_])
    holder = document
    for step in path:
        if isinstance(holder, dict) and not isinstance(holder.get(step), dict | list):
            holder[step] = copy.deepcopy(NEEDED.get(str(step), {}))
        holder = holder[step]
    if value is not ...:
        holder[key] = value
    return dict(document)


def _rows(answer: str) -> list[Any]:
    return [
        pytest.param(place, name, id=f"{place}-{name}")
        for place, (_, table, _) in PLACES.items()
        for name, key in table.items()
        if key.answer == answer
    ]


def _holds(wanted: Any, found: Any) -> bool:
    if isinstance(wanted, Part):
        return wanted in found
    if isinstance(wanted, dict):
        return all(key in found and _holds(each, found[key]) for key, each in wanted.items())
    return bool(wanted == found)


@pytest.mark.parametrize(("place", "name"), _rows("same"))
def test_a_key_with_the_same_meaning(place: str, name: str) -> None:
    value, wanted = SAME[place][name]
    made = _imported(PLACES[place][0], _with(place, name, value))
    assert len(made.specs) == 1, made.left_out
    assert _holds(wanted or {}, made.specs[0]), made.specs[0]


@pytest.mark.parametrize(("place", "name"), _rows("noted"))
def test_a_key_that_the_report_names(place: str, name: str) -> None:
    made = _imported(PLACES[place][0], _with(place, name, OTHERS.get(name, "x")))
    assert made.specs, made.left_out
    assert any(name in line for line in made.notes), made.notes


@pytest.mark.parametrize(("place", "name"), _rows("refused"))
def test_what_has_a_refused_key_is_left_out(place: str, name: str) -> None:
    document = _with(place, name, OTHERS.get(name, "x"))
    made = _imported(PLACES[place][0], document)
    assert any(name in line for line in made.left_out), made.left_out
    assert made.left_out_count
    assert "date" not in str(made.specs) or place == "checkout", "its job is not there"


# -- crontab: what a line below a setting is, and what a line may have

LINES: Final[dict[str, tuple[str, Values]]] = {
    "CRON_TZ": ("CRON_TZ=Asia/Tokyo\n0 3 * * * x", {"trigger": {"timezone": "Asia/Tokyo"}}),
    "RANDOM_DELAY": ("RANDOM_DELAY=5\n0 3 * * * x", {"trigger": {"jitter": "5m"}}),
    "SHELL": ("SHELL=/bin/zsh\n0 3 * * * x", {"cmd": "/bin/zsh", "args": ["-c", "x"]}),
    "HOME": ("HOME = '/srv/a b'\n0 3 * * * x", {"cwd": "/srv/a b"}),
    "PATH": ("0 3 * * * x", {"environment": {"PATH": "/usr/bin:/bin"}}),
    "USER": ("USER=a\n0 3 * * * x", {"environment": {"PATH": "/usr/bin:/bin"}}),
    "LOGNAME": ("LOGNAME=a\n0 3 * * * x", {"environment": {"PATH": "/usr/bin:/bin"}}),
    "five fields": ("-*/5 1-3 * jan mon,fri x", {"trigger": {"cron": "*/5 1-3 * jan mon,fri"}}),
    "@daily": ("@midnight x", {"trigger": {"cron": "@midnight"}}),
    "user": ("0 3 * * * root /bin/x -a", {"user": "root", "shell": "#!/bin/sh\n/bin/x -a"}),
    "command": ("0 3 * * * a | b && c", {"shell": "#!/bin/sh\na | b && c"}),
    "%": (r"0 3 * * * a \%d%b%c", {"shell": "#!/bin/sh\n{\na %d\n} <<'END'\nb\nc\nEND\n"}),
    "-s": ("0 3 * * * -n -s x", {"shell": "#!/bin/sh\nx", "trigger": {"overlap": "skip"}}),
}
NOTED_LINES: Final = {
    **{name: f"{name}=a\n0 3 * * * x" for name in ("MAILTO", "MAILFROM", "CONTENT_TYPE")},
    "CONTENT_TRANSFER_ENCODING": "CONTENT_TRANSFER_ENCODING=8bit\n0 3 * * * x",
    "-n": "0 3 * * * -n x",
    "-q": "0 3 * * * -q x",
}
LEFT_OUT_LINES: Final = {"@reboot": "@reboot x", "1-7 * */7": "0 3 1-7 * */7 x"}


@pytest.mark.parametrize("name", [*crontab.SETTINGS, *crontab.LINE])
def test_what_a_crontab_may_have(name: str) -> None:
    answer = {**crontab.SETTINGS, **crontab.LINE}[name].answer
    if answer == "same":
        text, wanted = LINES[name]
        (spec,) = _reader("crontab", system=False)(f"HOME=/\n{text}".encode()).specs
        assert _holds(wanted, spec), spec
    elif answer == "noted":
        made = _reader("crontab", system=False)(NOTED_LINES[name].encode())
        assert (len(made.specs), any(name in line for line in made.notes)) == (1, True), made.notes
    else:
        made = _reader("crontab", system=False)(LEFT_OUT_LINES[name].encode())
        assert (made.specs, made.left_out_count) == ([], 1)
