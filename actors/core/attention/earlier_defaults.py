"""List the saved work that has keys added to it, so that an upgrade hasn't changed its meaning."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from actors.core.attention.item import Item
from actors.core.dag.definition import current_plan
from actors.core.job.apps.deployed import code_of, stored_spec
from actors.core.python.app_name import APP
from actors.core.store.view import View
from actors.core.text.amounts import first_few
from actors.model import keys
from actors.model.added_keys import DEPENDS, SHELL, UMASK, codes_in
from actors.model.app import App

NAMED: Final = 20
_AS_WRITTEN: Final = {SHELL: "`#!/bin/sh`", UMASK: "`umask: 077`", DEPENDS: "`depends`"}


def template_name(subject: str) -> str:
    """Return the name under which a schedule, a trigger or a hook has the spec of its jobs."""
    name = keys.last(subject)
    return f"hook:{name}" if keys.kind(subject) == "hook" else name


def added_keys(view: View, subject: str) -> tuple[str, ...]:
    """Return the names of the keys that the reader has added to a definition or an app."""
    name = keys.last(subject)
    if keys.kind(subject) == "app":
        app = view.get(keys.app(name))
        return _of_app(view, app.record) if app else ()
    if keys.kind(subject) == "pipeline":
        plan = current_plan(view, name)
        return plan.spec.added if plan else ()
    template = view.get(keys.template(template_name(subject)))
    if template is None or APP in template.record.labels:  # its app stands for it
        return ()
    return template.record.added


def _of_app(view: View, app: App) -> tuple[str, ...]:
    code = code_of(view, app)
    places = [(name, function.base) for name, function in code.functions.items()]
    places += [("", index) for index in range(len(code.definitions or ()))]
    specs = (stored_spec(view, app, function, index) for function, index in places)
    return tuple({added: None for spec in specs for added in spec.added})


def earlier_defaults_item(added: dict[str, tuple[str, ...]], refused: Sequence[str] = ()) -> Item:
    """Return the one item for the work with these added keys, and the work that is now refused."""
    parts = [_about_added_keys(added)] if added else []
    if refused:
        parts.append(
            f"JobD would now refuse to save {first_few(refused, NAMED)}; run `jobctl validate` on "
            "each file to see why"
        )
    detail = ". ".join(parts)
    return Item(
        "definition/defaults", "defaults", "saved before the upgrade", detail, level="warning"
    )


def _about_added_keys(added: dict[str, tuple[str, ...]]) -> str:
    names = {name for some in added.values() for name in some}
    written = [text for name, text in _AS_WRITTEN.items() if name in names]
    written += ["`ignore`"] if codes_in(names) else []
    named = sorted(added)[:NAMED]
    listed = first_few(named, NAMED, len(added))
    definitions = [subject for subject in named if keys.kind(subject) != "app"]
    remedies = [f"run `jobctl new-defaults {' '.join(definitions)}`"] if definitions else []
    if len(definitions) < len(named):
        remedies.append("deploy each app again")
    return (
        f"this work runs as before the upgrade, with added keys ({', '.join(written)}): {listed}. "
        f"To let it fail when a part of it fails, {', and '.join(remedies)}"
    )
