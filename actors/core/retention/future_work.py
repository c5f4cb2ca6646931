"""The file sets that future work needs, and the worker that keeps copies of them for a recovery.

Future work is a schedule, trigger, hook, pipeline, app or module, or an unfinished job or run. It
needs the sets that it names, except datasets. A run also needs its steps' artifacts.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final, NamedTuple

from actors.core.cluster.availability import is_up
from actors.core.dag.definition import plan_of
from actors.core.files.references import holders_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.run import RUN_TERMINAL

_TEMPLATE_OWNERS: Final = ("schedule", "trigger", "hook")


class FutureWork(NamedTuple):
    """Something that needs a file set, and how to repair it if the set is lost."""

    name: str
    repair: str


def work_needing(view: View, digest: str) -> Iterator[FutureWork]:
    """Yield the future work that needs a set."""
    for key, _ in view.scan(keys.file_references_of(digest)):
        if work := _work_of(view, key.split("/", 2)[2], digest):
            yield work


def _work_of(view: View, owner: str, digest: str) -> FutureWork | None:
    kind, name, *_ = owner.split("/")
    match kind:
        case "template":
            return FutureWork(_template_name(view, name), "run `jobctl apply` with its file again")
        case "definition" if plan := plan_of(view, name):
            pipeline = view.get(keys.pipeline(plan.spec.name))
            if pipeline is not None and pipeline.record.definition == name:
                repair = "run `jobctl apply` with its file again"
                return FutureWork(f"pipeline {plan.spec.name}", repair)
            repair = "start new runs with `jobctl start`"
            return FutureWork(f"an earlier version of pipeline {plan.spec.name}", repair)
        case "app":
            return FutureWork(f"app {name}", "run `jobctl app deploy` again")
        case "module":
            return FutureWork(f"module {name}", f"run `jobctl module put {name}` again")
        case "spec":
            return _unfinished_job(view, name, digest)
        case "result" if (job := view.get(keys.job(name))) and job.record.run:
            run = view.get(keys.run(job.record.run))
            if run is not None and run.record.state not in RUN_TERMINAL:
                repair = f"cancel it, and run `jobctl start {run.record.pipeline}`"
                return FutureWork(f"run {job.record.run}", repair)
    return None


def _template_name(view: View, name: str) -> str:
    owners = (kind for kind in _TEMPLATE_OWNERS if view.get(f"{kind}/{name}"))
    return f"{next(owners, 'template')} {name}"


def _unfinished_job(view: View, job_id: str, digest: str) -> FutureWork | None:
    job = view.get(keys.job(job_id))
    spec = view.get(keys.spec(job_id)) if job and job.record.state not in TERMINAL else None
    if spec is None:
        return None
    is_context = spec.record.build is not None and spec.record.build.set == digest
    if not is_context and all(each.dataset for each in spec.record.files if each.set == digest):
        return None
    return FutureWork(f"job {job_id} ({spec.record.name})", "cancel it, and submit it again")


def backup_worker(view: View, voters: Collection[str]) -> str:
    """Return the worker that keeps the copies, or "" if there is none.

    In a cluster with a recovery key, this *backup* is the oldest worker that is up and isn't being
    drained.
    """
    authority = view.get(keys.AUTHORITY)
    if authority is None or authority.record.recovery is None:
        return ""

    def is_remote(node: str) -> bool:
        certificate = view.get(keys.certificate(node))
        return certificate is None or not certificate.record.request.local

    staying = (keys.last(key) for key, entry in view.scan(keys.NODES) if not entry.record.drain)
    workers = (node for node in staying if node not in voters and is_up(view, node))
    # Workers with a local listener come first, because `--from` can reach them.
    return min(workers, key=is_remote, default="")


def is_backed_up_by(view: View, digest: str, node: str, voters: Collection[str]) -> bool:
    """Return whether a node should keep a copy of a set for a recovery.

    The backup copies each needed set that a user has sent, or that no other worker holds. It never
    makes room for these copies at the cost of a job, and gives them up before a job lacks room.
    """
    is_backup = node not in voters and node == backup_worker(view, voters)
    return is_backup and _depends_on(view, digest, node, voters) and _is_needed(view, digest)


def work_at_risk(
    view: View, workers: Collection[str], voters: Collection[str]
) -> dict[str, set[str]]:
    """Return the names of the work that would lack files after a recovery from each worker."""
    at_risk: dict[str, set[str]] = {worker: set() for worker in workers}
    for key, entry in view.scan(keys.FILE_SETS):
        digest = keys.last(key)
        lacking = [node for node in workers if node not in entry.record.holders]
        if lacking and _depends_on(view, digest, lacking[0], voters):
            names = {work.name for work in work_needing(view, digest)}
            for worker in lacking:
                at_risk[worker] |= names
    return at_risk


def missed_work(view: View, worker: str) -> Iterator[str]:
    """Yield the future work that was created or changed since a worker went offline."""
    session = view.get(keys.session(worker))
    if session is None or session.record.state == "up":
        return
    for kind in ("template", "pipeline", "app", "module", "secret"):
        rows = view.scan(f"{kind}/")
        for name in (keys.last(key) for key, entry in rows if entry.revision > session.revision):
            yield _template_name(view, name) if kind == "template" else f"{kind} {name}"
    for hook, found in view.scan(keys.HOOKS):
        if found.record.updated_ms > session.record.since_ms:
            yield f"hook {keys.last(hook)}"
    for key, job in view.scan(keys.JOBS):
        spec = None if job.record.state in TERMINAL else view.get(keys.spec(keys.last(key)))
        if spec is not None and spec.revision > session.revision:
            yield f"job {keys.last(key)} ({spec.record.name})"


def essential_sets(view: View, node: str) -> set[str]:
    """Return the sets that belong into a node's backup without files.

    These are the needed sets that users have sent. The other sets are artifacts, which a worker
    brings along when it is adopted.
    """
    return {
        keys.last(key)
        for key, entry in view.scan(keys.FILE_SETS)
        if node in entry.record.holders
        and entry.record.copies == "majority"
        and _is_needed(view, keys.last(key))
    }


def _depends_on(view: View, digest: str, worker: str, voters: Collection[str]) -> bool:
    """Return whether a set survives a recovery from a worker only if that worker has it."""
    entry = view.get(keys.file_set(digest))
    if entry is None or entry.record.idle_since_ms:
        return False
    others = (node for node in holders_of(view, digest) if node != worker)
    return entry.record.copies == "majority" or all(node in voters for node in others)


def _is_needed(view: View, digest: str) -> bool:
    return any(work_needing(view, digest))
