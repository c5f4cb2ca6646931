"""Keep a token without the scope `host` from changing the saved work of those that have it."""

from __future__ import annotations

from actors.core.attention.earlier_defaults import template_name
from actors.core.dag.definition import current_plan
from actors.core.define.stored import definition_of
from actors.core.job.apps.deployed import code_of, unchecked_deploy
from actors.core.security.confinement import needs_host
from actors.core.store.view import View
from actors.model import keys


def check_not_of_host(view: View, key: str) -> None:
    """Raise Forbidden if a definition or an app has jobs that aren't confined."""
    if is_of_host(view, key):
        raise needs_host(
            f"the {keys.kind(key)} {keys.last(key)} isn't confined, so changing it",
            "save your own work under another name",
        )


def is_of_host(view: View, key: str) -> bool:
    """Return whether a definition or an app exists, and has jobs that aren't confined."""
    name = keys.last(key)
    if keys.kind(key) == "app":
        app, deploy = view.get(keys.app(name)), unchecked_deploy(view, name)
        versions = (*(app.record.versions if app else ()), *([deploy.version] if deploy else ()))
        return not all(code_of(view, version).confined for version in versions)
    if not (whole := definition_of(view, key)):
        return False
    if keys.kind(whole) == "pipeline":
        plan = current_plan(view, name)
        return plan is not None and not plan.spec.confined
    template = view.get(keys.template(template_name(key)))
    return template is not None and not template.record.confined
