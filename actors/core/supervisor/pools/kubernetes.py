"""The section `execution.pools.NAME.kubernetes`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.supervisor.pools.section import Section

_NAMESPACE: Final = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
# The fields of a template that JobD sets, or that would keep its Pods from working.
_OWN_FIELDS: Final = {
    "metadata": ("name", "generateName", "namespace"),
    "spec": (
        "hostPID",
        "nodeName",
        "restartPolicy",
        "shareProcessNamespace",
        "terminationGracePeriodSeconds",
    ),
}
_OWN_CONTAINER_FIELDS: Final = ("args", "command", "image")


class KubernetesSettings(Section, frozen=True, kw_only=True):
    """The cluster, as a context of a kubeconfig file, and the Pods that are created in it."""

    kubeconfig: str = ""  # paths, separated by colons
    context: str = ""
    in_cluster: bool = False
    namespace: str = ""
    image: str = ""  # for commands and Python jobs
    sidecar_image: str = "busybox:1.37"
    pod_template: dict[str, Any] = {}

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each value that can't be used."""
        if self.in_cluster and (self.kubeconfig or self.context):
            yield "in_cluster", "leave out either `in_cluster`, or `kubeconfig` and `context`"
        elif not self.in_cluster and not all(
            path.startswith(("/", "~")) for path in self.kubeconfig.strip(":").split(":")
        ):
            yield (
                "kubeconfig",
                "give a path that begins with / or ~, such as ~/.kube/config; if the node runs in "
                "a Pod of the cluster, set `in_cluster: true` instead",
            )
        if self.namespace and not _NAMESPACE.fullmatch(self.namespace):
            yield "namespace", "give the name of a namespace, such as jobd"
        if not self.sidecar_image:
            yield "sidecar_image", "give an image that has BusyBox, such as busybox:1.37"
        for key, remedy in _template_problems(self.pod_template):
            yield f"pod_template.{key}", remedy


def _template_problems(template: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Check the parts that JobD merges. The API server checks the rest with each Pod."""
    for part, fields in template.items():
        if part not in _OWN_FIELDS or not isinstance(fields, dict):
            yield part, "a template has the mappings `metadata` and `spec`, as in a Pod"
            return
        for field in _OWN_FIELDS[part]:
            if field in fields:
                yield f"{part}.{field}", "leave it out, because JobD decides it for each Pod"
    spec = template.get("spec", {})
    if not isinstance(spec.get("securityContext", {}), dict):
        yield "spec.securityContext", "give a mapping, such as {runAsUser: 1000}"
    for kind in ("initContainers", "containers"):
        containers = spec.get(kind, [])
        if not isinstance(containers, list) or not all(
            isinstance(each, dict) and isinstance(each.get("name"), str) for each in containers
        ):
            yield f"spec.{kind}", "give a list of containers, each with a `name`"
            return
    for container in containers:
        if container["name"] not in ("job", "jobd"):
            yield (
                "spec.containers",
                "name the container `job` or `jobd`; add any other container to `initContainers`, "
                "with `restartPolicy: Always` if it should run beside the job",
            )
        for field in sorted(container.keys() & _OWN_CONTAINER_FIELDS):
            yield f"spec.containers.{field}", "leave it out, because JobD decides it for each Pod"
