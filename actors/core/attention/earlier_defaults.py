"""List the saved work that has keys added to it, so that an upgrade hasn't changed its meaning."""

from __future__ import annotations

from typing import Final

from actors.core.attention.item import Item
from actors.core.dag.definition import current_plan
from actors.core.job.apps.deployed import code_of, stored_spec
from actors.core.python.app_name import APP
from actors.core.store.view import View
from actors.core.text.amounts import first_few
from actors.model import keys
from actors.model.app import App

_NAMED: Final = 20


def template_name(subject: str) -> str:
    """Return the name under which a schedule, a trigger or a hook has the spec of its jobs."""
    name = keys.last(subject)
    return f"hook:{name}" if keys.kind(subject) == "hook" else name


def added_codes(view: View, subject: str) -> tuple[str, ...]:
    """Return the codes that the reader has added to the `ignore` of a definition or an app."""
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


def earlier_defaults_item(added: dict[str, tuple[str, ...]]) -> Item:
    """Return the one item for the definitions and apps that have these added codes."""
    codes = ", ".join(sorted({code for some in added.values() for code in some}))
    named = sorted(added)[:_NAMED]
    listed = first_few(named, _NAMED, len(added))
    definitions = [subject for subject in named if keys.kind(subject) != "app"]
    remedies = [f"run `jobctl new-defaults {' '.join(definitions)}`"] if definitions else []
    if len(definitions) < len(named):
        remedies.append("deploy each app again")
    detail = (
        f"this work runs as before the upgrade, with `ignore: [{codes}]`: {listed}. To let it fail "
        f"instead of losing a result, {', and '.join(remedies)}"
    )
    return Item(
        "definition/defaults", "defaults", "saved before the upgrade", detail, level="warning"
    )
