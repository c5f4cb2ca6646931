"""Find the transactions for which an enqueued task has to wait."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from django.db import connections

from actors.model.notice import Notice
from jobd.notices import report_once


def uncommitted() -> list[Any]:
    """Return the connections that will report a commit. Those of a `TestCase` never commit."""
    found = []
    for each in connections.all(initialized_only=True):
        if each.in_atomic_block and each.commit_on_exit:
            if not each.atomic_blocks[0]._from_testcase:
                found.append(each)
        elif each.connection is not None and not each.autocommit:
            _warn_of_manual_commits(each.alias)
    return found


def after_commits(awaited: list[Any], action: Callable[[], None]) -> None:
    """Remove each connection from the list when it commits, and run an action once it is empty."""

    def committed(connection: Any) -> None:
        awaited.remove(connection)
        if not awaited:
            action()

    if not awaited:
        action()
    for connection in awaited:
        connection.on_commit(partial(committed, connection))


def _warn_of_manual_commits(alias: str) -> None:
    text = (
        f"autocommit is off for the database {alias}, so tasks are submitted at once, even if you "
        "roll back"
    )
    remedy = "enqueue them after your commit"
    report_once(Notice("autocommit_off", text, remedy))
