"""Mask an attempt's secrets in every text of a record that leaves the attempt.

A text is masked unless its field is listed in `_CODES`, so a new field is safe by default. The job
supervisor masks the exit record. The slot masks the ending, to which the node has added texts of
its own, such as the names of artifacts.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, TypeVar

import msgspec

from actors.core.security.credentials import credentials_in
from actors.core.supervisor.launch import Launch
from actors.model.notice import Notice

_Record = TypeVar("_Record", bound=msgspec.Struct)

# Fields that programs read and that no job chooses. A secret such as `failed` must not change them.
_CODES: Final = frozenset(
    {
        "outcome",
        "place",
        "node",
        "reason",
        "cause",
        "kill_reason",
        "obstacle",
        "image",
        "digest",
        "set",
        "output_path",
    }
)


def secrets_of(launch: Launch) -> set[str]:
    """Return the values that an attempt's records must not show."""
    password = launch.container.login.by_variable.get("password", "") if launch.container else ""
    secrets = {*launch.secrets.to_mask, secret_part(launch.token), password} - {""}
    return secrets | credentials_in(launch.environment)


def secret_part(token: str) -> str:
    """Return the secret of a job's token. The rest only names the attempt."""
    return token.rpartition("_")[2]


def with_texts(record: _Record, change: Callable[[str], str]) -> _Record:
    """Return a record in which every text that isn't empty has been changed, at any depth."""

    def changed(value: Any) -> Any:
        match value:
            case str():
                return value and change(value)
            case msgspec.Struct():
                return with_texts(value, change)
            case Notice(code, text, remedy):
                return Notice(code, changed(text), changed(remedy))
            case tuple():
                return tuple(map(changed, value))
        assert value is None or isinstance(value, int | float | bytes), "it may contain texts"
        return value

    fields = msgspec.structs.asdict(record).items()
    texts = {
        name: changed(value)
        for name, value in fields
        if value and type(value) is not int and name not in _CODES  # most fields are numbers
    }
    return msgspec.structs.replace(record, **texts)
