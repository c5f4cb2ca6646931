"""Judge what a recovery from a worker would lose, and what a restore has lost."""

from __future__ import annotations

from collections.abc import Collection, Container
from typing import Final, NamedTuple

from actors.core.cluster.node_names import name_of
from actors.core.files.datasets import dataset_of
from actors.core.files.references import holders_of
from actors.core.files.restore import workers_with
from actors.core.job.files.workspace import workspace_of
from actors.core.retention.future_work import backup_worker, missed_work, work_at_risk, work_needing
from actors.core.security.recovery import is_sealed, recovery_of
from actors.core.store.view import View
from actors.model import keys

_NAMED: Final = 100


class Recoverability(NamedTuple):
    """Whether a recovery key exists and opens a voter's keys, and what the workers could restore.

    `workers` has the work at risk by each worker's name, beginning with the backup. `missed` has
    the work that each has missed while it was offline.
    """

    has_key: bool
    is_sealed: bool
    workers: dict[str, list[str]]
    has_topics: bool = False  # only voters have their records
    missed: dict[str, list[str]] = {}
    voters_datasets: tuple[str, ...] = ()  # that no worker has


def recoverability(view: View, voters: Collection[str]) -> Recoverability | None:
    """Return the facts that decide whether a worker could replace a voter, or None without a CA."""
    if view.get(keys.AUTHORITY) is None:
        return None
    if recovery_of(view) is None:
        return Recoverability(False, False, {})
    backup = backup_worker(view, voters)
    nodes = {keys.last(key) for key, _ in view.scan(keys.NODES)}
    others = sorted(nodes.difference(voters), key=lambda node: (node != backup, node))
    at_risk = work_at_risk(view, others, voters)
    workers = {name_of(view, node): sorted(at_risk[node]) for node in others}
    has_topics = view.count("topic") > 0
    missed = {name_of(view, node): sorted(set(missed_work(view, node))) for node in others}
    datasets = tuple(
        keys.last(key)
        for key, entry in view.scan(keys.DATASETS)
        if all(node in voters for node in holders_of(view, entry.record.set))
    )
    sealed = is_sealed(view, voters)
    return Recoverability(True, sealed, workers, has_topics, missed, datasets)


def lacking_sets(view: View, marked: Container[str]) -> list[str]:
    """Return sentences that name the work and the datasets whose files are lost, with repairs."""
    used = dict.fromkeys(key.split("/")[1] for key, _ in view.scan(keys.FILE_REFERENCES))
    repairs: dict[str, str] = {}
    others = 0
    for digest in used:
        if digest not in marked and not workers_with(view, digest):
            found = dict(work_needing(view, digest))
            if name := dataset_of(view, digest):
                found[f"dataset {name}"] = f"run `jobctl dataset push {name} FOLDER`"
            repairs |= found
            others += not found
    jobs_last = sorted(repairs, key=lambda name: (name.startswith("job "), name))
    sentences = [f"the files of {name} are missing: {repairs[name]}" for name in jobs_last[:_NAMED]]
    if len(repairs) > _NAMED:
        sentences.append(f"further work whose files are missing: {len(repairs) - _NAMED}")
    if others:
        sentences.append(f"missing file sets of finished work, such as artifacts: {others}")
    return sentences


def lacking_workspaces(view: View) -> list[str]:
    """Return a sentence about the workspaces, which no backup contains, if there are any."""
    ids = (keys.last(key) for key, _ in view.scan(keys.WORKSPACES))
    known = filter(None, (workspace_of(view, workspace_id) for workspace_id in ids))
    if not (
        nodes := sorted({name_of(view, workspace.node) for workspace in known if workspace.node})
    ):
        return []
    return [
        f"the backup lacks the workspaces on {', '.join(nodes)}: an adopted worker brings its own "
        "back; from any other node, move `work/workspace-*` into the new data directory before "
        "you start it"
    ]
