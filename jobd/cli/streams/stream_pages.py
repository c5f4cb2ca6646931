"""Read a page of records from a partition."""

from __future__ import annotations

from typing import Any

import msgspec

from actors import limits
from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops


class Page(msgspec.Struct):
    """A page of records, each as the node wrote it: no number in it is rounded."""

    items: list[msgspec.Raw]
    next_offset: int
    start: int
    end: int
    gap: bool = False


def read_page(
    client: Client, topic: str, number: int, query: dict[str, Any], limit: int | None
) -> Page:
    """Return the records of a partition from where the query says, at most `limit`."""
    size = min(limit or limits.TOPIC_PAGE_RECORDS, limits.TOPIC_PAGE_RECORDS)
    return client.persist(Ops.list_records(topic, number, limit=size, **query).into(Page))
