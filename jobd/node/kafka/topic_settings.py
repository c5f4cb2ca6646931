"""Translate between Kafka's settings of a topic and the fields of JobD's topics.

Only the cleanup policy and the retention are stored. Another setting is accepted if its value
describes JobD's behavior, or if it only tunes a broker's files.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from actors import limits
from actors.core.topic.owner import majority
from actors.model.topic import Topic
from jobd.node.kafka.session import Rejected
from jobd.node.kafka.wire.codes import Code

POLICY: Final = "cleanup.policy"
_LONGEST: Final = 2**63 - 1
_DEFAULTS: Final = Topic("", 1, 0)
_RETENTIONS: Final = {  # the field of a topic, and the value beyond which there is no limit
    "retention.ms": ("retention_ms", limits.DURATION_MS),
    "retention.bytes": ("retention_bytes", 2**53 - 1),
}
_NUMBERS: Final = {  # the lowest and the highest value
    "retention.ms": (-1, _LONGEST),
    "retention.bytes": (-_LONGEST, _LONGEST),
    "min.insync.replicas": (1, majority(limits.TOPIC_COPIES)),
    "max.message.bytes": (1_000_000, limits.TOPIC_BATCH_BYTES + 12),  # Kafka's old and new default
    "delete.retention.ms": (0, limits.TOMBSTONE_KEEP_S * 1000),
    "min.compaction.lag.ms": (0, 0),
    "max.compaction.lag.ms": (_LONGEST, _LONGEST),
    "message.timestamp.after.max.ms": (_LONGEST, _LONGEST),
    "message.timestamp.before.max.ms": (_LONGEST, _LONGEST),
    "message.timestamp.difference.max.ms": (_LONGEST, _LONGEST),
}
_WORDS: Final = {
    "message.timestamp.type": ("CreateTime",),
    "compression.type": ("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"),
    "remote.storage.enable": ("false",),
}
_HINTS: Final = {
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.zstd.level",
    "file.delete.delay.ms",
    "flush.messages",
    "flush.ms",
    "index.interval.bytes",
    "message.downconversion.enable",
    "message.format.version",
    "min.cleanable.dirty.ratio",
    "preallocate",
    "segment.bytes",
    "segment.index.bytes",
    "segment.jitter.ms",
    "segment.ms",
    "unclean.leader.election.enable",
}
FIXED: Final = {  # the same for every topic
    "delete.retention.ms": str(limits.TOMBSTONE_KEEP_S * 1000),
    "max.message.bytes": str(limits.TOPIC_BATCH_BYTES),
    "message.timestamp.type": "CreateTime",
}


def settings_of(topic: Topic) -> dict[str, str]:
    """Return the settings that a topic stores."""
    compaction = "compact,delete" if topic.retention_ms or topic.retention_bytes else "compact"
    retentions = {
        name: str(getattr(topic, field) or -1) for name, (field, _) in _RETENTIONS.items()
    }
    return {POLICY: compaction if topic.compact else "delete"} | retentions


def fields_of(settings: Mapping[str, str | None]) -> dict[str, Any]:
    """Return the fields of a topic with these settings, and defaults otherwise. Raises Rejected."""
    values = settings_of(_DEFAULTS) | {name: _checked(name, settings[name]) for name in settings}
    policies = policies_of(values[POLICY])
    fields: dict[str, Any] = {"compact": "compact" in policies}
    for name, (field, most) in _RETENTIONS.items():
        number = int(values[name])
        fields[field] = max(number, 1) if "delete" in policies and 0 <= number <= most else 0
    return fields


def policies_of(value: str | None) -> set[str]:
    """Return the items of a cleanup policy."""
    return set((value or "").replace(" ", "").split(","))


def _checked(name: str, given: str | None) -> str:
    value = (given or "").strip()
    if name == POLICY:
        fits, wanted = policies_of(value) <= {"compact", "delete"}, "compact, delete or both"
    elif name in _NUMBERS:
        low, high = _NUMBERS[name]
        fits = bool(re.fullmatch(r"[-+]?[0-9]{1,19}", value)) and low <= int(value) <= high
        wanted = str(low) if low == high else f"a number from {low} to {high}"
    elif name in _WORDS:
        fits, wanted = value in _WORDS[name], " or ".join(_WORDS[name])
    elif name in _HINTS:
        fits, wanted = bool(value), "a value"
    else:
        message = f"JobD's topics have no setting {name[:80]!r}"
        raise Rejected(Code.INVALID_CONFIG, message, remedy="leave it out")
    if not fits:
        message = f"JobD doesn't support {value[:80]!r} for {name}"
        raise Rejected(Code.INVALID_CONFIG, message, remedy=f"use {wanted}, or leave it out")
    return value
