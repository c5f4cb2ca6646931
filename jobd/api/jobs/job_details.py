"""Handlers for a job's attempts, output and output files, and for explaining its state."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from actors import addresses
from actors.core.cluster.heartbeat import DISK_LOW, DISK_SHORT, DISK_STAYS_LOW, ENGINE_AWAY
from actors.core.cluster.node_names import name_of
from actors.core.job import output_of, text_of_output
from actors.core.job.files.moves import awaited_by
from actors.core.placement import ENGINE_DISK_FULL
from actors.core.python.tags import file_of_output
from actors.core.scheduling.explain import explain
from actors.core.scheduling.waiting import spec_of
from actors.core.store.view import View
from actors.core.text.sizes import size_text
from actors.errors import InvalidInput, JobdError, NotFound
from actors.execution.moving.move_keeper import FindMoves
from actors.model import keys
from jobd.api.history.callers import own_job
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.large_output import in_one_piece, large_output, result_file
from jobd.api.jobs.live_sentences import with_live_sentences
from jobd.api.jobs.pools import waits_in
from jobd.api.jobs.slot_reasons import slot_reasons
from jobd.api.jobs.withheld_files import check_may_download, check_may_see_output
from jobd.api.routing.call import Call, File, Pieces, Reply
from jobd.api.routing.cursor import make_cursor, read_number
from jobd.api.routing.declaration import Routes
from jobd.api.routing.file_pieces import pieces_from
from jobd.api.routing.query import ListQuery, Number, ReadQuery, TaskIndex
from jobd.api.routing.route import JSON
from jobd.api.view_builders.jobs import attempts_of, find_job, job_view, output_files_of
from jobd.api.views.job_views import ArtifactPage, AttemptPage, AttemptView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


_WAITING: Final = ("pending", "waiting")

# With these conditions, a node still starts some jobs.
_STILL_STARTS: Final = (DISK_LOW, DISK_STAYS_LOW, DISK_SHORT, ENGINE_AWAY, ENGINE_DISK_FULL)

ROUTES: Final = Routes()


class TaskQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which task of a fan-out."""

    task: TaskIndex = 0


