"""Check the rest of a spec that has `reuse`, `idle`, `setup` or `around`."""

from __future__ import annotations

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.problems import Problems


def check_reuse(values: Values, problems: Problems) -> None:
    """Add a problem for each setting that rules these keys out."""
    own = values["backend"]
    if own.get("reuse") is False:  # the default, which needs no newer schema
        del own["reuse"]
    if not own.get("function") and problems.clean("function"):
        for key in filter(own.get, ("reuse", "setup", "around")):
            problems.add((key,), f"only a function can have `{key}`; name it in `function`")
    if own.get("around") and own.get("methods") is not None:
        problems.add(("around",), "doesn't apply to a warm class; use `with` in its methods")
    is_server = getattr(values.get("trigger"), "serve", None) is not None
    if own.get("reuse") and (is_server or values.get("interactive")):
        text = "servers and interactive jobs need a process of their own; set `reuse` to false"
        problems.add(("reuse",), text)
    if own.get("idle_ms") and is_server:
        problems.add(("idle",), "a server has this key in `trigger.serve`; move it there")
    elif own.get("idle_ms") and not own.get("reuse") and problems.clean("reuse"):
        problems.add(("idle",), "only a reused worker stays after its call; set `reuse` to true")
