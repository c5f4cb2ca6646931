"""Look up container images in the engine, and pull them.

This avoids three behaviours of the `docker` package: it sends the node's own logins to registries,
it waits forever for a silent registry, and it treats an error during a pull as a success.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from typing import Any

from docker.api.client import APIClient
from docker.auth import encode_header
from docker.errors import APIError, NotFound
from docker.utils import parse_repository_tag
from requests.exceptions import ReadTimeout
from urllib3.exceptions import ReadTimeoutError

from actors.core.supervisor.launch import Container
from actors.core.text.image_names import short_name
from actors.limits import PULL_SILENT_S, TAG_CHECK_S
from actors.runners.job_supervisor.containers.docker.daemon import HTTP_ERRORS, refusing
from actors.runners.job_supervisor.containers.engine import Image, NoDigestError
from actors.runners.job_supervisor.containers.images import image_of, time_ms
from actors.runners.job_supervisor.containers.problems import NOT_STARTED, cannot


class Progress:
    """How far a pull is, by the steps that the engine tells of."""

    def __init__(self) -> None:
        self._bytes: dict[str, int] = {}  # by layer
        self._done = 0

    def take(self, step: dict[str, Any]) -> None:
        """Note a step."""
        layer, status = step.get("id", ""), step.get("status")
        if status == "Pulling fs layer":
            self._bytes[layer] = 0
        elif status == "Downloading":
            self._bytes[layer] = (step.get("progressDetail") or {}).get("current", 0)
        elif status == "Pull complete":
            self._done += 1

    def __str__(self) -> str:
        """Say it in a few words."""
        megabytes = sum(self._bytes.values()) / 1e6
        return f"{megabytes:.0f} MB so far, {self._done} of {len(self._bytes)} layers done"


def find_image(client: APIClient, name: str) -> Image | None:
    """Return an image, None if the engine lacks it. Raises CannotStartError for a bad name."""
    with refusing(NOT_STARTED):
        try:
            found = client.inspect_image(name)
        except NotFound:
            return None
    digests, names = found["RepoDigests"] or [], len(found["RepoTags"] or ())
    image = image_of(found["Id"], digests, names, found["Architecture"], found["Config"] or {})
    tagged = (found.get("Metadata") or {}).get("LastTagTime")
    return image._replace(created_ms=time_ms(found.get("Created")), tagged_ms=time_ms(tagged))


def registry_digest(client: APIClient, container: Container) -> str:
    """Ask the registry which digest a job's image has there. Raises NoDigestError."""
    try:
        answer = client._get(
            client._url("/distribution/{0}/json", container.image),
            headers=_login(container),
            timeout=TAG_CHECK_S,
        )
        return str(client._result(answer, json=True)["Descriptor"]["digest"])
    except APIError as error:
        raise NoDigestError(" ".join(str(error.explanation or error).split())) from None
    except (*HTTP_ERRORS, KeyError):
        raise NoDigestError(f"it didn't answer within {TAG_CHECK_S} s") from None


def was_pulled_since(client: APIClient, name: str, since_ms: int) -> bool:
    """Search Docker's recent events for a pull, which doesn't set an image's `LastTagTime`."""
    since, until = f"{since_ms / 1000:.3f}", f"{time.time():.3f}"
    query = {"since": since, "until": until, "filters": json.dumps({"event": ["pull"]})}
    events = client._result(client._get(client._url("/events"), params=query, timeout=TAG_CHECK_S))
    pulled = (json.loads(event)["Actor"]["ID"] for event in events.split("\n") if event)
    return short_name(name) in map(short_name, pulled)


def _login(container: Container) -> dict[str, bytes]:
    """Return the header with a job's login. An empty login keeps out that of the node's user."""
    return {"X-Registry-Auth": encode_header(container.login.by_variable)}


def pull(client: APIClient, container: Container, goes_on: Callable[[object], bool]) -> None:
    """Pull an image, while `goes_on` says so of its progress. Raises CannotStartError."""
    what, progress = f"the image {container.image} can't be pulled", Progress()
    try:
        with refusing(what):
            for step in _steps(client, container):
                if failure := step.get("errorDetail") or step.get("error"):  # despite status 200
                    why = failure.get("message", failure) if isinstance(failure, dict) else failure
                    raise cannot(what, str(why))
                progress.take(step)
                if not goes_on(progress):
                    return
    except (ReadTimeout, ReadTimeoutError):
        raise cannot(what, f"timeout: no data arrived for {PULL_SILENT_S / 60:g} min") from None


def _steps(client: APIClient, container: Container) -> Iterator[dict[str, Any]]:
    """Yield what the engine tells of a pull."""
    name, tag = parse_repository_tag(container.image)
    answer = client._post(
        client._url("/images/create"),
        params={"fromImage": name, "tag": tag or "latest"},
        headers=_login(container),
        stream=True,
        timeout=PULL_SILENT_S,
    )
    client._raise_for_status(answer)
    yield from client._stream_helper(answer, decode=True)
