"""Check the rest of a durable function's spec, and make its job idempotent."""

from __future__ import annotations

from typing import Final

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.problems import Problems

_OF_CHILDREN: Final = "set it on the function's children instead"


def take_durable(values: Values, problems: Problems) -> None:
    """Add a problem for each setting that a job with `durable: true` can't have."""
    if not values.get("durable"):
        return

    def refuse(why: str, *path: str) -> None:
        problems.add(path, f"a durable function does not support {'.'.join(path)}: {why}")

    if not values["backend"].get("function") and problems.clean("function"):
        problems.add(("durable",), "only a function can be durable; name it in `function`")
    if values.setdefault("idempotent", True) is False:
        problems.add(("idempotent",), "a durable function runs again after every wait")
    if (values.get("tasks") or 1) > 1:
        refuse(_OF_CHILDREN, "tasks")
    for key in filter(values.get, ("concurrency", "checkpoint", "interactive")):
        refuse(_OF_CHILDREN, key)
    for source in ("stream", "serve"):
        if getattr(values.get("trigger"), source, None) is not None:
            refuse("submit the function from an ordinary job instead", "trigger", source)
