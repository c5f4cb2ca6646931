"""The section `execution.pools.NAME.kubernetes`."""

from __future__ import annotations

from typing import Any

from actors.core.supervisor.pools.section import Section


class KubernetesSettings(Section, frozen=True, kw_only=True):
    """The cluster, as a context of a kubeconfig file, and the Pods that are created in it."""

    kubeconfig: str = ""
    context: str = ""
    namespace: str = ""
    pod_template: dict[str, Any] = {}
