"""`jobctl stream consume --group`: a group member that prints records and commits their offsets.

It commits each page before reading the next, so it can accept a new assignment immediately.
"""

from __future__ import annotations

import os
import secrets
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from actors.errors import Conflict, JobdError, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note, warn
from jobd.client.endpoints import Endpoint, Ops
from jobd.client.lost_data import removed_records

if TYPE_CHECKING:
    from jobd.client.json_views import GroupDetailJson, ShareJson


T = TypeVar("T")
_HEARTBEAT_S: Final = 3.0  # a third of the default lease
_IDLE_S: Final = 0.25  # between two looks while there is nothing to print


class _Member:
    """A member over HTTP."""

    def __init__(self, client: Client, topic: str, group: str) -> None:
        self.id = f"jobctl-{os.getpid()}-{secrets.token_hex(4)}"
        self._client = client
        self._member = topic, group, self.id
        self._generation = 0

    @contextmanager
    def joined(self) -> Iterator[None]:
        """Be a member within; a thread keeps the lease while a slow reader holds up the output."""
        self._join()
        is_over = threading.Event()
        threading.Thread(target=self._keep_lease, args=(is_over,), daemon=True).start()
        try:
            yield
        finally:
            is_over.set()
            with suppress(JobdError):  # then its lease expires
                self._client.call(Ops.leave_group(*self._member))

    def shares(self) -> list[ShareJson]:
        """Give up what is no longer assigned, and return the rest with its committed offsets."""
        while True:
            try:
                assignment = self._send(Ops.send_heartbeat)
            except NotFound:
                self._join()
                continue
            if assignment["generation"] == self._generation:
                return assignment["partitions"]
            self._generation = assignment["generation"]

    def commit(self, number: int, offset: int) -> None:
        """Commit an offset, or say that the partition is lost."""
        try:
            self._send(Ops.commit_offsets, offsets=[{"partition": number, "offset": offset}])
        except Conflict as refusal:
            note(f"jobctl: {refusal.message}")

    def _join(self) -> None:
        joined = self._client.call(Ops.join_group(*self._member, body={"start_from": "earliest"}))
        self._generation = joined["generation"]

    def _keep_lease(self, is_over: threading.Event) -> None:
        while not is_over.wait(_HEARTBEAT_S):
            with suppress(JobdError):  # `shares` meets the same
                self._send(Ops.send_heartbeat)

    def _send(self, endpoint: Endpoint[T], **body: Any) -> T:
        body["generation"] = self._generation
        return self._client.persist(endpoint(*self._member, body=body))


def consume_in_group(
    client: Client, topic: str, group: str, limit: int | None, *, follow: bool
) -> None:
    """Print this member's records up to the ends that it first sees; with `follow`, without end."""
    from actors.core.topic.damage import offsets_text
    from jobd.cli.streams.stream_pages import read_page

    if sys.__stdout__ is None:
        raise Failure(
            "standard output is closed, so the records would be committed without being read",
            remedy="Redirect the output, or move the group with `jobctl stream reset`.",
            exit_code=USAGE,
        )
    member = _Member(client, topic, group)
    ends: dict[int, int] = {}
    with member.joined():
        while True:
            shares, shown = member.shares(), client.persist(Ops.get_group(topic, group))
            seen = {p["partition"]: p["end"] for p in shown["partitions"] if p["end"] is not None}
            ends = seen if follow else seen | ends
            due = [s for s in shares if s["offset"] < ends.get(s["partition"], s["offset"] + 1)]
            for share in due:
                number, query = share["partition"], {"offset": share["offset"]}
                page = read_page(client, topic, number, query, limit)
                if page.start > share["offset"]:
                    gone = offsets_text(share["offset"], page.start)
                    text = (
                        f"retention removed {gone} of partition {number} before the group could "
                        "read that far"
                    )
                    warn(removed_records(text))
                if page.items:
                    click.echo(b"\n".join(page.items).decode())
                member.commit(number, page.next_offset)
                if limit is not None and not (limit := limit - len(page.items)):
                    return
            if not due:
                if not follow and _has_all(shown, member.id, shares):
                    return
                time.sleep(_IDLE_S)


def _has_all(shown: GroupDetailJson, id_: str, shares: list[ShareJson]) -> bool:
    """Return whether a member has all partitions that it is to have."""
    held = [share["partition"] for share in shares]
    mine = [member for member in shown["members"] if member["id"] == id_]
    return any(member["partitions"] == held and not member["waiting_for"] for member in mine)
