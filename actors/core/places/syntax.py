"""Find the syntax in which you have written saved work, for advice on its placement."""

from __future__ import annotations

from actors.core.job.apps.deployed import code_of
from actors.core.python.app_name import APP
from actors.core.store.view import View
from actors.core.text.placement_advice import Syntax
from actors.model import keys
from actors.model.app import AppCode


def syntax_of(view: View, subject: str) -> Syntax:
    """Return the syntax of the code that owns a definition, or else that of a spec file."""
    name = keys.last(subject)
    if keys.is_under(subject, keys.APPS) and (app := view.get(subject)):
        return syntax_of_app(code_of(view, app.record))
    template = view.get(keys.template(name))
    if template is None or keys.kind(subject) not in ("schedule", "trigger"):
        return "yaml"
    if view.get(keys.registration(name)):
        return "javascript"
    spec = template.record
    if spec.app_call is not None:
        return "decorator"
    if APP not in spec.labels:
        return "yaml"
    return "decorator" if spec.type == "python" else "mapping"


def syntax_of_app(code: AppCode) -> Syntax:
    """Return the syntax of an app's settings. Those of Django's tasks are a mapping."""
    return "mapping" if any(function.task for function in code.functions.values()) else "decorator"
