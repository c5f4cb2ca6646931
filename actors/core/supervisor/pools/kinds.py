"""What only one kind of pool can run. `core/spec/pools.py` refuses what neither can."""

from __future__ import annotations

from actors.model.spec import JobSpec, Limits


def unfit_for(kind: str, spec: JobSpec) -> str:
    """Return why a kind of pool can't run a job, with the remedy, or ""."""
    if kind == "ray" and spec.type == "container":
        return "Ray runs no containers; leave out `image`, and get its packages from a `project`"
    if kind == "kubernetes" and spec.datasets:
        return "a Pod gets no datasets; add a volume with the data to the pool's pod_template"
    if kind == "kubernetes" and spec.limits != Limits():
        return "a Pod can't set `limits`; leave them out"
    return ""
