"""Import Kubernetes CronJobs and Jobs from manifests or the output of `kubectl get -o yaml`."""

from __future__ import annotations

import re
from typing import Any, Final

from jobd.cli.importers.container import SECURITY, container_spec, user_of
from jobd.cli.importers.imported import ANY_DELAY, Imported, without_empty
from jobd.cli.importers.k8s_volumes import Objects
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.source import (
    is_true,
    listing,
    mapping,
    read_yaml,
    seconds,
    text_of,
    whole,
    zone_of_go,
)

_STATE: Final = same("ignored: metadata that Kubernetes maintains")
METADATA: Final[Keys] = {
    "name": same("`name`"),
    "generateName": same("`name`"),
    "namespace": same("a prefix of `name`, unless it is `default`"),
    "labels": same("`labels`"),
    "annotations": noted("annotations are not imported"),
    "creationTimestamp": _STATE,
    "finalizers": _STATE,
    "generation": _STATE,
    "managedFields": _STATE,
    "ownerReferences": _STATE,
    "resourceVersion": _STATE,
    "selfLink": _STATE,
    "uid": _STATE,
}
CRONJOB: Final[Keys] = {
    "schedule": same("`trigger.cron`, `every` for `@every`"),
    "timeZone": same("`trigger.timezone`, with Kubernetes' rules for clock changes"),
    "startingDeadlineSeconds": same("`trigger.starting_deadline`"),
    "concurrencyPolicy": same(
        "`trigger.overlap`; Forbid becomes `queue_one`, so a skipped run starts later"
    ),
    "suspend": same("`trigger.paused`"),
    "jobTemplate": same("the job"),
    "successfulJobsHistoryLimit": noted(
        "the history's retention decides how long jobs are kept", usual=(3,)
    ),
    "failedJobsHistoryLimit": noted(
        "the history's retention decides how long jobs are kept", usual=(1,)
    ),
}
JOB: Final[Keys] = {
    "template": same("the container"),
    "completions": same("`tasks`"),
    "parallelism": same(
        "`parallelism`; without completions it also sets `tasks`, and one success is enough"
    ),
    "completionMode": same("`JOBD_TASK_INDEX` holds the index of each task"),
    "activeDeadlineSeconds": same("`total_timeout`"),
    "backoffLimit": same(
        "`retry`, with a default of 6, and `fail_fast`, because one failure stops the other tasks"
    ),
    "backoffLimitPerIndex": same("`retry`, without `fail_fast`"),
    "maxFailedIndexes": noted("the other tasks keep running however many fail: set `fail_fast`"),
    "podFailurePolicy": same("`retry.no_retry_exit`, for FailJob rules that list exit codes"),
    "successPolicy": refused("give `min_success`"),
    "suspend": refused("suspended jobs have no equivalent", usual=(False,)),
    "ttlSecondsAfterFinished": noted("the history's retention decides how long jobs are kept"),
    "podReplacementPolicy": noted(usual=("TerminatingOrFailed",)),
    "managedBy": refused("another controller runs it"),
    "selector": noted(),
    "manualSelector": noted(usual=(False,)),
    "scheduling": noted(),
}
POD: Final[Keys] = {
    "containers": same("the job's container; a job with several containers is left out"),
    "initContainers": refused("init containers have no equivalent: make them steps of a pipeline"),
    "ephemeralContainers": noted(),
    "volumes": same(
        "`volumes` for a hostPath or a claim, `files` for a Secret or ConfigMap, or `tmpfs`"
    ),
    "restartPolicy": same("ignored: `retry` covers this"),
    "terminationGracePeriodSeconds": same("`kill_grace`; the default is 30 s"),
    "activeDeadlineSeconds": same("`timeout`"),
    "nodeSelector": same("`placement.labels`"),
    "nodeName": same("`placement.node`"),
    "imagePullSecrets": same("`registry_auth`, a secret that you must create"),
    "securityContext": same("`user`"),
    "affinity": noted("give `placement.labels`"),
    "tolerations": noted(),
    "topologySpreadConstraints": noted("give `placement.spread`"),
    "serviceAccountName": noted("the job has no Kubernetes service account", usual=("default",)),
    "serviceAccount": noted("the job has no Kubernetes service account", usual=("default",)),
    "automountServiceAccountToken": noted(
        "the job has no Kubernetes service account", usual=(False,)
    ),
    "hostNetwork": same("`network: host`"),
    "hostPID": refused("a container sees only its own processes", usual=(False,)),
    "hostIPC": refused("a container has memory of its own", usual=(False,)),
    "hostUsers": noted(usual=(True,)),
    "hostAliases": same("`extra_hosts`"),
    "shareProcessNamespace": noted(usual=(False,)),
    "dnsPolicy": noted("names are resolved as on the node", usual=("ClusterFirst", "Default")),
    "dnsConfig": noted("names are resolved as on the node"),
    "enableServiceLinks": noted("Kubernetes services are not available", usual=(True, False)),
    "hostname": noted(),
    "hostnameOverride": noted(),
    "subdomain": noted(),
    "setHostnameAsFQDN": noted(usual=(False,)),
    "os": noted("JobD nodes run Linux", usual=({"name": "linux"},)),
    "priorityClassName": noted("give `priority`"),
    "priority": noted("set `priority`, from 0 to 100", usual=(0,)),
    "preemptionPolicy": noted(
        "set `preempt` to interrupt jobs that have a checkpoint",
        usual=("PreemptLowerPriority", "Never"),
    ),
    "schedulerName": noted(usual=("default-scheduler",)),
    "resources": noted("give `resources`"),
    "resourceClaims": refused("devices have no equivalent"),
    "runtimeClassName": noted("the container engine's default runtime is used"),
    "overhead": noted(),
    "readinessGates": noted(),
    "schedulingGates": refused("external scheduling gates have no equivalent"),
    "schedulingGroup": noted(),
    "workloadRef": noted(),
    "evictionResponders": noted(),
}
_OVERLAP: Final = {"Allow": "allow", "Forbid": "queue_one", "Replace": "cancel_previous"}
_ZONE: Final = re.compile(r"(?:CRON_)?TZ=(\S+)\s+(.*)")
_BACKOFF_LIMIT: Final = 6  # these three are Kubernetes' own defaults
_BACKOFF: Final = {"delay": "10s", "max_delay": "6m", "jitter": "none"}
_GRACE_S: Final = 30
_KUBECTL: Final = re.compile(r"kubectl\.kubernetes\.io/|batch\.kubernetes\.io/")
_OF_CLUSTER: Final = (
    "Namespace",
    "ServiceAccount",
    "Role",
    "RoleBinding",
    "ClusterRole",
    "ClusterRoleBinding",
    "PersistentVolume",
    "PersistentVolumeClaim",
)

