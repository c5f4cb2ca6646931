"""The helper process that reads a kubeconfig file, with Kubernetes' own client library.

It reads a pool's settings from stdin, and prints an `Access`, or a `PoolStatus` with the problem.
Its argument is a directory for temporary files. It never uses the library's defaults, which are the
user's own kubeconfig file and a server on localhost.
"""

from __future__ import annotations

import logging
import sys
from logging.handlers import BufferingHandler
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final

import msgspec
import yaml

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.supervisor.supervisor_protocol import PoolStatus
from actors.model.extras import KUBERNETES
from actors.runners.job_supervisor.pools.errors import PoolError
from actors.runners.job_supervisor.pools.kubernetes.access import Access

_CHECK: Final = "check that kubectl works with that file, as the node's user"
# The library would ignore the first kind, and refresh the second without verifying certificates.
_UNSUPPORTED: Final = ("as", "auth-provider")


def access_of(settings: KubernetesSettings, temporary: str) -> Access:
    """Return the access that a pool's settings describe. Raises PoolError."""
    try:
        return _in_cluster(settings) if settings.in_cluster else _from_files(settings, temporary)
    except PoolError:
        raise
    except ImportError:
        raise PoolError(
            "unusable",
            f"the node lacks Kubernetes' library; {KUBERNETES.remedy}",
        ) from None
    except yaml.YAMLError:  # its text would quote the file, which has credentials
        why = "it is not valid YAML"
    except Exception as error:  # the library doesn't validate its input
        why = str(error).rstrip(".")
    if settings.in_cluster:
        raise PoolError(
            "unusable",
            f"`in_cluster` can't be used ({why}); run the node in a Pod that has a service account "
            "token, or set `kubeconfig` instead",
        )
    raise PoolError("unusable", f"{settings.kubeconfig} can't be used ({why}); {_CHECK}")


def _in_cluster(settings: KubernetesSettings) -> Access:
    from kubernetes.config import incluster_config

    loaded = SimpleNamespace(api_key={})
    incluster_config.load_incluster_config(loaded)  # type: ignore[no-untyped-call]
    own = Path(incluster_config.SERVICE_TOKEN_FILENAME).with_name("namespace")
    return _access(loaded, settings.namespace or own.read_text().strip())


def _from_files(settings: KubernetesSettings, temporary: str) -> Access:
    from kubernetes.config.kube_config import KubeConfigLoader, KubeConfigMerger

    merged = KubeConfigMerger(settings.kubeconfig).config  # type: ignore[no-untyped-call]
    if merged is None:
        raise PoolError(
            "unusable", f"{settings.kubeconfig} doesn't exist; correct the pool's `kubeconfig`"
        )
    name = _context_name(settings, [each["name"] for each in merged.value["contexts"]])
    context = merged["contexts"].get_with_name(name)["context"].value
    user = (
        merged["users"].get_with_name(context["user"])["user"].value if context.get("user") else {}
    )
    if key := next((key for key in _UNSUPPORTED if key in user), None):
        raise PoolError(
            "unusable",
            f"the user of the context {name} has `{key}`, which JobD doesn't support; use a token, "
            "a certificate or a credential plugin (`exec`)",
        )
    errors = BufferingHandler(capacity=100)  # the library only logs the failure of a plugin
    errors.setLevel(logging.ERROR)
    logging.root.addHandler(errors)
    _ignore_empty_fields_of_plugins()
    loader = KubeConfigLoader(merged, name, config_base_path=None, temp_file_path=temporary)  # type: ignore[no-untyped-call]
    loaded = SimpleNamespace(api_key={})
    loader.load_and_set(loaded)  # type: ignore[no-untyped-call]
    if errors.buffer:
        why = " ".join(errors.buffer[0].getMessage().split()).rstrip(".")
        raise PoolError(
            "credential",
            f"the credential plugin of {settings.kubeconfig} has failed ({why}); {_CHECK}",
        )
    access = _access(loaded, settings.namespace or context.get("namespace") or "default")
    expiry = getattr(loader, "expiry", None)
    return msgspec.structs.replace(access, expires_at=expiry.timestamp()) if expiry else access


def _ignore_empty_fields_of_plugins() -> None:
    """Like kubectl, take a null or empty field for absent. The library takes it for a value."""
    from kubernetes.config import exec_provider, kube_config

    class Plugin(exec_provider.ExecProvider):
        def run(self, previous_response: object = None) -> dict[str, Any]:
            status = super().run(previous_response)  # type: ignore[no-untyped-call]
            return {name: value for name, value in (status or {}).items() if value}

    vars(kube_config)["ExecProvider"] = Plugin


def _context_name(settings: KubernetesSettings, names: list[str]) -> str:
    """Ignore `current-context`: `kubectl config use-context` must not move a pool elsewhere."""
    if settings.context in names or (not settings.context and len(names) == 1):
        return settings.context or names[0]
    has = f"no context {settings.context}" if settings.context else f"{len(names)} contexts"
    remedy = f"set the pool's `context` to one of: {', '.join(names)}" if names else _CHECK
    raise PoolError("unusable", f"{settings.kubeconfig} has {has}; {remedy}")


def _access(loaded: SimpleNamespace, namespace: str) -> Access:
    found: dict[str, Any] = vars(loaded)

    def text_of(*keys: str) -> str:
        return "\n".join(Path(found[key]).read_text() for key in keys if found.get(key))

    if not found.get("host", "").startswith(("https://", "http://")):
        raise ValueError("its cluster has no `server` that begins with https://")
    if not (found.get("proxy") or "http").startswith("http"):
        raise PoolError("unusable", "JobD doesn't support a SOCKS `proxy-url`; use an HTTP proxy")
    # Like kubectl, send no credentials over plain HTTP, which is meant for `kubectl proxy`.
    token = "".join(loaded.api_key.values()) if found["host"].startswith("https://") else ""
    return Access(
        server=found["host"],
        namespace=namespace,
        authorization=" ".join(token.split()),
        certificate=text_of("cert_file", "key_file"),
        authority=text_of("ssl_ca_cert"),
        verifies=found.get("verify_ssl", True),
        server_name=found.get("tls_server_name"),
        proxy=found.get("proxy"),
    )


def _main() -> None:
    settings = msgspec.json.decode(sys.stdin.buffer.read(), type=KubernetesSettings)
    found: Access | PoolStatus
    try:
        found = access_of(settings, sys.argv[1])
    except PoolError as error:
        found = PoolStatus(error.problem, str(error))
    sys.stdout.buffer.write(msgspec.json.encode(found))


if __name__ == "__main__":
    _main()
