"""The `datasets` section of both clients."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from actors.errors import Incomplete, NotFound
from actors.model.notice import Notice
from jobd.api.views.file_views import DatasetPage, DatasetView
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, Work, pages
from jobd.client.jobs import JobLike, id_of
from jobd.client.json_value import json_of
from jobd.client.operation import Operation
from jobd.client.verb import Section, listing, verb
from jobd.files.outcomes import Pushed
from jobd.files.transfer import Progress
from jobd.notices import report

C = TypeVar("C")


class Datasets(Section[C]):
    """Large folders that stay on a node. Jobs use them as `files: [{"dataset": name}]`."""

    @verb
    def push(
        self,
        name: str,
        folder: str | os.PathLike[str],
        *,
        node: str = "",
        progress: Progress | None = None,
        follow_links: bool = False,
    ) -> Flow[Pushed]:
        """Create or replace a dataset, and send only the parts that its node lacks.

        With `follow_links`, each symbolic link is replaced with its target.
        A new dataset needs a `node` if the cluster has several. Other threads call `progress` with
        the phase, the bytes done and the total. Raises InvalidInput, TooLarge, NodeUnreachable, and
        Conflict if another push has replaced the dataset meanwhile.
        """
        from jobd.client.transfers import push_dataset

        pushed: Pushed = yield Work(
            lambda call: push_dataset(
                call, name, Path(folder), node, progress, follow_links=follow_links
            )
        )
        return pushed

    @verb
    def create(self, name: str, job: JobLike, *, task: int | None = None) -> Flow[DatasetView]:
        """Create or replace a dataset with the artifacts of a job, or of one `task`.

        Each task of a fan-out gets a numbered folder. Raises NotFound, and Busy if their files are
        still on their way to one node after the client's timeout. Call it again in that case.
        If tasks of a failed job are missing, it creates the dataset and raises Incomplete.
        """
        made = yield from create_dataset(name, id_of(job), task)
        yield from check_dataset(made, id_of(job))
        return made

    @verb
    def get(self, name: str) -> Operation[DatasetView]:
        """Return a dataset's size and nodes. Raises NotFound."""
        return _get(name)

    @listing
    def list(self) -> Items[DatasetView]:
        """Yield the datasets by name."""
        return pages(Ops.list_datasets(), DatasetPage)

    @verb
    def download(
        self, name: str, to: str | os.PathLike[str], *, progress: Progress | None = None
    ) -> Flow[DatasetView]:
        """Download a dataset into a new folder. Call it again to resume an interrupted download.

        Raises NotFound, Conflict, NodeUnreachable.
        """
        from jobd.client.transfers import pull_dataset

        found: DatasetView = yield _get(name)
        yield Work(lambda call: pull_dataset(call, name, found.set, Path(to), progress))
        return found

    @verb
    def delete(self, name: str) -> Operation[None]:
        """Delete a dataset. Jobs that were already accepted keep its contents. Raises NotFound."""
        return Ops.delete_dataset(name)


def create_dataset(name: str, job_id: str, task: int | None) -> Flow[DatasetView]:
    """Make a dataset from artifacts, for both the library and `jobctl`."""
    body = json_of({"job": job_id, "task": task})
    made: DatasetView = yield Ops.put_dataset(name, body=body).into(DatasetView)
    if made.missing_tasks:
        text = f"the dataset lacks {made.missing_tasks:,} of the tasks, which have no artifacts"
        remedy = "if you need them, retry the job and create the dataset again"
        report(Notice("incomplete_dataset", text, remedy))
    return made


def check_dataset(made: DatasetView, job_id: str) -> Flow[None]:
    """Raise Incomplete if a new dataset lacks tasks. A successful job's spec has allowed that."""
    if not made.missing_tasks:
        return
    with suppress(NotFound):
        if (yield Ops.get_job(job_id))["state"] == "succeeded":
            return
    text = f"dataset/{made.name} was created, but is incomplete"
    raise Incomplete(text, remedy="Retry the job, and create the dataset again.", result=made)


def _get(name: str) -> Operation[DatasetView]:
    return Ops.get_dataset(name).into(DatasetView)
