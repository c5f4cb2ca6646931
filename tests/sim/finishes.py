"""Recognize a finish inside a transaction to which other actors may have added."""

from __future__ import annotations

from actors.core.store.txn import Txn

_OF_AN_END = ("attempt/", "job/", "task/")


def contains(txn: Txn, finish: Txn) -> bool:
    """Return whether a transaction has all checks of a finish, and ends the attempt as it does."""
    ending = {op for op in finish.ops if op[0].startswith(_OF_AN_END)}
    return ending <= set(txn.ops) and set(finish.checks) <= set(txn.checks)
