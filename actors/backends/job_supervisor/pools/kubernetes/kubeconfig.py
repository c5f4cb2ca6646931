"""A job supervisor of 0.9.0 renews its Kubernetes credentials by this name."""

from __future__ import annotations

import runpy

if __name__ == "__main__":
    runpy.run_module(
        "actors.runners.job_supervisor.pools.kubernetes.kubeconfig",
        run_name="__main__",
        alter_sys=True,
    )
