"""Apply the spec of a job that runs once.

The node decides whether the spec is unchanged (`actors/core/job/applied.py`). A job gets a mark
only if it may outlast the command: if it waits for a time, or if it is a script, which can register
functions.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar
from urllib.parse import urlencode

from actors.errors import Forbidden
from actors.model.mark import APPLIED_HEADER
from actors.model.notice import Notice
from jobd.api.base.project_header import project_headers
from jobd.cli.apply.applied import (
    Applied,
    canonical_text,
    digest_of,
    operation_on,
    written_digest,
    written_values,
)
from jobd.cli.apply.definition import note_node_warnings
from jobd.cli.apply.leftovers import is_waiting, registrations, starts_job
from jobd.cli.base.client import Client
from jobd.cli.base.ending import shown_id
from jobd.cli.base.output import items_of, note
from jobd.cli.specs.documents import Document, relative_paths, values_of, warn_about
from jobd.client.endpoints import Endpoint, Ops
from jobd.client.operation import Operation, as_it_is, json_body

if TYPE_CHECKING:
    from jobd.client.json_views import AcceptedJson, JobJson


T = TypeVar("T")
_NAMESAKES: Final = 20  # the newest jobs of a name that are considered
_LISTED: Final = 500  # the namesakes that fit in a header; with more, a spec replaces none
_CODE_KEYS: Final = ("module", "code", "modules", "files")
_RESOLVED_KEYS: Final = ("cwd", "volumes", "placement")  # relative paths tie these to a checkout


def mark_id(values: dict[str, Any]) -> str:
    """Return `job/NAME:SPEC:CODE`, with the digests of a spec and of a script's code."""
    code = digest_of([values.get(key) for key in _CODE_KEYS]) if values.get("type") == "js" else ""
    return f"job/{values['name']}:{digest_of(values)}:{code}"


def apply_job(client: Client, marks: Applied, document: Document) -> dict[str, Any]:
    """Submit a job unless it has been submitted. Raises Conflict if it has failed."""
    values = values_of(document)
    name, id_ = values["name"], mark_id(values)
    marked = marks.mark(id_).made.split()
    job_id, is_new = _submit(client, marks, document)
    marks.jobs[id_] = job_id
    if values.get("trigger") or values.get("type") == "js":
        older = [each for each in marked if each != job_id]
        if older and is_new:  # a registration that hasn't changed still names its first job
            older = sorted(set(older) & set(registrations(client).values()))
        with suppress(Forbidden):  # running a job needs no scope but `run`
            marks.put(id_, " ".join([job_id, *older]), document)
    if is_new and not marks.refusal:
        _note_namesakes(client, marks, document)
    if is_new and values.get("trigger"):  # the name now stands for a job that waits for its time
        for replaced in marks.dropped(name):
            marks.delete(replaced)
            note(f"{document.place}: this replaces {replaced}, which is now deleted")
    result = "created" if is_new else "unchanged"
    return {"result": result, "name": name, "id": job_id, "file": document.place}


def plan_job(client: Client, marks: Applied, document: Document) -> dict[str, Any]:
    """Return a job's plan, which says whether `apply_job` would find its spec unchanged."""
    return dict(client.call(_applying(Ops.plan_job, marks, document)))


def _submit(client: Client, marks: Applied, document: Document) -> tuple[str, bool]:
    """Return a spec's job, and whether it is new. Only a node of 0.9.0 needs the key."""
    key = f"apply-{digest_of(values_of(document))}"
    request = _applying(Ops.submit_job, marks, document).with_key(key)
    answer = client.call(request.reading(as_it_is))
    accepted: AcceptedJson = json_body(answer)
    is_new = answer.headers.get("Idempotent-Replayed") != "true"
    if is_new:
        note_node_warnings(document, [each | {"line": 0} for each in accepted.get("warnings", ())])
    return accepted["id"], is_new


def _applying(endpoint: Endpoint[T], marks: Applied, document: Document) -> Operation[T]:
    """A spec succeeds the last one of its name and project, unless the files have namesakes."""
    claim, namesakes = marks.claim_for(document), marks.namesakes(document)
    place = claim.project.repository or claim.project.folder
    facts = {
        "set": marks.name,
        "relative": _relative_digest(document, place if namesakes else ""),
        "file": digest_of([place, Path(document.file).name]) if len(namesakes) <= _LISTED else "",
        "written": written_digest(document),
        "namesakes": " ".join(namesakes[:_LISTED]),
    }
    headers = project_headers(claim) | {APPLIED_HEADER: urlencode(facts)}
    return endpoint(body=canonical_text(values_of(document))).with_headers(headers)


def _relative_digest(document: Document, place: str) -> str:
    """Return the digest of a spec with its relative paths as written, or "" if it has none."""
    written = written_values(document)
    if not relative_paths(written):
        return ""
    return digest_of(
        [place, values_of(document) | {key: written.get(key) for key in _RESOLVED_KEYS}]
    )


def _note_namesakes(client: Client, marks: Applied, document: Document) -> None:
    """Say what a new job runs beside, although you may have meant to replace it."""
    name = values_of(document)["name"]
    replaced = {job for jobs in marks.dropped_jobs(name).values() for job in jobs}
    for job in _earlier(client, marks, name) if marks.names[name] == 1 else ():
        if is_waiting(job) and job["id"] not in replaced:
            text = f"job {shown_id(job['id'])} has the same name, and waits too"
            warn_about(document, Notice("namesake", text, "cancel it if this spec replaces it"))
    for id_ in {f"schedule/{name}", f"trigger/{name}"} - marks.contained - {*marks.dropped(name)}:
        if starts_job(client.find(operation_on("get", id_)) or {}):
            text = f"{id_} stays as it is, because these files didn't create it"
            remedy = "To replace it with a saved job, add `trigger: manual` and apply with --adopt."
            warn_about(document, Notice("namesake", text, remedy))


def _earlier(client: Client, marks: Applied, name: str) -> list[JobJson]:
    """Return the newest jobs of a name that were submitted directly, and before this command."""
    jobs = items_of(client.call(Ops.list_jobs(name=name, limit=_NAMESAKES)), "job")
    direct = [job for job in jobs if not job["cause"] or job["cause"]["kind"] == "job"]
    return [job for job in direct if not job["retry_of"] and job["id"] not in marks.jobs.values()]
