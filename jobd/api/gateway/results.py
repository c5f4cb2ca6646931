"""The gateway's result types, and the `RequestKey` that identifies a repeated write."""

from __future__ import annotations

from typing import NamedTuple

import msgspec

from actors.core.webhook.sender import Manner


class Submitted(NamedTuple):
    """A job that is durably accepted.

    `key` is the idempotency key that makes a repeat safe: the client's own or, when none came, the
    job's id. `replayed` says that an earlier request with that key had made the job.
    """

    job_id: str
    replayed: bool
    key: str
    revision: int


class RequestKey(NamedTuple):
    """What a repeat of a write is known by: whose key (None: none came), and what it said."""

    owner: str
    key: str | None
    body_hash: str


class Written(NamedTuple):
    """A write that holds at `revision`; `replayed`: it was made by an earlier request."""

    revision: int
    replayed: bool
    key: str


class MintedToken(NamedTuple):
    """A token; `text` is shown once, the store keeps only a hash: None when it is a replay."""

    token_id: str
    text: str | None
    written: Written


class Taken(NamedTuple):
    """The result of a webhook: `kind` says what `made` is the id of; "" is nothing (filtered)."""

    kind: str  # job, pipeline, event
    made: str
    name: str  # of the trigger
    revision: int
    replayed: bool
    wait_ms: int
    answer: str = ""  # to be given back as it is: a sender's test that this is its receiver
    manner: Manner = "json"  # how its sender wants to be answered


class StagedBackup(msgspec.Struct, frozen=True):
    """A copy of the node's data at one revision, in a directory on the node's machine.

    Copy the directory elsewhere and then remove it, or download it by its `id`.
    `lacks` is a sentence about the costly or kept results that the copy doesn't have, or is empty.
    """

    path: str
    revision: int
    id: str = ""
    lacks: str = ""