Values = dict[str, Any]


def read_cronjobs(text: bytes, *, timezone: str | None = None) -> Imported:
    """Return a schedule for each CronJob of a file, a job for each Job."""
    made = Imported()
    documents = list(read_yaml(text))
    for document in documents:
        metadata = mapping(document.get("metadata"))
        name = str(metadata.get("name") or metadata.get("generateName") or "job").rstrip("-")
        if (namespace := str(metadata.get("namespace") or "default")) != "default":
            name = f"{namespace}-{name}"  # a name is unique in its namespace only
        spec = mapping(document.get("spec"))
        kind = document.get("kind")
        if kind == "Job":
            _job(made, name, document, _objects(documents, namespace), spec, {})
        elif kind == "CronJob":
            made.look(name, "spec.", spec, CRONJOB)
            trigger = _trigger(spec, timezone)
            if "cron" in trigger and "timezone" not in trigger:
                made.note(
                    name, "no timeZone: pass the controller's zone as --timezone, or JobD uses UTC"
                )
            template = mapping(spec.get("jobTemplate"))
            job = mapping(template.get("spec"))
            _job(made, name, document, _objects(documents, namespace), job, trigger, template)
        elif kind in _OF_CLUSTER:
            made.note(f"{kind} {name}", "ignored, because it only configures Kubernetes")
        elif kind not in ("ConfigMap", "Secret"):
            made.leave_out(f"{kind} {name}", "it is neither a CronJob nor a Job")
    return made


def _objects(documents: list[Values], namespace: str) -> Objects:
    """Return the data of the ConfigMaps and Secrets that a job in a namespace can refer to."""
    found = {}
    for document in documents:
        metadata = mapping(document.get("metadata"))
        if (metadata.get("namespace") or namespace) == namespace:
            data = mapping(document.get("data")) | mapping(document.get("stringData"))
            found[str(document.get("kind")), str(metadata.get("name"))] = {
                str(key): text_of(value) for key, value in data.items()
            }
    return found


