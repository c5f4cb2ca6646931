"""Apply the spec of a job that runs once.

The spec's digest is the request's idempotency key, so a token doesn't start it twice within
`IDEMPOTENCY_TTL_S`. A job gets a mark only if it may outlast the command: if it waits for a time,
or if it is a script, which can register functions.
"""

from __future__ import annotations

import hashlib
import json
from contextlib import suppress
from typing import Any, Final

from actors.errors import Forbidden
from actors.model.notice import Notice
from jobd.cli.apply.applied import Applied, operation_on
from jobd.cli.apply.definition import note_node_warnings
from jobd.cli.apply.leftovers import is_waiting, registrations, starts_job
from jobd.cli.base.client import Client
from jobd.cli.base.ending import shown_id
from jobd.cli.base.output import items_of, note
from jobd.cli.specs.documents import Document, values_of, warn_about
from jobd.client.endpoints import Ops
from jobd.client.operation import as_it_is, json_body

_NAMESAKES: Final = 20  # the newest jobs of a name that are considered
_CODE_KEYS: Final = ("module", "code", "modules", "files")


def mark_id(values: dict[str, Any]) -> str:
    """Return `job/NAME:SPEC:CODE`, with the digests of a spec and of a script's code."""
    code = _digest([values.get(key) for key in _CODE_KEYS]) if values.get("type") == "js" else ""
    return f"job/{values['name']}:{_digest(values)}:{code}"


def apply_job(client: Client, marks: Applied, document: Document) -> dict[str, Any]:
    """Submit a job unless it has been submitted, and say if it runs again."""
    values = values_of(document)
    name, id_ = values["name"], mark_id(values)
    marked = marks.mark(id_).made.split()
    earlier = [] if marks.refusal else _earlier(client, marks, name)
    if values.get("trigger") and (twin := _waiting_twin(client, document, earlier)):
        job_id, is_new = twin, False
    else:
        job_id, is_new = _submit(client, marks, document, earlier)
        job_id = marked[0] if marked and not is_new else job_id
    marks.jobs[id_] = job_id
    if values.get("trigger") or values.get("type") == "js":
        older = [each for each in marked if each != job_id]
        if older and is_new:  # a registration that hasn't changed still names its first job
            older = sorted(set(older) & set(registrations(client).values()))
        with suppress(Forbidden):  # running a job needs no scope but `run`
            marks.put(id_, " ".join([job_id, *older]), document)
    if is_new and not marks.refusal:
        _note_namesakes(client, marks, document, earlier)
    elif earlier and earlier[0]["id"] != job_id and marks.names[name] == 1:
        note(
            f"{document.place}: this spec was submitted as job {job_id} in the last day, so it "
            f"doesn't run again, although job {earlier[0]['id']} with its name came later",
            f"  To run it, use `jobctl retry {job_id}`.",
        )
    if is_new and values.get("trigger"):  # the name now stands for a job that waits for its time
        for replaced in marks.dropped(name):
            marks.delete(replaced)
            note(f"{document.place}: this replaces {replaced}, which is now deleted")
    result = "created" if is_new else "unchanged"
    return {"result": result, "name": name, "id": job_id, "file": document.place}


def _submit(
    client: Client, marks: Applied, document: Document, earlier: list[dict[str, Any]]
) -> tuple[str, bool]:
    """Return a spec's job, and whether it is new. A reverted edit needs a new job and key."""
    values = values_of(document)
    key = first_key = f"apply-{_digest(values)}"
    while True:
        answer = client.call(Ops.submit_job(body=_text(values)).with_key(key).reading(as_it_is))
        accepted = json_body(answer)
        job_id = accepted["id"]
        if answer.headers.get("Idempotent-Replayed") != "true":
            unplaced = [warning | {"line": 0} for warning in accepted.get("warnings", ())]
            note_node_warnings(document, unplaced)
            return job_id, True
        after = f"{first_key}-{job_id}"
        if key == after or not _was_replaced(client, marks, values, job_id, earlier):
            return job_id, False  # the spec's own `idempotency` gives the same job for any key
        key = after


def _was_replaced(
    client: Client,
    marks: Applied,
    values: dict[str, Any],
    job_id: str,
    earlier: list[dict[str, Any]],
) -> bool:
    """Return whether a later edit has cancelled a waiting job, or taken over its registrations."""
    if not earlier:
        return False
    if values.get("trigger") and not marks.mark(mark_id(values)).made:
        job = client.find(Ops.get_job(job_id))
        return job is not None and job["state"] == "cancelled" and not job["started_at"]
    newest = earlier[0]["id"]
    is_dropped = any(newest in jobs for jobs in marks.dropped_jobs(values["name"]).values())
    return is_dropped and newest in registrations(client).values()


def _waiting_twin(client: Client, document: Document, earlier: list[dict[str, Any]]) -> str:
    """Return the job of this spec that still waits. It may be older than any idempotency key."""
    if not (waiting := [job["id"] for job in earlier if is_waiting(job)]):
        return ""
    spec = client.call(Ops.plan_job(body=document.text))["spec"]
    return next((each for each in waiting if client.call(Ops.get_job(each))["spec"] == spec), "")


def _note_namesakes(
    client: Client, marks: Applied, document: Document, earlier: list[dict[str, Any]]
) -> None:
    """Say what a new job repeats, or runs beside although you may have meant to replace it."""
    name, place = values_of(document)["name"], document.place
    replaced = {job for jobs in marks.dropped_jobs(name).values() for job in jobs}
    if ran := next((job for job in earlier if job["started_at"]), None):
        note(
            f"{place}: {name} runs again; it last ran as job {shown_id(ran['id'])}",
            "  To save a job without running it, give it `trigger: manual`.",
        )
    for job in earlier if marks.names[name] == 1 else ():
        if is_waiting(job) and job["id"] not in replaced:
            text = f"job {shown_id(job['id'])} has the same name, and waits too"
            warn_about(document, Notice("namesake", text, "cancel it if this spec replaces it"))
    for id_ in {f"schedule/{name}", f"trigger/{name}"} - marks.contained - {*marks.dropped(name)}:
        if starts_job(client.find(operation_on("get", id_)) or {}):
            text = f"{id_} stays as it is, because these files didn't create it"
            remedy = "To replace it with a saved job, add `trigger: manual` and apply with --adopt."
            warn_about(document, Notice("namesake", text, remedy))


def _earlier(client: Client, marks: Applied, name: str) -> list[dict[str, Any]]:
    """Return the newest jobs of a name that were submitted directly, and before this command."""
    jobs = items_of(client.call(Ops.list_jobs(name=name, limit=_NAMESAKES)), "job")
    direct = [job for job in jobs if not job["cause"] or job["cause"]["kind"] == "job"]
    return [job for job in direct if not job["retry_of"] and job["id"] not in marks.jobs.values()]


def _text(values: Any) -> bytes:
    """Comments, the order of keys and the choice of YAML or JSON don't count as content."""
    return json.dumps(values, sort_keys=True, ensure_ascii=False, separators=(",", ":")).encode()


def _digest(values: Any) -> str:
    return hashlib.sha256(_text(values)).hexdigest()[:32]
