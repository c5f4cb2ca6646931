"""The key `deployed` of a Python job, which calls a function of a deployed app by name."""

from __future__ import annotations

from typing import Final

from actors.core.python.app_name import APP_NAME, FUNCTION_NAME
from actors.core.spec.job_types.job_type import Values
from actors.core.spec.kinds import Field, text
from actors.core.spec.problems import Problems
from actors.model.app import AppCall

DEPLOYED: Final = Field(
    "deployed",
    text(f"{APP_NAME}/{FUNCTION_NAME}", "APP/FUNCTION, such as shop/embed", most=256),
    "a function of a deployed app, whose current version supplies the code and all other keys",
)
_OF_CALLER: Final = (
    *("name", "type", "deployed", "input", "trigger"),
    *("priority", "labels", "description", "idempotency"),
    *("expires", "expires_secs", "expires_ms"),
)


def take_deployed(written: Values, values: Values, problems: Problems) -> None:
    """Turn `deployed` into the mark of a call by name, and reject the keys of its function."""
    if not (called := values.pop("deployed", None)):
        return
    app, _, function = called.partition("/")
    values["app_call"] = AppCall(
        app, function, priority=values.get("priority"), expires_ms=values.get("expires_ms") or 0
    )
    for key, value in written.items():
        if key not in _OF_CALLER and value is not None:
            problems.add(
                (key,), f"a call by name takes this key from its function; set it in {app}"
            )
    trigger = values.get("trigger")
    if trigger is not None and trigger.defines and trigger.recurrence is None:
        problems.add(("trigger",), "a call by name can have only `at`, `delay`, `cron` or `every`")
