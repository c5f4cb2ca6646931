"""Translate the values of Docker's flags. Each function returns keys of a job's spec.

They raise NoCounterpartError for a value that no key can express. The node checks the rest.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

Keys = dict[str, Any]
Translate = Callable[[str], Keys]

_SIZE: Final = re.compile(r"([0-9]+(?:\.[0-9]+)?) ?(?:([kmgt])i?)?b?")
_INTEGER: Final = re.compile(r"-?[0-9]{1,18}")
_DECIMAL: Final = re.compile(r"[0-9]{0,9}\.?[0-9]{1,9}")
_MOUNT_SYNONYMS: Final = {
    "src": "source",
    "dst": "target",
    "destination": "target",
    "ro": "readonly",
}
_TMPFS_DEFAULTS: Final = {"rw", "noexec", "nosuid", "nodev"}


class NoCounterpartError(Exception):
    """No key of a job has the effect of this flag with this value."""


def key(path: str, convert: Callable[[str], Any] = lambda text: text) -> Translate:
    """Return the translation that sets one key, such as `resources.cpu`."""

    def translate(text: str) -> Keys:
        *parents, name = path.split(".")
        keys = {name: convert(text)}
        for parent in reversed(parents):
            keys = {parent: keys}
        return keys

    return translate


def only(**keys_by_value: Keys) -> Translate:
    """Return the translation that accepts only these values."""

    def translate(text: str) -> Keys:
        if text not in keys_by_value:
            raise NoCounterpartError
        return keys_by_value[text]

    return translate


def as_list(text: str) -> list[str]:
    """Return a list with this item. Docker reads an empty text as an empty list."""
    return [text] if text else []


def integer(text: str) -> int:
    """Read a whole number."""
    if not _INTEGER.fullmatch(text):
        raise NoCounterpartError
    return int(text)


def decimal(text: str) -> float:
    """Read a number that may have a fraction."""
    if not _DECIMAL.fullmatch(text):
        raise NoCounterpartError
    return float(text)


def seconds(text: str) -> str:
    """Turn a number of seconds into a duration."""
    return f"{integer(text)}s"


def size(text: str) -> str:
    """Rewrite a size. For Docker, `2G` and `2GB` are powers of 1024 too."""
    found = _SIZE.fullmatch(text.lower())
    if found is None:
        raise NoCounterpartError
    number, prefix = found.groups()
    return f"{number}{prefix.upper()}iB" if prefix else f"{number}B"


def variable(text: str) -> Keys:
    """Translate `--env`. A name alone often stands for a token, which a spec would expose."""
    name, equals, value = text.partition("=")
    if not equals:
        raise NoCounterpartError
    return {"environment": {name: value}}


def build_argument(text: str) -> Keys:
    """Translate `--build-arg`."""
    return {"build": {"args": variable(text)["environment"]}}


def label(text: str) -> Keys:
    """Translate `--label`."""
    name, _, value = text.partition("=")
    return {"labels": {name: value}}


def network(text: str) -> Keys:
    """Translate `--network`."""
    if text.startswith("container:"):
        raise NoCounterpartError
    return {"network": "bridge" if text == "default" else text}


def gpus(text: str) -> Keys:
    """Translate `--gpus`. An index has no counterpart, because it differs between nodes."""
    request = text.strip('"').removeprefix("count=")
    if request == "all":
        return {"resources": {"gpu": {}}}  # one GPU, unless another flag gives a count
    if not request.startswith("device="):
        return {"resources": {"gpu": {"count": integer(request)}}}
    devices = request.removeprefix("device=").split(",")
    if not all(device.startswith(("GPU-", "MIG-")) for device in devices):
        raise NoCounterpartError
    return {"resources": {"gpu": {"count": len(devices), "uuid": devices}}}


def restart(text: str) -> Keys:
    """Translate `--restart`."""
    if text == "no":
        return {}
    policy, _, retries = text.partition(":")
    if policy != "on-failure":
        raise NoCounterpartError
    return {"retry": {"max_attempts": integer(retries) + 1}}


def ulimit(text: str) -> Keys:
    """Translate `--ulimit NAME=SOFT[:HARD]`."""
    name, _, amounts = text.partition("=")
    first, _, second = amounts.partition(":")
    soft, hard = integer(first), integer(second or first)
    if name in ("memlock", "stack"):
        return {"ulimits": {name: {"soft": soft, "hard": hard}}}
    if name in ("nofile", "nproc", "fsize") and soft == hard:
        return {"limits": {name: soft}}
    raise NoCounterpartError


def tmpfs(text: str) -> Keys:
    """Translate `--tmpfs PATH:size=SIZE`."""
    path, _, options = text.partition(":")
    fields = _fields(options)
    if fields.keys() - _TMPFS_DEFAULTS != {"size"}:
        raise NoCounterpartError
    return {"tmpfs": {path: size(fields["size"])}}


def mount(text: str) -> Keys:
    """Translate `--mount`."""
    fields = {_MOUNT_SYNONYMS.get(name, name): value for name, value in _fields(text).items()}
    kind = fields.pop("type", "volume")
    if kind == "tmpfs" and fields.keys() == {"target", "tmpfs-size"}:
        return {"tmpfs": {fields["target"]: size(fields["tmpfs-size"])}}
    is_writable = fields.pop("readonly", "false") in ("false", "0")
    if kind not in ("bind", "volume") or fields.keys() != {"source", "target"}:
        raise NoCounterpartError
    return {"volumes": [fields if is_writable else {**fields, "read_only": True}]}


def _fields(text: str) -> dict[str, str]:
    parts = (field.partition("=") for field in text.split(","))
    return {name: value for name, _, value in parts}
