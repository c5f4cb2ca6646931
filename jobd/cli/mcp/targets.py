"""Find and describe the job, pipeline run or step that an assistant refers to."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Literal, NamedTuple

from actors import limits
from actors.core.spec.document import read_document
from actors.core.spec.form import AS_WRITTEN
from actors.errors import Forbidden, JobdError
from actors.model.ids import is_id
from jobd.cli.base.failure import Failure
from jobd.cli.base.job_lookup import look_up
from jobd.cli.mcp.call import ToolCall
from jobd.cli.mcp.responses import brief
from jobd.client.endpoints import Ops
from jobd.client.short_ids import id_with_end


class Target(NamedTuple):
    """A job, a run, or a step that has neither. Such a step has the `id` of its run."""

    kind: Literal["job", "run", "step"]
    id: str
    view: Mapping[str, Any]

    @property
    def is_finished(self) -> bool:
        """Whether the state is final."""
        return self.view["state"] not in ("scheduled", "waiting", "pending", "running")


def full_id(call: ToolCall, text: str, *kinds: str) -> str:
    """Return the id for an id or a short id of one of these kinds. Raises Failure for a name."""
    if is_id(text):
        return text
    for kind in kinds:
        with suppress(Forbidden):  # a narrow token can't search
            if found := call.client.run(id_with_end(kind, text)):
                return found
    raise Failure(
        f"{text!r} is not an id",
        remedy="Give a full id. list_jobs finds jobs, and status finds a pipeline's runs.",
    )


def find(call: ToolCall, reference: str) -> Target:
    """Resolve an id, RUN/STEP or RUN/STEP/INDEX. Raises Failure."""
    id_, slash, name = reference.removeprefix("job/").removeprefix("run/").partition("/")
    if slash and not name:
        remedy = "Add a step's name, or remove the slash if you mean the whole run."
        raise Failure(f"{reference!r} names no step", remedy=remedy)
    id_ = full_id(call, id_, "run") if name else full_id(call, id_, "job", "run")
    if not name:
        # The likelier kind comes first, because a miss searches the history.
        for kind in ("run", "job") if call.is_narrow else ("job", "run"):
            if view := call.client.find(Ops.get_job(id_) if kind == "job" else Ops.get_run(id_)):
                return Target("job" if kind == "job" else "run", id_, view)
        raise Failure(f"there is no job or run {id_} that this token can see")
    graph = call.client.call(Ops.get_run(id_))["graph"]
    step = next((each for each in graph if each["name"] == name), None)
    if step is None:
        return _job(call, look_up(call, f"{id_}/{name}"))
    if step["job"]:
        return _job(call, step["job"])
    return find(call, step["run"]) if step["run"] else Target("step", id_, step)


def _job(call: ToolCall, job_id: str) -> Target:
    return Target("job", job_id, call.client.call(Ops.get_job(job_id)))


def job_with_log(call: ToolCall, target: Target) -> Mapping[str, Any]:
    """Return the job itself. For a run or a map step, return a failed job, or else the newest."""
    if target.kind == "job":
        return target.view
    step = target.view["name"] if target.kind == "step" else None
    steps = target.view.get("graph", [])
    if failed := [each for each in steps if each["state"] == "failed" and not each["continued"]]:
        return job_with_log(call, find(call, f"{target.id}/{failed[0]['name']}"))
    for state in ("failed", None):
        for job in call.items(Ops.list_jobs(run=target.id, state=state)):
            if step in (None, (job["step"] or "").partition("/")[0]):
                return call.client.call(Ops.get_job(job["id"]))
    raise Failure(
        f"the {target.kind} {step or target.id} has no job of its own, and so no log",
        remedy="get_job shows its state.",
    )


def described(call: ToolCall, target: Target, task: int = 0) -> dict[str, Any]:
    """Return the state, followed by the fields that may be large. A job's spec is left out."""
    large = {"graph": list(map(brief, target.view.get("graph", ())))}
    large |= {field: target.view.get(field, []) for field in ("outputs", "inputs")}
    small = {**target.view, **dict.fromkeys((*large, "spec", "revision", "definition"))}
    shown = {"kind": target.kind, **brief(small), **brief(large)}
    if target.kind == "job" and (target.is_finished or task):
        if target.view["tasks"] > 1:
            shown["output_of_task"] = task
        shown |= _output(call, target, task)
    return shown


def spec_of(call: ToolCall, target: Target) -> dict[str, Any]:
    """Return a job's spec in the form that run_job takes, if the token may see it."""
    if not target.view.get("spec"):
        return {}
    try:
        text = call.client.call(Ops.get_job_source(target.id))["source"]
        return {"spec": read_document(text.encode(), "", AS_WRITTEN).value}
    except JobdError:  # as YAML, a large input can exceed the limits of a spec
        return {"normalized_spec": target.view["spec"]}


def _output(call: ToolCall, job: Target, task: int) -> dict[str, Any]:
    try:
        for file in call.client.call(Ops.list_artifacts(job.id))["items"]:
            if file["task"] == task and file["size_bytes"] > limits.MCP_OUTPUT_BYTES:
                command = f"jobctl job output {job.id} --task {task}"
                return {"no_output": f"it has {file['size_bytes']} bytes; `{command}` prints it"}
        return {"output": call.client.call(Ops.get_output(job.id, task=task))}
    except (JobdError, ValueError) as error:  # the job's state is useful even so
        return {"no_output": str(error)}
