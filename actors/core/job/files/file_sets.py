"""The file sets that a spec names: refer to them, and find the nodes that hold them.

Rules:
- A stored spec names only sets and URLs.
- The transaction that stores a spec also refers to its sets, and the transaction that deletes the
  spec drops those references. A set that a user has sent must be durable by then.
- A job waits while every holder of one of its sets is away. If a set has no holder left, the job is
  claimed, and its attempt fails with the reason `files`.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.availability import is_up
from actors.core.files.datasets import as_seen, check_held, contents_of
from actors.core.files.patterns import names_of
from actors.core.files.references import drop, gain, holders_of
from actors.core.job.keeping import why_deleted
from actors.core.records.content import Change
from actors.core.store.txn import Check, Op
from actors.core.store.view import View
from actors.core.text.unmatched import OPTIONAL_RESULTS
from actors.errors import InvalidSpec, Problem
from actors.limits import FILE_SOURCES
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import TERMINAL
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec

_WORTH_BYTES: Final = 1024 * 1024  # jobs with less are spread over the nodes like any others


def keep_files(view: View, owner: str, spec: JobSpec) -> tuple[JobSpec, Change]:
    """Return a spec as it is stored at the key `owner`, and the references to its sets.

    Raises InvalidSpec, and NotFound for an unknown set.
    """
    _check_pod_volumes(spec)
    if not spec.needs_files:
        return spec, Change()
    _check_context(spec)
    # Another job's artifacts are resolved to their set, so they stay available after they expire.
    spec = replace(spec, files=_resolved(view, spec.files))
    # A job's spec has the set of each dataset, but a template only its name (`files/datasets.py`).
    if spec.datasets and keys.kind(owner) == "spec":
        spec = replace(spec, files=tuple(_with_contents(view, each) for each in spec.files))
    return spec, gain(view, owner, spec.file_sets)


def _with_contents(view: View, source: FileSource) -> FileSource:
    """A retry and a step already have their contents, which they keep unless those are lost."""
    if not source.dataset or holders_of(view, source.set):
        return source
    return replace(source, set=contents_of(view, source.dataset))


def check_sent(view: View, spec: JobSpec) -> tuple[Check, ...]:
    """Return the checks that a user's spec names only files that the cluster has stored.

    Raises InvalidSpec, NotFound.
    """
    if not spec.needs_files:
        return ()
    _check_context(spec)
    for source in spec.datasets:
        check_held(view, source.dataset, _with_contents(view, source).set)
    found = _resolved(view, spec.files)
    _check_earlier_jobs(view, spec)
    sent = [each.set for each in found if each.set and not (each.job or each.dataset)]
    if (build := spec.build) is not None:
        sent.append(build.set)
    named = dict.fromkeys(as_seen(view, source.dataset) for source in spec.datasets)
    return (*named, *gain(view, "", sent, sent=True).checks)


def _check_earlier_jobs(view: View, spec: JobSpec) -> None:
    """Refuse artifacts without a file, because the job would run without what it has asked for."""
    if OPTIONAL_RESULTS in spec.ignore:
        return
    for i, source in enumerate(spec.files):
        if source.set or not source.job:
            continue
        sets = (view.get(keys.file_set(each.set)) for each in _of_job(view, source))
        if not any(entry is None or entry.record.files for entry in sets):
            problem = (
                f"the artifacts of job {source.job} contain no file; name a job that has left "
                f"files, or make them optional with `ignore: [{OPTIONAL_RESULTS}]`"
            )
            raise InvalidSpec([Problem(f"$.files[{i}]", 0, 0, problem)])


def drop_files(view: View, owner: keys.Key[JobSpec]) -> tuple[Op, ...]:
    """Return the operations that drop the references of the spec at a key, if there is one."""
    entry = view.get(owner)
    if entry is None or not entry.record.needs_files:
        return ()
    return drop(owner, entry.record.file_sets)


def put_template(view: View, name: str, spec: JobSpec) -> Change:
    """Return the change that stores the spec of a schedule, trigger or hook with its files.

    It has no operations if that spec is stored, with any origin. Raises InvalidSpec, NotFound.
    """
    key = keys.template(name)
    spec, kept = keep_files(view, key, spec)
    entry = view.get(key)
    if entry is not None and replace(entry.record, origin=spec.origin) == spec:
        return Change()
    ops = dict((*drop_files(view, key), *kept.ops, (key, encode(spec))))
    return Change(kept.checks, tuple(ops.items()))


def remove_template(view: View, name: str) -> tuple[Op, ...]:
    """Return the operations that delete the spec of a schedule, trigger or hook."""
    key = keys.template(name)
    return (*drop_files(view, key), (key, None))


def _check_context(spec: JobSpec) -> None:
    if (build := spec.build) is not None and not build.set:
        raise InvalidSpec([Problem("$.build", 0, 0, unsent(build.context))])


def _check_pod_volumes(spec: JobSpec) -> None:
    """The parser allows a Pod only relative volumes, which jobctl turns into `files`."""
    if spec.placement.pool is not None and spec.backend.get("volumes"):
        problem = "a node can't read a relative volume; submit the spec with jobctl, or use `files`"
        raise InvalidSpec([Problem("$.volumes", 0, 0, problem)])


def unsent(path: str) -> str:
    """Return why a node refuses a path in `files` or `build`."""
    return (
        f"{path} is a path on your machine, which a node can't read; submit the spec with jobctl "
        "or the client library, or upload the files to POST /filesets and write {set: DIGEST}"
    )


def numbered(source: FileSource, *indexes: int) -> str:
    """Return the target for the artifacts of one of several tasks: a folder with its number."""
    names = (*names_of(source.target), *map(str, indexes), *names_of(source.artifact))
    return ("/" if source.target.startswith("/") else "") + "/".join(names)


def _resolved(view: View, sources: tuple[FileSource, ...]) -> tuple[FileSource, ...]:
    found: list[FileSource] = []
    for i, source in enumerate(sources):
        if source.set or source.url or source.dataset or source.git or source.secret:
            found.append(source)
        elif problem := _problem(view, source):
            raise InvalidSpec([Problem(f"$.files[{i}]", 0, 0, problem)])
        else:
            found += _of_job(view, source)
    if len(found) > FILE_SOURCES:
        problem = (
            f"with one entry for each task, there are {len(found)} entries; the limit is "
            f"{FILE_SOURCES} (FILE_SOURCES)"
        )
        raise InvalidSpec([Problem("$.files", 0, 0, problem)])
    return tuple(found)


def _problem(view: View, source: FileSource) -> str:
    """Return why a source without a set can't be resolved, or an empty text if it can."""
    if source.source:
        return unsent(source.source)
    if source.step and not source.job:
        return "only a step of a pipeline can use another step; name a job instead"
    job = view.get(keys.job(source.job))
    if job is not None and job.record.state not in TERMINAL:
        return (
            f"job {source.job} has not finished; run `jobctl job wait {source.job}` first, queue "
            "both jobs in one workspace (--workspace), or make them steps of a pipeline"
        )
    if next(_of_job(view, source), None) is None:
        whose = "job" if source.task is None else f"task {source.task} of job"
        gone = why_deleted(view, source.job, "artifacts")
        why = f"they were {gone}" if gone else "it left none, or they have expired"
        spec = view.get(keys.spec(source.job))
        from_folder = (
            "; if its node has kept its folder, get the files with "
            f"`jobctl job download {source.job} --folder`, and send them"
        )
        if spec is not None and spec.record.artifacts is None:
            why = f"it ran without `artifacts` or --get{from_folder}"
        elif not gone and job is not None and job.record.state != "succeeded":
            why += from_folder
        return f"{whose} {source.job} has no artifacts: {why}"
    return ""


