"""Record a node's settings for its successor, and hand them over at a restore.

`jobd/node/config/portable.py` says which settings these are.
"""

from __future__ import annotations

from operator import attrgetter
from pathlib import Path
from typing import Any, Final

import msgspec

from actors import limits
from actors.model.ids import NAME_RE
from actors.model.node import NodeRecord, NodeSettings
from jobd.node.config import Config
from jobd.node.config.portable import INHERITED, NAMED, PORTABLE
from jobd.system.atomic_file import write_atomically

_IN_THE_RECORD: Final = ("node.name", "node.labels")
_HEADER: Final = "# The settings of this node's predecessor. All other settings override them.\n"


def settings_of(config: Config) -> NodeSettings | None:
    """Return the settings that differ from the defaults, as the node's record has them."""
    defaults = Config()
    changed = {
        key: value
        for key in (*PORTABLE, *NAMED)
        if key not in _IN_THE_RECORD
        and (value := attrgetter(key)(config)) != attrgetter(key)(defaults)
    }
    portable = {key: value for key, value in changed.items() if key in PORTABLE}
    if len(msgspec.msgpack.encode(portable)) > limits.PORTABLE_SETTINGS_BYTES:
        portable = {}
    named = tuple(key for key in changed if key not in portable)
    return NodeSettings(portable, named) if changed else None


def hand_over(predecessor: NodeRecord, data: Path) -> list[str]:
    """Write the inherited settings into a data directory, and return sentences about them."""
    import yaml

    name, settings = predecessor.name, predecessor.settings or NodeSettings({}, ())
    values: dict[str, Any] = {key: settings.values.get(key) for key in PORTABLE}
    values["node.labels"] = (predecessor.profile and predecessor.profile.labels) or None
    values["node.name"] = name if _is_configurable(name) else None
    document: dict[str, Any] = {}
    for key, value in values.items():
        if value is not None:
            *path, last = key.split(".")
            section = document
            for part in path:
                section = section.setdefault(part, {})
            section[last] = msgspec.to_builtins(value)
    write_atomically(data / INHERITED, (_HEADER + yaml.safe_dump(document)).encode(), sync=True)
    told = [f"this node takes the place of {name}, with the settings in {data / INHERITED}"]
    if left := (*settings.named, *(key for key in settings.values if key not in PORTABLE)):
        told.append(f"set these keys again if you still need them: {', '.join(left)}")
    if predecessor.drain:
        told.append(f"the drain of {name} has ended, so this node takes jobs")
    elif predecessor.cordoned:
        told.append(f"{name} was cordoned, so this node takes no jobs until you uncordon it")
    return told


def _is_configurable(name: str) -> bool:
    """A node may have taken its name from a host name that `node.name` would reject."""
    return NAME_RE.fullmatch(name) is not None
