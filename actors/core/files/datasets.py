"""Datasets: names for file sets that stay on their holders, so that jobs go to the data.

Rules:
- A dataset refers to its set, and is written only after a node holds that set.
- A push replaces only the contents that the name had when the push began.
- A job or a run gets the current contents when it is accepted, and refers to them itself. So
  replacing or deleting a dataset doesn't affect it. Templates keep only the name.
- A job runs only on a node that holds all of its datasets. If a dataset is gone or has no holder
  left, any node may claim the job, and the attempt fails with the reason `files`.
"""

from __future__ import annotations

from collections.abc import Container, Iterable

from actors import limits
from actors.core.files.references import drop, gain, holders_of
from actors.core.store.txn import Check, Txn, absent, at
from actors.core.store.view import Entry, View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.dataset import Dataset


def no_such_dataset(name: str) -> NotFound:
    """Return the error for a name that no dataset has."""
    return NotFound(
        f"there is no dataset {name}",
        remedy="`jobctl dataset list` shows the datasets, and `jobctl dataset push` creates one.",
    )


def find(view: View, name: str) -> Entry[Dataset]:
    """Return a dataset's record. Raises NotFound."""
    entry = view.get(keys.dataset(name))
    if entry is None:
        raise no_such_dataset(name)
    return entry


def contents_of(view: View, name: str) -> str:
    """Return the digest of a dataset's set, or an empty text if there is no such dataset."""
    entry = view.get(keys.dataset(name))
    return "" if entry is None else entry.record.set


def as_seen(view: View, name: str) -> Check:
    """Return the check that a view has a dataset's latest contents."""
    entry = view.get(key := keys.dataset(name))
    return absent(key) if entry is None else at(key, entry.revision)


def check_held(view: View, name: str, digest: str) -> None:
    """Raise NotFound unless some node holds these contents of a dataset."""
    if not digest:
        raise no_such_dataset(name)
    if not holders_of(view, digest):
        raise NotFound(
            f"the dataset {name} is lost, because no node of the cluster has it any more",
            remedy=f"Send it again with `jobctl dataset push {name} FOLDER`.",
        )


def check_count(view: View, name: str) -> None:
    """Raise Conflict if this name would be one dataset too many."""
    if view.get(keys.dataset(name)) is None and view.count("dataset") >= limits.DATASETS:
        raise Conflict(
            f"the cluster already has {limits.DATASETS} datasets (DATASETS)",
            remedy="Remove one with `jobctl dataset delete`.",
        )


def check_unchanged(view: View, name: str, expected: Iterable[str]) -> None:
    """Raise Conflict unless a dataset has one of the expected contents.

    A push thus never overwrites a change that was made after it began.
    """
    if (now := contents_of(view, name)) not in expected:
        raise Conflict(
            f"the dataset {name} was {'replaced' if now else 'deleted'} during this transfer",
            remedy="Check `jobctl dataset list`, and repeat the command if you still want it.",
        )


def put(view: View, name: str, dataset: Dataset) -> Txn:
    """Return the transaction that creates or replaces a dataset. Raises Conflict, NotFound."""
    check_count(view, name)
    return name_set(view, name, dataset)


def name_set(view: View, name: str, dataset: Dataset) -> Txn:
    """Like `put`, but regardless of the number of datasets. Raises NotFound."""
    key = keys.dataset(name)
    old, gained = view.get(key), gain(view, key, [dataset.set])
    dropped = () if old is None else drop(key, [old.record.set])
    ops = dict((*dropped, *gained.ops, (key, encode(dataset))))
    checks = (as_seen(view, name), *gained.checks)
    return Txn(checks, tuple(ops.items()), now_ms=dataset.updated_ms)


def delete(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes a dataset. Raises NotFound."""
    key, old = keys.dataset(name), find(view, name)
    return Txn((at(key, old.revision),), ((key, None), *drop(key, [old.record.set])), now_ms=now_ms)


def dataset_of(view: View, digest: str) -> str:
    """Return the first dataset that has a set as its contents, or an empty text."""
    first = next(iter(view.scan(keys.file_reference(digest, keys.DATASETS))), None)
    return "" if first is None else keys.last(first[0])


def needs_only(view: View, digest: str, nodes: Container[str]) -> bool:
    """Return whether a set's datasets, if any, are all artifacts of jobs that these nodes ran."""
    references = view.scan(keys.file_reference(digest, keys.DATASETS))
    named = (find(view, keys.last(key)).record for key, _ in references)
    return all(each.is_from_job and each.node in nodes for each in named)