def _job(
    made: Imported,
    name: str,
    document: Values,
    objects: Objects,
    job: Values,
    trigger: Values,
    *templates: Values,
) -> None:
    """Add the job of a document; `templates` are those around its own."""
    template = mapping(job.get("template"))
    pod = mapping(template.get("spec"))
    labels: Values = {}
    for each in (document, *templates, template):
        metadata = mapping(each.get("metadata"))
        labels |= {key: text_of(value) for key, value in mapping(metadata.get("labels")).items()}
        annotations = mapping(metadata.get("annotations"))
        own = {key: value for key, value in annotations.items() if not _KUBECTL.match(key)}
        made.look(name, "metadata.", {**metadata, "annotations": own}, METADATA)
    made.look(name, "job.", job, JOB)
    made.look(name, "pod.", pod, POD)
    security = mapping(pod.get("securityContext"))
    made.look(name, "pod.securityContext.", security, SECURITY)
    containers = [mapping(each) for each in listing(pod.get("containers"))]
    if len(containers) != 1:
        names = ", ".join(str(each.get("name")) for each in containers) or "none"
        made.leave_out(name, f"containers: a job can have only one, but this has {names}")
    if not containers:
        return
    fields = {
        "metadata.namespace": str(mapping(document.get("metadata")).get("namespace") or "default"),
        **{f"metadata.labels['{key}']": str(value) for key, value in labels.items()},
    }
    volumes = listing(pod.get("volumes"))
    container = container_spec(made, name, containers[0], volumes, fields, objects)
    grace = whole(pod.get("terminationGracePeriodSeconds"), _GRACE_S)
    spec = {
        **container,
        "user": container["user"] or user_of(security),
        "kill_grace": f"{grace}s",
        "labels": labels,
        "placement": without_empty(
            {"labels": mapping(pod.get("nodeSelector")), "node": pod.get("nodeName")}
        ),
        **_network(pod),
        **_tasks(made, name, job),
        "timeout": seconds(pod.get("activeDeadlineSeconds")),
        "total_timeout": seconds(job.get("activeDeadlineSeconds")),
        "trigger": trigger,
    }
    if login := mapping(next(iter(listing(pod.get("imagePullSecrets"))), None)).get("name"):
        made.note(name, f"put USER:PASSWORD of its registry: `jobctl secret put {login}`")
        spec["registry_auth"] = f"secret/{login}"
    made.add_or_draft(name, spec)


def _network(pod: Values) -> Values:
    return {
        "network": "host" if is_true(pod.get("hostNetwork")) else None,
        "extra_hosts": [
            f"{host}:{alias.get('ip')}"
            for alias in map(mapping, listing(pod.get("hostAliases")))
            for host in listing(alias.get("hostnames"))
        ],
    }


def _fatal_exit_codes(made: Imported, about: str, job: Values) -> list[Any]:
    codes = []
    for rule in map(mapping, listing(mapping(job.get("podFailurePolicy")).get("rules"))):
        exits = mapping(rule.get("onExitCodes"))
        is_fatal = rule.get("action") == "FailJob" and exits.get("operator") == "In"
        if is_fatal and "backoffLimitPerIndex" not in job:
            codes += listing(exits.get("values"))
        else:
            made.leave_out(
                about, f"podFailurePolicy: this {rule.get('action')} rule has no equivalent"
            )
    return codes


def _tasks(made: Imported, about: str, job: Values) -> Values:
    """Return the keys for the number of pods and for their retries."""
    completions, parallelism = job.get("completions"), job.get("parallelism")
    if parallelism == 0 or completions == 0:
        made.leave_out(
            about, "parallelism or completions is 0, so the job runs nothing until you change it"
        )
    tasks, at_once = whole(completions), whole(parallelism) or 1
    found: Values = {}
    if not tasks and at_once > 1:
        made.note(about, f"parallelism without completions: one of {at_once} must succeed")
        found = {"tasks": at_once, "min_success": 1}
    elif tasks > 1:
        found = {"tasks": tasks, "parallelism": min(at_once, tasks)}
        if job.get("backoffLimitPerIndex") is None:
            found["fail_fast"] = True
    if job.get("completionMode") == "Indexed":
        made.note(about, "the task's index is in JOBD_TASK_INDEX, not in JOB_COMPLETION_INDEX")
    limit = job.get("backoffLimitPerIndex")
    if limit is None:
        limit = whole(job.get("backoffLimit"), _BACKOFF_LIMIT)
        if found:
            made.note(
                about, f"backoffLimit: each task gets {limit} retries, instead of sharing them"
            )
    retry = {"max_attempts": whole(limit) + 1, **_BACKOFF} if whole(limit) else {}
    fatal = without_empty({"no_retry_exit": _fatal_exit_codes(made, about, job)})
    return found | {"retry": retry | fatal}


def _trigger(spec: Values, timezone: str | None) -> Values:
    schedule = text_of(spec.get("schedule")).strip()
    zone = spec.get("timeZone") or timezone
    if prefix := _ZONE.fullmatch(schedule):  # older versions took it
        zone, schedule = prefix.groups()
    when = {"cron": schedule}
    if schedule.startswith("@every "):
        when = {"every": schedule.removeprefix("@every ").strip()}
    found: Values = {
        **when,
        **(zone_of_go(zone) if zone and "cron" in when else {}),
        "overlap": _OVERLAP.get(str(spec.get("concurrencyPolicy", "Allow")), "allow"),
    }
    if deadline := seconds(spec.get("startingDeadlineSeconds")):
        found["starting_deadline"] = deadline
    else:
        found["catchup"] = {"mode": "last", "window": ANY_DELAY}
    if is_true(spec.get("suspend")):
        found["paused"] = True
    return found
