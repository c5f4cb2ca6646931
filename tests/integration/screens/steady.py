"""Draw screens that are the same in every run.

The node is real. Only the times and the facts of this machine in its responses are replaced.
"""

from __future__ import annotations

import os
import re
import time
import zlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime
from typing import Any
from unittest import mock

from actors.model.ids import ID_RE, make_id, short_id
from jobd.cli.base.client import Client
from tests.integration.node_process import NodeProcess
from tests.integration.screens.pseudo_terminal import on_terminal

_ZONE = "PST8"  # not UTC, so that the text shows whether times are local
_NOW = "2028-02-28T20:00:00Z"
_BEGINNINGS = ("submitted_at", "created_at", "updated_at", "started_at", "last_at", "nominal")
_VALUES = {
    **dict.fromkeys(_BEGINNINGS, "2028-02-28T19:19:00Z"),
    **dict.fromkeys(("finished_at", "since", "at", "last_success_at"), "2028-02-28T19:23:12Z"),
    **dict.fromkeys(("next_at", "due_at"), "2028-02-29T10:30:00Z"),
    **dict.fromkeys(("until", "expires_at"), "2028-03-06T19:23:12Z"),
    **dict.fromkeys(("cpu_milli_free", "cpu_milli_total"), 16_000),
    **dict.fromkeys(("memory_bytes_free", "memory_bytes_total"), 64 << 30),
    "date": "2028-02-28",
    "version": "1.0.0",
    "executors": ["command", "js", "python"],
    "addresses": {"http": "127.0.0.1:8080"},
    "conditions": [],
    "folder": "~/shop",
    "file": "~/shop/work.yaml",
}


def steady_screens(node: NodeProcess, lines: Sequence[str]) -> list[str]:
    """Return each command line with its output in color, at 80 columns."""
    ids: dict[str, str] = {}
    call = Client.call

    def steady_call(client: Client, asked: Any) -> Any:
        body = call(client, asked)
        ids.update({short_id(found): found for found in ID_RE.findall(str(body))})
        if asked.request.operation == "list_attention":  # retries of deliveries change the order
            body["items"].sort(key=lambda item: (item["level"], item["name"]))
        return _steady(body)

    with _fixed_clock(), mock.patch.object(Client, "call", steady_call):
        screens = [f"$ jobctl {line}\n{on_terminal(node, line, TZ=_ZONE).both}" for line in lines]
    numbers: dict[str, int] = {}

    def steady_id(found: re.Match[str]) -> str:
        number = numbers.setdefault(short_id(found[0]), len(numbers))
        return make_id(1 << 40, zlib.crc32(bytes([number])) ** 2)[-len(found[0]) :]

    return [re.sub("|".join([*ids.values(), *ids]), steady_id, screen) for screen in screens]


def _steady(value: Any) -> Any:
    if isinstance(value, list):
        return [_steady(item) for item in value]
    if isinstance(value, dict):
        return {key: item and _VALUES.get(key, _steady(item)) for key, item in value.items()}
    return value


@contextmanager
def _fixed_clock() -> Iterator[None]:
    try:
        with (
            mock.patch.dict(os.environ, TZ=_ZONE),
            mock.patch("time.time", datetime.fromisoformat(_NOW).timestamp),
        ):
            time.tzset()
            yield
    finally:
        time.tzset()
