"""Draw hooks and alerts on a terminal."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, next_step, paragraph, sections, summary, warnings
from jobd.cli.base.drawing.layout import Layout
from jobd.cli.base.drawing.values import value_text
from jobd.cli.base.drawing.words import relative, state_label
from jobd.cli.base.output import warning_lines

if TYPE_CHECKING:
    from jobd.client.json_views import HookDetailJson, HookJson


def _problem(hook: HookJson) -> str:
    health = hook.get("health")
    return hook["disabled"] or hook.get("failure") or (health["problem"] if health else None) or ""


def _state(hook: HookJson) -> str:
    if hook["disabled"]:
        return "disabled"
    return "failing" if _problem(hook) else "active"


def _events(hook: HookJson) -> str:
    return ", ".join(hook["event"]["types"]) or "failures and recoveries"


def _detail(hook: HookJson) -> str:
    return _problem(hook) or hook.get("waits") or ""


HOOKS: Final[Layout[HookJson]] = Layout(
    columns=(
        ("NAME", cells.text("name")),
        ("STATE", lambda hook: state_label(_state(hook))),
        ("ON", _events),
        ("TARGET", lambda hook: hook["url"] or hook["starts"]),
        ("PENDING", cells.text("pending")),
        ("LAST", cells.relative("last_at")),
        ("DETAIL", _detail),
    ),
    drop=("TARGET", "PENDING", "ON", "LAST"),
    shorten=("ON", "DETAIL"),
    empty="There are no hooks.",
    create="jobctl apply -f FILE",
)
ALERTS: Final = HOOKS._replace(
    hide=("ON", "TARGET"), empty="There are no alerts.", create="jobctl alert add NAME URL"
)


def hook_screen(hook: HookDetailJson) -> list[str]:
    """Return the state and the settings of a hook or an alert."""
    name, state = hook["name"], _state(hook)
    deliveries = next_step("To see its deliveries", f"jobctl hook deliveries {name}")
    return sections(
        [*summary(state, name, f"is {state}"), *paragraph(_detail(hook), "  ")],
        warnings(warning_lines(hook)),
        facts(
            {
                "On": _events(hook),
                "Filter": value_text(hook["event"]["filter"]),
                "Starts": hook["starts"],
                "Sends to": "" if hook["starts"] else hook["url"] or "a secret URL",
                "Last fired": relative(hook["last_at"]) or "never",
                "Pending": str(hook["pending"] or ""),
                "Refused": str(hook["refused"] or ""),
                "Updated": relative(hook["updated_at"]),
            }
        ),
        deliveries if hook["fires"] else [],
    )
