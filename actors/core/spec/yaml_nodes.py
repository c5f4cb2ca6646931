"""Build a tree from YAML's events, in which aliases and merge keys are resolved.

Scalars stay unconverted, because their types depend on the keys under which they end up. An alias
shares its anchor's node, so the expanded size is checked before anything is copied.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import yaml

from actors.core.spec.problems import Path, shown
from actors.core.spec.reading import (
    TOO_REPETITIVE,
    VALUE_BYTES,
    Reading,
    UnreadableError,
    check_count,
)
from actors.limits import SPEC_REPEATED_BYTES

_MERGE: Final = "<<"


class YamlNode(NamedTuple):
    """A value with its expanded size. In a mapping, `offset` is the position of its key."""

    content: yaml.ScalarEvent | list[YamlNode] | dict[str, YamlNode]
    offset: int
    size_bytes: int


def compose_yaml(events: Iterator[yaml.Event], reading: Reading) -> YamlNode | None:
    """Return the only document, or None for an empty text. Raises UnreadableError, TooLarge."""
    root = None
    for event in events:
        if isinstance(event, yaml.NodeEvent):
            root = _Composer(events, reading).node(event, (), _offset(event))
        elif isinstance(event, yaml.DocumentStartEvent) and root is not None:
            raise UnreadableError(_offset(event), "expected one spec, but a second one begins here")
    return root


class _Composer:
    def __init__(self, events: Iterator[yaml.Event], reading: Reading) -> None:
        self._events = events
        self._reading = reading
        self._anchors: dict[str | None, YamlNode] = {}
        self._values = 0
        self._repeated_bytes = 0

    def node(self, event: yaml.NodeEvent, path: Path, offset: int) -> YamlNode:
        """Read the value that begins with an event."""
        self._values += 1
        check_count(self._values)
        if isinstance(event, yaml.AliasEvent):
            return self._alias(event)._replace(offset=offset)
        if isinstance(event, yaml.ScalarEvent):
            return self._scalar(event, path, offset)
        self._reading.enter(path, _offset(event))
        if isinstance(event, yaml.MappingStartEvent):
            pairs = self._mapping(path)
            size = sum([VALUE_BYTES + len(key) + each.size_bytes for key, each in pairs.items()])
            return self._noted(event, path, YamlNode(pairs, offset, VALUE_BYTES + size))
        items = [
            self.node(each, (*path, i), _offset(each)) for i, each in enumerate(self._children())
        ]
        size = sum([each.size_bytes for each in items])
        return self._noted(event, path, YamlNode(items, offset, VALUE_BYTES + size))

    def _children(self) -> Iterator[yaml.NodeEvent]:
        while isinstance(event := next(self._events), yaml.NodeEvent):
            yield event

    def _scalar(self, event: yaml.ScalarEvent, path: Path, offset: int) -> YamlNode:
        return self._noted(event, path, YamlNode(event, offset, VALUE_BYTES + len(event.value)))

    def _noted(self, event: yaml.NodeEvent, path: Path, node: YamlNode) -> YamlNode:
        """Remember a node's anchor, and reject its tag."""
        if event.anchor is not None:
            self._anchors[event.anchor] = node
        if getattr(event, "tag", None) is not None:
            self._reject(path, node, "YAML tags are not supported; quote the value to make it text")
        return node

    def _reject(self, path: Path, node: YamlNode, message: str) -> None:
        self._reading.mark(path, node.offset)
        self._reading.problems.add(path, message)

    def _alias(self, event: yaml.AliasEvent) -> YamlNode:
        node = self._anchors.get(event.anchor)
        if node is None:
            raise UnreadableError(
                _offset(event),
                f"no anchor {shown(event.anchor)} ends before this alias in the same document; "
                "text that begins with * needs quotes",
            )
        self._repeated_bytes += node.size_bytes
        if self._repeated_bytes > SPEC_REPEATED_BYTES:
            raise UnreadableError(_offset(event), f"aliases {TOO_REPETITIVE}")
        return node

    def _mapping(self, path: Path) -> dict[str, YamlNode]:
        """Read a mapping. Its own keys win over merged keys, and earlier merges over later ones."""
        own: dict[str, YamlNode] = {}
        merged: dict[str, YamlNode] = {}
        children = self._children()
        for event in children:
            key = self._key(event, path)
            here = (*path, key.value)
            node = self.node(next(children), here, _offset(event))
            if key.value == _MERGE and key.implicit[0] and (sources := _mappings_in(node)):
                if merged:
                    self._reject(here, node, "<< appears twice; write `<<: [*first, *second]`")
                for source in sources:
                    merged |= {name: each for name, each in source.items() if name not in merged}
                continue
            if key.value in own:
                self._reject(here, node, f"the key {shown(key.value)} appears twice")
            own[key.value] = node
        return merged | own

    def _key(self, event: yaml.NodeEvent, path: Path) -> yaml.ScalarEvent:
        if isinstance(event, yaml.ScalarEvent):
            self._scalar(event, (*path, event.value), _offset(event))
            return event
        key = self._alias(event).content if isinstance(event, yaml.AliasEvent) else None
        if not isinstance(key, yaml.ScalarEvent):
            raise UnreadableError(_offset(event), "a key must be text")
        return key


def _mappings_in(node: YamlNode) -> list[dict[str, YamlNode]]:
    """Return the mappings to merge, or an empty list if the value has anything else."""
    items = node.content if isinstance(node.content, list) else [node]
    found = [each.content for each in items if isinstance(each.content, dict)]
    return found if len(found) == len(items) else []


def _offset(event: yaml.Event) -> int:
    return event.start_mark.index if event.start_mark else 0
