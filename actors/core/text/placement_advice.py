"""Tell users how to place a definition, in the syntax in which they have written it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal

from actors.model.notice import Notice

if TYPE_CHECKING:
    from actors.model.unpinned import Unpinned

Syntax = Literal["yaml", "flags", "mapping", "decorator", "javascript"]

_SETTINGS: Final[dict[Syntax, tuple[str, str]]] = {  # the pin, and the setting for any node
    "yaml": ("placement: {node: NAME}", "placement: {spread: true}"),
    "flags": ("--node NAME", "--set placement.spread=true"),
    "mapping": ('"placement": {"node": "NAME"}', '"placement": {"spread": True}'),
    "decorator": ('placement={"node": "NAME"}', 'placement={"spread": True}'),
    "javascript": ('placement: { node: "NAME" }', "placement: { spread: true }"),
}
_PLACE_BY_KIND: Final = {"pipeline": " to its steps or its `defaults`", "hook": " to its job"}
_PLACE_BY_SYNTAX: Final = {"decorator": " to its decorator", "javascript": " to its options"}
_YAML_WORDS: Final = ("true", "false", "null", "yes", "no", "on", "off")


def placement_advice(unpinned: Unpinned, syntax: Syntax) -> Notice:
    """Return the problem, the setting that pins the work, and the setting that allows any node."""
    pin, spread = _SETTINGS[syntax]
    node = unpinned.node
    may_be_misread = node[:1].isdigit() or node in _YAML_WORDS
    if syntax == "yaml" and may_be_misread:
        node = f'"{node}"'
    setting = f"`{pin.replace('NAME', node)}`"
    if unpinned.is_example:
        setting = f"a setting like {setting}"
    place = _PLACE_BY_KIND.get(unpinned.kind) or _PLACE_BY_SYNTAX.get(syntax, "")
    remedy = f"To pin it, add {setting}{place}"
    if not unpinned.is_spread:
        remedy += f". To allow any node, add `{spread}`"
    return Notice("unpinned", unpinned.problem, remedy)
