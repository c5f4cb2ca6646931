"""Finish the removals of JobD's containers that a crash of Podman has cut short.

Podman deletes a container from its storage first, and then from its database. While a container is
only in the database, all lists of containers and networks fail in Docker's API, so no job can
start. Podman's own list still works.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final

from docker.api.client import APIClient
from docker.errors import APIError

_NOT_IN_STORAGE: Final = "container not known"
_OUR_LABELS: Final = "jobd."


def finish_removals(client: APIClient) -> None:
    """Remove those containers, if Podman allows it. Raises if Podman doesn't respond."""
    with suppress(APIError):
        listed = client._get(client._url("/libpod/containers/json"), params={"all": "true"})
        for each in client._result(listed, json=True):
            if _is_ours(each) and each["State"] != "running" and _lacks_storage(client, each["Id"]):
                with suppress(APIError):  # another thread may have been faster
                    client.remove_container(each["Id"], v=True, force=True)


def _is_ours(container: dict[str, Any]) -> bool:
    return any(label.startswith(_OUR_LABELS) for label in container["Labels"] or ())


def _lacks_storage(client: APIClient, container: str) -> bool:
    try:
        client.inspect_container(container)
    except APIError as error:
        return _NOT_IN_STORAGE in str(error.explanation)
    return False
