"""Decide which jobs an isolated job may start.

Rules:
- A child is a command or a Python job on a node, and is isolated whatever its spec says.
- It gets no secret, dataset, repository, bucket or `cwd` that its parent lacks. It may get uploaded
  files, public URLs, and the artifacts of its parent's other children.
- It can't push other work aside: it is urgent, preempts or cancels only if its parent does.
- A call by name goes to an isolated function of the parent's own app, and gets that function's
  settings, since the deployer has chosen them.
- Its idempotency key is never taken for that of a job without isolation.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from actors.core.job.apps.deployed import find_function
from actors.core.job.waiting.priority import URGENT
from actors.core.job.work import Work, load_job
from actors.core.python.app_name import APP
from actors.core.spec.job_types.python import is_warm_class
from actors.core.store.view import View
from actors.errors import Forbidden
from actors.model import keys
from actors.model.job import Job
from actors.model.job_files import FileSource
from actors.model.spec import PROCESS_TYPES, JobSpec


def is_child(job: Job, parent_id: str) -> bool:
    """Return whether a job was submitted by another job."""
    return job.cause is not None and (job.cause.kind, job.cause.id) == ("job", parent_id)


def as_isolated_child(view: View, spec: JobSpec, parent_id: str) -> JobSpec:
    """Return the spec of an isolated job's child. Raises Forbidden, NotFound."""
    if (parent := load_job(view, parent_id)) is None:
        raise Forbidden("the job that made this request has been deleted")
    if spec.trigger.defines:
        raise Forbidden("an isolated job can't create a schedule or a trigger")
    if spec.workspace is not None:
        raise Forbidden("an isolated job can't start a job in a workspace")
    if spec.priority >= URGENT > parent.spec.priority:
        raise _lacks("an urgent priority")
    key = spec.idempotency_key and f"isolated/{spec.idempotency_key}"
    if spec.app_call is not None:
        _check_function(view, spec, parent)
        return replace(spec, idempotency_key=key, source="")
    if spec.type not in PROCESS_TYPES or spec.placement.pool or spec.user:
        raise Forbidden(
            "an isolated job can start only commands and Python jobs, without a pool or a `user`"
        )
    for lacking in _beyond(view, spec, parent):
        raise _lacks(lacking)
    spec = replace(spec, isolated=True, confined=parent.spec.confined)
    return replace(spec, idempotency_key=key, source="")  # the text lacks the key


def may_call_server(view: View, job_id: str, server: JobSpec) -> bool:
    """Return whether an isolated job may call the server that has this template.

    It may call only the isolated classes of its own app.
    """
    app = server.labels.get(APP)
    return bool(is_warm_class(server) and server.isolated and app and app == _app_of(view, job_id))


def _app_of(view: View, job_id: str) -> str | None:
    """Return an isolated job's app. A label counts only if no job can have chosen it."""
    while (work := load_job(view, job_id)) is not None and work.spec.isolated:
        if work.spec.app_call is not None:
            return work.spec.app_call.app
        if (cause := work.job.cause) is None or cause.kind not in ("job", "retry"):
            return work.spec.labels.get(APP)
        job_id = cause.id
    return None


def _lacks(thing: str) -> Forbidden:
    return Forbidden(
        f"an isolated job can't give its child {thing}, which it lacks itself",
        remedy="Add the same setting to the parent's spec.",
    )


def _check_function(view: View, spec: JobSpec, parent: Work) -> None:
    call, own = spec.app_call, parent.spec.app_call
    assert call is not None, "the spec is a call by name"
    if own is None or own.app != call.app:
        raise Forbidden("an isolated job can call by name only the functions of its own app")
    deployed = find_function(view, call)
    if deployed.function.private or not deployed.template.isolated:
        raise Forbidden(
            f"an isolated job can't call {call.function}, which isn't isolated",
            remedy="Give the function or its app `isolated=True`, and deploy the app again.",
        )


def _beyond(view: View, spec: JobSpec, parent: Work) -> Iterator[str]:
    """Yield the settings of a child that its parent lacks."""
    own = parent.spec
    yield from (f"the secret {name}" for name in spec.secret_names if name not in own.secret_names)
    for source in spec.files:
        if lacking := _foreign_source(view, source, parent):
            yield lacking
    places = {each.to for each in own.artifacts.uploads} if own.artifacts else set()
    for upload in spec.artifacts.uploads if spec.artifacts else ():
        if upload.to not in places:
            yield f"an upload to {upload.to}"
    if spec.cwd not in (None, own.cwd):
        yield f"the cwd {spec.cwd}"
    # A child can push other work aside only as far as its parent can.
    if spec.preempt and not (own.preempt and spec.priority <= own.priority):
        yield f"`preempt` at priority {spec.priority}"
    for limit in spec.concurrency:
        if limit.on_limit == "cancel_running" and limit not in own.concurrency:
            yield f"`cancel_running` for the key {limit.key}"


def _foreign_source(view: View, source: FileSource, parent: Work) -> str:
    own = parent.spec.files
    if source.dataset and all(each.dataset != source.dataset for each in own):
        return f"the dataset {source.dataset}"
    if source.git and all(each.git != source.git for each in own):
        return f"the repository {source.git}"
    is_public = source.url.lower().startswith(("http://", "https://"))
    if source.url and not is_public and all(each.url != source.url for each in own):
        return f"the files at {source.url}"
    if source.job and all(each.job != source.job for each in own):
        other = view.get(keys.job(source.job))
        if other is None or not is_child(other.record, parent.job_id):
            return f"the artifacts of job {source.job}"
    return ""