class FileQuery(TaskQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which part of a file to download."""

    offset: Number = 0

    def rest_of(self, size_bytes: int) -> int:
        """Return the number of bytes after the offset. Raises InvalidInput."""
        if self.offset > size_bytes:
            raise InvalidInput(f"the offset is beyond the file's {size_bytes} bytes")
        return size_bytes - self.offset


@ROUTES.add(
    "GET",
    "/jobs/{id}/attempts",
    "read",
    "List a job's attempts",
    returns=AttemptPage,
    subject=own_job,
)
async def list_attempts(call: Call[ListQuery, None]) -> Reply:
    """List the attempts of all of a job's tasks."""
    job_id = call.path("id")
    view = await view_of(call.gateway, job_id)
    entry = find_job(view, job_id)
    limit, after = call.query.limit, read_number(call.query)
    items: list[AttemptView] = []
    for attempt in attempts_of(view, job_id, entry.record, after):
        if len(items) >= limit and attempt.task != items[-1].task:
            return Reply(AttemptPage(items, make_cursor(str(attempt.task), call.query)))
        items.append(attempt)
    return Reply(AttemptPage(items, None))


@ROUTES.add("GET", "/jobs/{id}/explain", "read", "Explain a job's state", returns=dict[str, Any])
async def explain_job(call: Call[ReadQuery, None]) -> Reply:
    """Explain a job's state and what it is waiting for. `home` is the job's owner node.

    A node is `irrelevant` if it doesn't meet the job's requirements, and another node does.
    A reason with the code `slot` has the `phase` that the job's slot reports, or `stuck`.
    """
    job_id, gateway = call.path("id"), call.gateway
    view = await view_of(gateway, job_id)
    job = job_view(view, job_id, find_job(view, job_id))
    words: dict[str, Any] = {"display_name": job.display_name, "sentence": job.sentence}
    if view is not gateway.view:  # it ended long ago, and waits for nothing
        return Reply(words | (explain(view, job_id, (), call.clock()) or {}))
    found = words | explanation_of(gateway, job_id)
    _mark_irrelevant(found.get("nodes", []))
    found["home"] = gateway.cluster.home_of(keys.job(job_id))
    if found["state"] == "running":
        found["reasons"] += await _waiting_in_pool(gateway, job_id)
        found["reasons"] += await _waiting_for_datasets(gateway, job_id)
        found["reasons"] += await _waiting_for_state(gateway, job_id)
        found["reasons"] += await slot_reasons(gateway, job_id, found["reasons"])
    found["sentence"] = (await with_live_sentences(gateway, [job]))[0].sentence
    return Reply(found)


def explanation_of(gateway: Gateway, job_id: str) -> dict[str, Any]:
    """Explain a job that is in the store, for `job why` and the queue alike."""
    found = gateway.explain(job_id)
    if found["state"] in _WAITING:
        found["reasons"] = _held_by_the_node(gateway) or found["reasons"]
    return found


def _mark_irrelevant(nodes: list[dict[str, Any]]) -> None:
    unfit = [
        node
        for node in nodes
        if any(each["permanent"] and each["code"] != "cordoned" for each in node["reasons"])
    ]
    if len(unfit) < len(nodes):
        for node in unfit:
            node["irrelevant"] = True


async def _waiting_for_state(gateway: Gateway, job_id: str) -> list[dict[str, Any]]:
    """The nodes that are fetching the job's saved state."""
    view, reasons = gateway.view, []
    attempts = view.scan(keys.attempts_of(job_id))
    for node in sorted({entry.record.node for key, entry in attempts if awaited_by(view, key)}):
        text = f"node {name_of(view, node)} is fetching the job's saved state"
        with suppress(JobdError):
            got = await gateway.job_folders.ask(node, FindMoves(job_id), addresses.MOVES)
            if got.total_bytes:
                text += f": {size_text(got.done_bytes)} of {size_text(got.total_bytes)}"
        reasons.append({"code": "fetching", "message": text, "node": node})
    return reasons


async def _waiting_for_datasets(gateway: Gateway, job_id: str) -> list[dict[str, Any]]:
    """The datasets that nodes have to unpack or check before they can start the job."""
    reasons = []
    for node, wait in (await gateway.datasets.waits_of(job_id)).items():
        work = f"unpacking the dataset {wait.dataset} ({wait.percent}%); later jobs will reuse it"
        if wait.percent is None:
            work = f"checking that the dataset {wait.dataset} is unchanged"
        text = f"node {name_of(gateway.view, node)} is {work}"
        reasons.append({"code": "unpacking", "message": text, "node": node})
    return reasons


async def _waiting_in_pool(gateway: Gateway, job_id: str) -> list[dict[str, Any]]:
    """What the job, or the first of its tasks, waits for after it was handed over to its pool."""
    spec = spec_of(gateway.view, job_id)
    pool = spec.placement.pool
    waits = await waits_in(gateway, pool, job_id) if pool is not None else []
    if not waits:
        return []
    who = ""
    if spec.fanned_out:
        who = f"task {waits[0].task} {'and others are' if len(waits) > 1 else 'is'} "
    text = f"{who}waiting in pool {pool}: {waits[0].message}"
    return [{"code": "pool_wait", "message": text, "pool": pool}]


def _held_by_the_node(gateway: Gateway) -> list[dict[str, Any]]:
    """What keeps the only node from starting anything: with that, nothing else is the reason."""
    if sum(node.state == "up" for node in gateway.cluster.nodes()) > 1:
        return []
    return [
        {"code": held.type, "message": held.message}
        for held in gateway.node().conditions
        if held.type not in _STILL_STARTS
    ]


@ROUTES.add(
    "GET",
    "/jobs/{id}/output",
    "read",
    "Get a job's output",
    returns=Any,
    etag=True,
    errors=("node_unreachable",),
    subject=own_job,
)
async def get_output(call: Call[FileQuery, None]) -> Reply | File | Pieces:
    """Return the JSON output of a job, or of one of its tasks."""
    job_id, task = call.path("id"), call.query.task
    view = await view_of(call.gateway, job_id)
    entry, output = view.get(keys.output(job_id, task)), output_of(view, job_id, task)
    if entry is None:
        raise NotFound(
            f"task {task} of job {job_id} has no output",
            remedy="an output is stored only if the task writes to $JOBD_OUTPUT and succeeds",
        )
    if output is None:
        raise NotFound(
            f"the output of task {task} of job {job_id} was rejected",
            remedy="the rejected output is kept: see `jobctl job output-files JOB output`",
        )
    await check_may_see_output(call, task)
    text = text_of_output(view, job_id, task, output)
    if text is None:
        return await _file(call, view, output.size_bytes, JSON)
    if name := file_of_output(text):
        digest, file = await result_file(call.gateway, job_id, task, name)
        pieces = call.gateway.job_files.read(digest, file, call.query.offset)
        return Pieces(pieces, JSON, call.query.rest_of(file.size_bytes))
    if offset := call.query.offset:
        return Pieces(in_one_piece(text[offset:]), JSON, call.query.rest_of(len(text)))
    return Reply(text, etag=entry.revision)


@ROUTES.add(
    "GET",
    "/jobs/{id}/artifacts",
    "read",
    "List a job's output files",
    returns=ArtifactPage,
    subject=own_job,
)
async def list_artifacts(call: Call[ReadQuery, None]) -> Reply:
    """List a job's output files: outputs that were too large to store inline, or were invalid.

    For the `artifacts` of its spec, see `GET /jobs/{id}/files`.
    """
    view = await view_of(call.gateway, call.path("id"))
    return Reply(ArtifactPage(output_files_of(view, call.path("id")), None))


@ROUTES.add(
    "GET",
    "/jobs/{id}/artifacts/{name}",
    "read",
    "Download an output file",
    returns=bytes,
    produces="application/octet-stream",
    errors=("node_unreachable",),
    subject=own_job,
)
async def get_artifact(call: Call[FileQuery, None]) -> File | Pieces:
    """Return the contents of an output file."""
    job_id, name = call.path("id"), call.path("name")
    view = await view_of(call.gateway, job_id)
    for found in output_files_of(view, job_id):
        if (found.name, found.task) == (name, call.query.task):
            await check_may_download(call)
            return await _file(call, view, found.size_bytes, "application/octet-stream", name)
    raise NotFound(f"job {job_id} has no output file {name!r}")


async def _file(
    call: Call[FileQuery, None], view: View, size_bytes: int, content_type: str, name: str = ""
) -> File | Pieces:
    offset, rest_bytes = call.query.offset, call.query.rest_of(size_bytes)
    found = await large_output(call.gateway, view, call.path("id"), call.query.task, offset)
    if isinstance(found, Path):
        if not offset:
            return File(found, content_type, name)
        found = pieces_from(found, offset)
    return Pieces(found, content_type, rest_bytes, name)
