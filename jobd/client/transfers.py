"""Connect the uploads and the datasets of `jobd.files` to a client. Load it only for a transfer."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import Any

from actors import limits
from actors.core.files.patterns import Patterns
from actors.errors import Conflict, Forbidden, InvalidInput, NotFound
from actors.model.notice import Notice
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.flow import Call
from jobd.client.operation import body_of
from jobd.client.workspace_runs import Sender, with_all_sets
from jobd.files.answers import Answers, Use, by_path
from jobd.files.choosing.ignore import CREDENTIALS
from jobd.files.env_files import with_env_files
from jobd.files.local_paths import artifact_paths
from jobd.files.outcomes import Pushed
from jobd.files.outputs import EarlierJobs
from jobd.files.sizes import some_of
from jobd.files.sources import Source, prepare
from jobd.files.transfer import Progress
from jobd.files.upload import upload
from jobd.notices import ignoring, mention, report_once


def with_uploaded_sets(
    values: Any, start: Path, uploads: bool, call: Call, resumed: str = "", use: Use = None
) -> Any:
    """Return the values of a spec with file sets, which are only computed unless `uploads`."""
    with ignoring(values):
        values = with_env_files(values, start, report_once)
        sender = Sender(
            call, partial(_send, call, uploads), not uploads, answers=Answers(by_path(use))
        )
        return with_all_sets(values, start, earlier_jobs(call, resumed), sender)


def earlier_jobs(call: Call, resumed: str) -> EarlierJobs:
    """Look up the jobs whose artifacts a spec uses."""

    @cache
    def artifacts_of(job_id: str) -> list[str]:
        try:
            job = call(Ops.get_job(job_id))
        except (Forbidden, InvalidInput, NotFound):
            return _top_artifacts(call, job_id)
        paths = artifact_paths(job["spec"])
        if job["tasks"] > 1:  # each task has a numbered folder
            paths += [f"[0-9]*/{path}" for path in paths]
        return paths

    return EarlierJobs(artifacts_of, resumed)


def _top_artifacts(call: Call, job_id: str) -> list[str]:
    """Return the outermost paths of artifacts that have outlived their job's record."""
    try:
        files = call(Ops.list_job_files(job_id, limit=limits.LIST_ITEMS))["items"]
    except (Forbidden, InvalidInput, NotFound):  # the node explains this when it gets the spec
        return []
    return Patterns(file["path"] for file in files).roots()


def push_dataset(
    call: Call,
    name: str,
    folder: Path,
    node: str,
    progress: Progress | None,
    *,
    follow_links: bool = False,
) -> Pushed:
    """Create or replace a dataset with the contents of a folder."""
    from jobd.files.dataset_push import push  # it would slow down every job that sends files

    def request(step: str, node_id: str, body: Any) -> Any:
        path = (name, node_id) if node_id else (name,)
        return call(endpoint_named(step)(*path, body=body))

    return push(request, folder, node, progress, follow_links=follow_links)


def pull_dataset(
    call: Call, name: str, digest: str, folder: Path, progress: Progress | None
) -> None:
    """Download the contents of a dataset into a new folder."""
    from jobd.files.downloads.dataset_download import download_dataset

    def read(digests: Sequence[str]) -> Any:
        wanted = {"set": digest, "digests": digests}
        return call(Ops.read_dataset_chunks(name, body=wanted).reading(body_of))

    download_dataset(read, digest, folder, progress)


def _send(call: Call, uploads: bool, source: Source) -> str:
    prepared = prepare(source)
    for omission in prepared.omissions(is_dry_run=not uploads):
        mention(f"{source.written}: {omission}")
    if private := prepared.left_out.get(CREDENTIALS):  # a program has no start line that names them
        text = f"files that may contain credentials are not sent: {some_of(private)}"
        remedy = "list them in .jobdignore, and use `env_file` or secrets if the job needs them"
        report_once(Notice("private_files_left_out", text, remedy))
    if uploads:
        upload(SetUploads(call), prepared)
    for notice in prepared.notices:
        report_once(notice)
    return prepared.packed.summary.digest


class SetUploads:
    """The operations of an upload, as an `UploadPort`."""

    def __init__(self, call: Call) -> None:
        self._call = call

    def send_set(self, digest: str, bundle: bytes, times: str) -> Mapping[str, Any]:
        """Like `put_set`, with chunks that the node may lack. `times` names one of the chunks."""
        with suppress(Conflict, NotFound):  # the pin has expired, or the node awaits its upgrade
            return self._call(Ops.send_file_set(digest, body=bundle, times=times or None))
        return self.put_set(digest)

    def put_set(self, digest: str) -> Mapping[str, Any]:
        """Pin a set, and return its state with the chunks that are missing."""
        return self._call(Ops.put_file_set(digest))

    def add_chunks(self, digest: str, bundle: bytes) -> None:
        """Send chunks. If the set isn't pinned at this node, do nothing."""
        with suppress(Conflict):
            self._call(Ops.add_chunks(digest, body=bundle))

    def put_times(self, digest: str, times: bytes) -> None:
        """Replace the modification times of a stored set."""
        self._call(Ops.put_file_times(digest, body=times))
