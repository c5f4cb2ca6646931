"""Tables of named cases for pure decisions, and stores that hold just the records of a case."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest

from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn
from actors.errors import JobdError
from actors.model.codec import encode


def cases(rows: dict[str, tuple[Any, ...]]):
    """Run a test for each row, whose values are its first arguments. A row's name says why."""

    def decorate(test):
        width = len(next(iter(rows.values())))
        names = list(inspect.signature(test).parameters)[:width]
        return pytest.mark.parametrize(names, list(rows.values()), ids=list(rows))(test)

    return decorate


@dataclass(eq=False)
class Fails:
    """Equals an error of this class whose message or remedy contains the words."""

    kind: type[Exception]
    words: str = ""

    def __eq__(self, error: object) -> bool:
        text = f"{error} {getattr(error, 'remedy', '')}"
        return isinstance(error, self.kind) and self.words in text


@dataclass(eq=False)
class Says:
    """Equals a text that contains the words."""

    words: str

    def __eq__(self, text: object) -> bool:
        return isinstance(text, str) and self.words in text


def outcome(function: Callable[..., Any], /, *arguments: Any, **named: Any) -> Any:
    """Return a call's result, or the error of JobD that it raises."""
    try:
        return function(*arguments, **named)
    except JobdError as error:
        return error


def stored(*commits: dict[str, Any]) -> State:
    """Return a store after one commit for each dictionary of records. None deletes a key."""
    state = State()
    for records in commits:
        store(state, records)
    return state


def store(state: State, records: dict[str, Any]) -> None:
    ops = [(key, None if record is None else encode(record)) for key, record in records.items()]
    state.apply(Txn((), tuple(ops)))


def written(state: State, txn: Txn | None) -> dict[str, Any]:
    """Commit a decision, and return the records that it has written, with None for a deletion."""
    if txn is None:
        return {}
    assert isinstance(state.apply(txn), Committed)
    assert txn.ops, "a decision without effect is None"
    return {key: (entry := state.get(key)) and entry.record for key, _ in txn.ops}
