"""Handlers for /datasets: list, create, download and delete datasets."""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.files import datasets
from actors.core.files.references import holders_of
from actors.core.store.view import View
from actors.core.text.valid_names import valid_name
from actors.errors import Conflict
from actors.model import keys
from actors.model.dataset import Dataset
from actors.model.ids import ID_RE
from actors.model.job import TERMINAL
from actors.model.job_files import ArtifactRecord
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.views.file_views import DatasetPage, DatasetView

Digest = Annotated[str, msgspec.Meta(pattern="^[0-9a-f]{64}$", max_length=64)]
Digests = Annotated[list[Digest], msgspec.Meta(min_length=1, max_length=limits.FILE_MISSING)]

ROUTES: Final = Routes()


class DatasetBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The job whose artifacts become the dataset. Without a `task`, all tasks count."""

    job: Annotated[str, msgspec.Meta(pattern=f"^{ID_RE.pattern}$")]
    task: Annotated[int, msgspec.Meta(ge=0, lt=limits.TASKS)] | None = None


class DatasetChunksBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The contents that are being downloaded, and the digests of the next chunks."""

    set: Digest
    digests: Digests


def name_in_path(call: Call[Any, Any]) -> str:
    """Return the dataset that a request names. Raises InvalidInput."""
    name = call.path("name")
    return valid_name(name, "dataset")


def _shown(view: View, name: str, dataset: Dataset) -> DatasetView:
    nodes = sorted(name_of(view, node) for node in holders_of(view, dataset.set))
    return DatasetView(
        name=name,
        set=dataset.set,
        files=dataset.files,
        size_bytes=dataset.size_bytes,
        nodes=nodes,
        lost=not nodes,
        updated_at=stamp(dataset.updated_ms),
    )


@ROUTES.add("GET", "/datasets", "read", "List datasets", returns=DatasetPage)
async def list_datasets(call: Call[ListQuery, None]) -> Reply:
    """List the datasets, with their sizes and the nodes that hold them."""
    view = call.gateway.view
    page = page_of(call, keys.DATASETS, lambda name, entry: _shown(view, name, entry.record))
    return Reply(DatasetPage(*page))


@ROUTES.add("GET", "/datasets/{name}", "read", "Get a dataset", returns=DatasetView)
async def get_dataset(call: Call[ReadQuery, None]) -> Reply:
    """Get a dataset's size, and the nodes that hold it."""
    view, name = call.gateway.view, name_in_path(call)
    return Reply(_shown(view, name, datasets.find(view, name).record))


@ROUTES.add(
    "PUT",
    "/datasets/{name}",
    "run",
    "Make a dataset from a job's artifacts",
    returns=DatasetView,
    errors=("conflict", "node_unreachable"),
)
async def put_dataset(call: Call[ChangeQuery, DatasetBody]) -> Reply:
    """Create or replace a dataset with the artifacts of a job. They stay where they are.

    The tasks of a fan-out each get a numbered folder, and one node gathers their files. Repeat the
    request while the error is `busy`.
    """
    gateway, name, job_id = call.gateway, name_in_path(call), call.body.job
    await gateway.barrier()
    missing = 0
    if call.body.task is None and (by_task := _of_fan_out(gateway.view, job_id)):
        missing = next(iter(by_task.values())).tasks - sum(bool(r.files) for r in by_task.values())
        record = await gateway.datasets.join(by_task)
        await gateway.barrier()  # another node may have recorded the set
    else:
        record = await gateway.job_files.record(job_id, call.body.task or 0)
    shown = _shown(gateway.view, name, await gateway.datasets.name_artifacts(name, record))
    return Reply(msgspec.structs.replace(shown, missing_tasks=missing))


def _of_fan_out(view: View, job_id: str) -> dict[int, ArtifactRecord]:
    """Return the artifacts of each task, or nothing for a single job. Raises Conflict."""
    job = view.get(keys.job(job_id))
    if job is not None and job.record.tasks > 1 and job.record.state not in TERMINAL:
        remedy = "Wait for it to finish, or choose a task."
        raise Conflict(f"job {job_id} has not finished", remedy=remedy)
    records = view.scan(keys.artifacts_of(job_id))
    return {int(keys.last(key)): entry.record for key, entry in records if entry.record.tasks > 1}


@ROUTES.add("DELETE", "/datasets/{name}", "run", "Delete a dataset", status=204)
async def delete_dataset(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a dataset. Jobs and runs that were already accepted keep its contents."""
    return Reply(revision=await call.gateway.datasets.delete(name_in_path(call)))


@ROUTES.add(
    "POST",
    "/datasets/{name}/chunks",
    "run",
    "Download chunks of a dataset",
    returns=bytes,
    produces="application/octet-stream",
    errors=("conflict", "node_unreachable"),
)
async def read_dataset_chunks(call: Call[ReadQuery, DatasetChunksBody]) -> Reply:
    """Download a bundle with the first of these chunks of a dataset's file set."""
    view, name, digest = call.gateway.view, name_in_path(call), call.body.set
    datasets.check_held(view, name, datasets.contents_of(view, name))
    datasets.check_unchanged(view, name, [digest])
    bundle = await call.gateway.job_files.chunks(digest, call.body.digests)
    return Reply(bundle, headers={"Content-Disposition": "attachment"})
