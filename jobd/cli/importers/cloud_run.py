"""Import Cloud Run jobs from the output of `gcloud run jobs describe NAME --format=export`.

A Cloud Run job runs on demand, as a saved job does. By default it becomes a one-step pipeline,
because scripts start it with `pipeline trigger`, and older nodes have no saved jobs.
"""

from __future__ import annotations

from typing import Any, Final

from actors.core.text.image_names import registry_of
from jobd.cli.importers.container import container_spec
from jobd.cli.importers.imported import Imported, without_empty
from jobd.cli.importers.keys import Keys, noted, refused, same
from jobd.cli.importers.source import (
    listing,
    literal,
    mapping,
    read_yaml,
    seconds,
    text_of,
    whole,
)

EXECUTION: Final[Keys] = {
    "parallelism": same("`parallelism`"),
    "taskCount": same("`tasks`"),
    "template": same("the job"),
}
TASK: Final[Keys] = {
    "containers": same("the container; a job with several containers is left out"),
    "maxRetries": same("`retry`; the default is 3 retries"),
    "timeoutSeconds": same("`timeout`; the default is 10 minutes"),
    "volumes": same("as for a Kubernetes pod"),
    "serviceAccountName": noted(
        "the job has no Google Cloud service account: pass a key as a secret"
    ),
    "nodeSelector": same("`resources.gpu.model`"),
}
ANNOTATIONS: Final[Keys] = {
    "run.googleapis.com/cloudsql-instances": refused("the job has no socket under /cloudsql"),
    "run.googleapis.com/vpc-access-connector": noted("the job uses its node's network"),
    "run.googleapis.com/vpc-access-egress": noted("the job uses its node's network"),
    "run.googleapis.com/network-interfaces": noted("the job uses its node's network"),
    "run.googleapis.com/execution-environment": same(
        "ignored: specific to how Google runs the job"
    ),
    "run.googleapis.com/secrets": refused("secrets from another project must be created in JobD"),
}
_AS_PIPELINE: Final = (
    "this is a pipeline, so CLOUD_RUN_JOB holds the name of its step's job; with --saved, you get "
    "a saved job, whose arguments, variables and tasks you can change for one run"
)
_RETRIES: Final = 3  # Cloud Run's own defaults
_TIMEOUT_S: Final = 600
_LIMITS: Final = {"cpu": "1", "memory": "512Mi"}


def read_cloud_run(text: bytes, *, saved: bool = False) -> Imported:
    """Return a saved job or a pipeline for each job of a file."""
    made = Imported()
    for document in read_yaml(text):
        name = str(mapping(document.get("metadata")).get("name", "job"))
        api = str(document.get("apiVersion"))
        if document.get("kind") != "Job" or "run.googleapis.com" not in api:
            made.leave_out(name, f"a {document.get('kind')} of {api} is not a Cloud Run job")
        elif job := _job(made, name, document):
            made.note(
                name,
                "the file has no schedule: add the cron expression from the Cloud Scheduler job",
            )
            if saved:
                made.add_or_draft(name, job | {"trigger": "manual"})
            else:
                made.note(name, _AS_PIPELINE)
                made.add_or_draft(name, {"jobs": {"run": literal(without_empty(job))}})
    return made


def _job(made: Imported, name: str, document: dict[str, Any]) -> dict[str, Any] | None:
    template = mapping(mapping(document.get("spec")).get("template"))
    execution = mapping(template.get("spec"))
    task = mapping(mapping(execution.get("template")).get("spec"))
    annotations = {
        key: value
        for key, value in mapping(mapping(template.get("metadata")).get("annotations")).items()
        if key in ANNOTATIONS
    }
    made.look(name, "execution.", execution, EXECUTION)
    made.look(name, "task.", task, TASK)
    made.look(name, "annotations.", annotations, ANNOTATIONS)
    containers = [mapping(each) for each in listing(task.get("containers"))]
    if len(containers) != 1:
        made.leave_out(name, f"containers: a job can have only one, but this has {len(containers)}")
    if not containers:
        return None
    given = mapping(containers[0].get("resources"))
    resources = {**given, "limits": {**_LIMITS, **mapping(given.get("limits"))}}
    container = container_spec(
        made, name, {**containers[0], "resources": resources}, listing(task.get("volumes")), {}, {}
    )
    if "@" not in container["image"]:
        made.note(
            name,
            "image: Cloud Run pins the tag when the job is updated; use a digest to do the same",
        )
    if registry_of(container["image"]).endswith(("gcr.io", ".pkg.dev")):
        made.note(
            name,
            "image: a node has no Google identity; for a private image, store USER:PASSWORD in a "
            "secret, and add `registry_auth: secret/NAME`",
        )
    accelerator = text_of(mapping(task.get("nodeSelector")).get("run.googleapis.com/accelerator"))
    if accelerator:
        model = accelerator.removeprefix("nvidia-").replace("-", " ").upper()
        count = container["resources"].get("gpu", 1)
        container["resources"]["gpu"] = {"count": count, "model": model}
    retries = whole(task.get("maxRetries"), _RETRIES)
    return {
        **container,
        "tasks": whole(execution.get("taskCount")) or None,
        "parallelism": whole(execution.get("parallelism")) or None,
        "timeout": seconds(task.get("timeoutSeconds", _TIMEOUT_S)),
        "retry": {"max_attempts": retries + 1} if retries else {},
    }
