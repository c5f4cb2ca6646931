"""Specs as YAML text that reads back as the same values."""

from __future__ import annotations

from typing import Any

import yaml

from actors.core.spec.json_text import NUMBER


class _Dumper(yaml.SafeDumper):
    """Writes `|` where a text has lines, and each value out where it stands."""

    def ignore_aliases(self, data: Any) -> bool:
        """Return that nothing is written as an alias."""
        return True


def _text(dumper: yaml.SafeDumper, text: str) -> yaml.Node:
    style = "|" if "\n" in text else "'" if NUMBER.fullmatch(text) else None  # 1e5 is one in specs
    if not text.replace("\n", "").isprintable():  # only double quotes allow escapes
        style = '"'
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, style)


_Dumper.add_representer(str, _text)


def as_yaml(specs: list[dict[str, Any]]) -> str:
    """Return specs as YAML documents, texts of several lines as they are."""
    return str(yaml.dump_all(specs, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=100))
