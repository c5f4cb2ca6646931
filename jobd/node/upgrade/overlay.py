"""The overlay: the settings that admins have changed remotely, on top of the configuration file.

An overlay is a JSON object with the keys in dotted form, and with values that are written as in
environment variables. It never changes: each change of the settings writes a new file.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Final

import msgspec

from actors import limits
from actors.errors import ConfigError, InvalidInput
from jobd.node import config as configuration
from jobd.node.config import Overlay
from jobd.upgrade.changes import Change

# Only the machine's owner decides who reaches the node, who it is, where it keeps its files, and
# what its jobs may reach. Values appear in logs and events, so no key here may hold a secret.
REMOTE_KEYS: Final = (
    "execution.gpu.foreign",
    "execution.gpu.foreign_after",
    "execution.gpu.foreign_load_percent",
    "execution.gpu.foreign_memory_percent",
    "execution.gpu.headroom",
    "execution.gpu.ignored_programs",
    "execution.gpu.injection",
    "execution.js.memory",
    "execution.js.timeout",
    "execution.js.workers",
    "execution.s3.access_key_secret",
    "execution.s3.endpoint",
    "execution.s3.region",
    "execution.s3.secret_key_secret",
    "log.format",
    "log.level",
    "node.copy_artifacts_up_to",
    "node.keep_awake",
    "node.labels",
    "node.slots",
    "node.wait_when_away",
    "storage.failed_folders.keep",
    "storage.files.max_percent",
    "storage.history.parquet",
    "storage.history.retention",
    "storage.logs.max_size",
    "storage.outputs.max_size",
    "streams.kafka.auto_create_partitions",
    "storage.min_free",
)
DROPPING: Final = "To drop all remote settings, delete that file and restart the node."


def changed(settings: Mapping[str, str], change: Change) -> dict[str, str]:
    """Return the settings after a change. Raises InvalidInput for a wrong key or value."""
    for key in (*change.set, *change.unset):
        if key not in REMOTE_KEYS:
            raise InvalidInput(_not_remote(key), remedy=_instead_of(key))
        if key in change.set and key in change.unset:
            raise InvalidInput(f"{key} is both set and unset")
    after = {key: text for key, text in settings.items() if key not in change.unset}
    after |= {key: ",".join(map(str.strip, text.split(","))) for key, text in change.set.items()}
    if len(encoded(after)) > limits.OVERLAY_BYTES:
        raise InvalidInput(
            f"the remote settings would exceed {limits.OVERLAY_BYTES} bytes (OVERLAY_BYTES)",
            remedy="Shorten the values, or put them into the node's configuration file.",
        )
    try:  # no remote key depends on a key of the file
        configuration.load(None, {}, {}, Overlay("the request", after))
    except ConfigError as error:
        raise InvalidInput(error.message, remedy=error.remedy) from None
    return after


def encoded(settings: Mapping[str, str]) -> bytes:
    """Return the contents of an overlay's file."""
    return msgspec.json.format(msgspec.json.encode(settings, order="sorted")) + b"\n"


def read_settings(file: Path | None) -> dict[str, str]:
    """Return the settings in an overlay, which the owner may have deleted. Raises ConfigError."""
    if file is None:
        return {}
    try:
        with file.open("rb") as opened:
            return msgspec.json.decode(opened.read(limits.OVERLAY_BYTES), type=dict[str, str])
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, msgspec.DecodeError) as error:
        raise ConfigError(f"{_place(file)} can't be read: {error}", remedy=DROPPING) from None


def read_overlay(file: Path | None) -> Overlay | None:
    """Return the overlay for the node's configuration. Raises ConfigError."""
    if file is None:
        return None
    settings = read_settings(file)
    for key in settings:
        if key not in REMOTE_KEYS:
            raise ConfigError(f"{_not_remote(key)} (from {_place(file)})", remedy=DROPPING)
    return Overlay(_place(file), settings)


def _place(file: Path) -> str:
    return f"the remote settings in {file}"


def _not_remote(key: str) -> str:
    return f"{key[:100]} is not a key that can be set remotely"


def _instead_of(key: str) -> str:
    import difflib  # only a wrong key needs it

    if configuration.is_key(key):
        return "Only the machine's owner can change it, in the node's configuration file."
    if key.startswith("node.labels."):
        return "Set all labels at once, as in node.labels=zone=a,disk=ssd."
    near = difflib.get_close_matches(key[:100], REMOTE_KEYS, 1, cutoff=0.8)
    return f"Did you mean {near[0]}?" if near else f"The keys are {', '.join(REMOTE_KEYS)}."
