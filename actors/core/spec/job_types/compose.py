"""The keys that a container job shares with Docker Compose."""

from __future__ import annotations

from typing import Any, Final

from actors.core.spec.kinds import SIZE, Field, Kind, either, list_of, map_of, record, text
from actors.core.spec.problems import Path, Problems

_UNLIMITED: Final = -1
_HOST: Final = r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}"
_BYTE: Final = r"(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)"
_ADDRESS: Final = (
    rf"(host-gateway|({_BYTE}\.){{3}}{_BYTE}|([0-9A-Fa-f]{{0,4}}:){{2,7}}[0-9A-Fa-f.]*)"
)


def _extra_hosts() -> Kind:
    """Read any of Compose's forms as a list of `NAME:ADDRESS`."""
    entry = text(rf"{_HOST}[:=]{_ADDRESS}", "a name and an IP address, such as db:10.0.0.5")
    by_name = map_of(text(_HOST, "a host name"), text(_ADDRESS, "an IP address or host-gateway"))
    forms = either("a list or a mapping", {list: list_of(entry), dict: by_name})

    def read(value: Any, path: Path, problems: Problems) -> tuple[str, ...] | None:
        given = forms.read(value, path, problems)
        if isinstance(given, dict):
            return tuple([f"{name}:{address}" for name, address in given.items()])
        return given and tuple([each.replace("=", ":") for each in given if each])

    return Kind(forms.schema, read)


def _read_amount(value: Any, path: Path, problems: Problems) -> Any:
    return _UNLIMITED if value in (_UNLIMITED, "unlimited") else SIZE.read(value, path, problems)


_AMOUNT: Final = Kind(
    {
        "title": "size, -1 or `unlimited`",
        "anyOf": [SIZE.schema, {"const": _UNLIMITED}, {"const": "unlimited"}],
    },
    _read_amount,
)
_BOTH: Final = record(
    {
        "soft": Field("soft", _AMOUNT, "the limit that processes start with"),
        "hard": Field("hard", _AMOUNT, "the limit up to which they can raise it"),
    },
    dict,
    ("soft", "hard"),
)


def _read_ulimit(value: Any, path: Path, problems: Problems) -> Any:
    if type(value) is not dict:
        amount = _read_amount(value, path, problems)
        return amount and {"soft": amount, "hard": amount}
    both = _BOTH.read(value, path, problems)
    if both and both["hard"] != _UNLIMITED and not 0 < both["soft"] <= both["hard"]:
        problems.add((*path, "soft"), "the soft limit is above the hard limit")
    return both


_ULIMIT: Final = Kind(
    {"anyOf": [_AMOUNT.schema, {"title": "{soft, hard}", **_BOTH.schema}]}, _read_ulimit
)
EXTRA_HOSTS: Final = _extra_hosts()
ULIMITS: Final = record(
    {
        "memlock": Field("memlock", _ULIMIT, "memory that a process may lock"),
        "stack": Field("stack", _ULIMIT, "size of a process's stack"),
    },
    dict,
    elsewhere={name: f"use `limits.{name}`" for name in ("nofile", "nproc", "fsize")},
)