def _of_job(view: View, source: FileSource) -> Iterator[FileSource]:
    if source.task is not None:
        if (one := view.get(keys.artifacts(source.job, source.task))) is not None:
            yield replace(source, set=one.record.set)
        return
    for key, entry in view.scan(keys.artifacts_of(source.job)):
        if entry.record.tasks == 1:
            yield replace(source, set=entry.record.set)
        else:
            task = int(keys.last(key))
            yield replace(source, set=entry.record.set, task=task, target=numbered(source, task))


class Holders(NamedTuple):
    """Where a job's files are.

    `best` are the nodes that hold the most bytes of them, if that is worth a preference. If
    `away` is not empty, the job waits for one of those nodes.
    """

    best: frozenset[str] = frozenset()
    away: tuple[str, ...] = ()


def holders_for(view: View, spec: JobSpec) -> Holders:
    """Return which nodes hold the files of a job."""
    held_bytes: dict[str, int] = {}
    for digest in spec.file_sets:
        entry = view.get(keys.file_set(digest))
        if entry is None:
            continue
        holders = holders_of(view, digest)
        if holders and not any(is_up(view, node) for node in holders):
            return Holders(away=holders)
        for node in holders:
            held_bytes[node] = held_bytes.get(node, 0) + entry.record.size_bytes
    most = max(held_bytes.values(), default=0)
    if most < _WORTH_BYTES:
        return Holders()
    return Holders(frozenset(node for node, size in held_bytes.items() if size == most))


def lacking_bytes(view: View, spec: JobSpec, node: str) -> int:
    """Return the size of those of a job's sets that a node doesn't hold."""
    entries = (view.get(keys.file_set(digest)) for digest in set(spec.file_sets))
    return sum(
        each.record.size_bytes for each in entries if each and node not in each.record.holders
    )
