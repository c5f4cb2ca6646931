"""Tell users how to place a definition, in the syntax in which they have written it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from actors.model.unpinned import Unpinned

Syntax = Literal["yaml", "flags", "mapping", "decorator", "javascript"]

NO_FAILOVER: Final = "no longer fails over"  # the problem of the one item after an upgrade
NODE_REMOVED: Final = "waits for a removed node"

_SETTINGS: Final[dict[Syntax, tuple[str, str]]] = {  # the pin, and the setting for any node
    "yaml": ("placement: {node: NAME}", "placement: {spread: true}"),
    "flags": ("--node NAME", "--set placement.spread=true"),
    "mapping": ('"placement": {"node": "NAME"}', '"placement": {"spread": True}'),
    "decorator": ('placement={"node": "NAME"}', 'placement={"spread": True}'),
    "javascript": ('placement: { node: "NAME" }', "placement: { spread: true }"),
}
_PLACE_BY_KIND: Final = {
    "step": " to that step",
    "pipeline": " to its steps or its `defaults`",
    "hook": " to its job",
}
_PLACE_BY_SYNTAX: Final = {"decorator": " to its decorator", "javascript": " to its options"}
_AMONG_OTHERS: Final = {
    "": " to a job",
    _PLACE_BY_KIND["pipeline"]: " to a pipeline's `defaults`",
    _PLACE_BY_KIND["hook"]: " to a hook's job",
    _PLACE_BY_SYNTAX["decorator"]: " to a function's decorator",
    _PLACE_BY_SYNTAX["javascript"]: " to a registration's options",
}
_CHOICES: Final = 10
_YAML_WORDS: Final = ("true", "false", "null", "yes", "no", "on", "off")


def with_advice(unpinned: Unpinned, syntax: Syntax) -> str:
    """Say where work runs, and which setting allows any node."""
    return f"{unpinned.problem}. {spread_advice([(unpinned.kind, syntax)])}"


def move_advice(node: str, kind: str, syntax: Syntax) -> str:
    """Return the setting that moves waiting work to a node, and the one that allows any node."""
    spread = _SETTINGS[syntax][1]
    return f"To move it, add `{_pin(node, syntax)}` or `{spread}`{_place_of(kind, syntax)}"


def node_choices(nodes: Sequence[str], kind: str, syntax: Syntax) -> str:
    """Return a line for each answer to the question of where work belongs."""
    place = _place_of(kind, syntax)
    pins = [f"To run it on {node}, add `{_pin(node, syntax)}`{place}." for node in nodes[:_CHOICES]]
    return "\n".join([*pins, f"{spread_advice([(kind, syntax)])}."])


def spread_advice(written: Iterable[tuple[str, Syntax]]) -> str:
    """Return the settings that allow any node, for work of these kinds in these syntaxes."""
    places: dict[str, set[str]] = {}
    for kind, syntax in written:
        places.setdefault(_SETTINGS[syntax][1], set()).add(_place_of(kind, syntax))
    is_mixed = sum(map(len, places.values())) > 1
    settings = (f"`{line}`{_listed(own) if is_mixed else min(own)}" for line, own in places.items())
    return f"To allow any node, add {', or '.join(settings)}"


def has_placement_advice(text: str) -> bool:
    """Return whether a text recommends one of these settings, in any syntax."""
    starts = (setting.partition("NAME")[0] for pair in _SETTINGS.values() for setting in pair)
    return any(f"`{start}" in text for start in starts)


def _pin(node: str, syntax: Syntax) -> str:
    may_be_misread = syntax == "yaml" and (node[:1].isdigit() or node in _YAML_WORDS)
    return _SETTINGS[syntax][0].replace("NAME", f'"{node}"' if may_be_misread else node)


def _listed(places: Iterable[str]) -> str:
    """Name the kind of work in each place, because "its" would be ambiguous."""
    *others, last = sorted(_AMONG_OTHERS.get(place, place) for place in places)
    return f"{','.join(others)} or{last}" if others else last


def _place_of(kind: str, syntax: Syntax) -> str:
    if kind == "app":
        return " to the task backend's `OPTIONS`" if syntax == "mapping" else " to `jobd.App`"
    return _PLACE_BY_KIND.get(kind) or _PLACE_BY_SYNTAX.get(syntax, "")
