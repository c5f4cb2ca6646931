"""Give all attempts of a job, and all steps of a run, the same commit of each Git ref.

Only a node that runs an attempt needs access to the repository. So the first attempt resolves the
ref, and records the commit in its outermost run, or else in its job. The first record wins.
"""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from actors import limits
from actors.core.job.origin.starter import runs_around
from actors.core.store.txn import Txn, at
from actors.core.store.view import Entry, View
from actors.errors import NotFound, TooLarge
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Job
from actors.model.job_files import FileSource
from actors.model.run import Run
from actors.model.spec import JobSpec


def commit_of(view: View, job_id: str, source: FileSource) -> str:
    """Return the commit that a job must get, or "" if it is undecided. Raises NotFound."""
    if not source.follows_ref:
        return source.ref
    commits: dict[str, str] = _owner(view, job_id)[1].record.commits or {}
    return commits.get(ref_name(source), "")


def with_commits(view: View, spec: JobSpec, job: Job) -> JobSpec:
    """Return the spec of a job, which may be new, with commits instead of the decided refs."""
    if not any(each.follows_ref for each in spec.files):
        return spec
    above = _owner_above(view, job)
    commits: dict[str, str] = (above[1].record if above else job).commits or {}
    files = (replace(e, ref=commits.get(ref_name(e), e.ref)) if e.git else e for e in spec.files)
    return replace(spec, files=tuple(files))


def pin_commit(view: View, job_id: str, source: FileSource, commit: str, now_ms: int) -> Txn | None:
    """Return the transaction that records a ref's first commit. Raises NotFound, TooLarge."""
    if commit_of(view, job_id, source):
        return None
    key, entry = _owner(view, job_id)
    commits = (entry.record.commits or {}) | {ref_name(source): commit}
    if len(encode(commits)) > limits.GIT_COMMITS_BYTES:
        raise TooLarge(
            f"the Git refs of a job or a run can have {limits.GIT_COMMITS_BYTES} bytes in total "
            "(GIT_COMMITS_BYTES); name commits instead, or clone in your script"
        )
    pinned = encode(replace(entry.record, commits=commits))
    return Txn((at(key, entry.revision),), ((key, pinned),), now_ms=now_ms)


def commits_of_run(view: View, run: Run) -> dict[str, str]:
    """Return the commits that a run's steps get."""
    *_, outermost = runs_around(view, run)
    return outermost.commits


def ref_name(source: FileSource) -> str:
    """Return the key under which a ref's commit is recorded."""
    return f"{source.git}#{source.ref or 'HEAD'}"


def _owner(view: View, job_id: str) -> tuple[str, Entry[Any]]:
    job = view.get(keys.job(job_id))
    if job is None:
        raise NotFound(f"job {job_id} has been deleted")
    return _owner_above(view, job.record) or (keys.job(job_id), job)


def _owner_above(view: View, job: Job) -> tuple[str, Entry[Any]] | None:
    if job.parent and view.get(keys.job(job.parent)):
        return _owner(view, job.parent)
    owner: tuple[str, Entry[Any]] | None = None
    run_id = job.run
    while run_id and (run := view.get(keys.run(run_id))):
        owner, run_id = (keys.run(run_id), run), run.record.of_run
    return owner
