"""The connections to Docker or Podman, and the translation of their errors."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from docker.api.client import APIClient
from docker.errors import APIError, DockerException
from requests.exceptions import RequestException
from urllib3.exceptions import HTTPError

from actors.backends.engines.engine_address import socket_of
from actors.runners.job_supervisor.containers.docker.client import Client
from actors.runners.job_supervisor.containers.docker.podman_repair import finish_removals
from actors.runners.job_supervisor.containers.docker.traits import Traits, traits_of
from actors.runners.job_supervisor.containers.engine import EngineAwayError
from actors.runners.job_supervisor.containers.problems import cannot

HTTP_ERRORS: Final = (RequestException, HTTPError)
ANSWER_S: Final = 60.0
# What an engine says whose own parts are gone already: it stops, and has refused nothing.
_STOPPING: Final = (
    "database not open",
    "transport is closing",
    "client connection is closing",
    "containerd.sock",
)


class Daemon:
    """The engine's process. `owner` is the label of this data directory's containers."""

    def __init__(self, host: str, owner: str, home: str = "") -> None:
        self.home = home
        self.owner = owner
        self.socket = socket_of(host)
        self._host = host
        self._idle: list[APIClient] = []
        self._traits: Traits | None = None  # None: to be asked

    @contextmanager
    def client(self) -> Iterator[APIClient]:
        """Lend a client to one thread. Unhandled errors of the engine become EngineAwayError."""
        try:
            try:
                client = self._idle.pop()
            except IndexError:
                client = Client(self._host, ANSWER_S)
            try:
                yield client
            finally:
                self._idle.append(client)
        except (DockerException, *HTTP_ERRORS, OSError) as error:
            raise EngineAwayError(error) from None

    def prepare(self, client: APIClient) -> Traits:
        """Learn a new engine's traits, and repair any damage from its predecessor's crash."""
        traits = traits_of(client)
        if traits.podman:
            finish_removals(client)
        self._traits = traits
        return traits

    def traits(self, client: APIClient) -> Traits:
        """Return the engine's traits, preparing it if it is new. Raises as its client does."""
        return self._traits or self.prepare(client)

    def forget_traits(self) -> None:
        """Note that another engine may respond from now on."""
        self._traits = None


@contextmanager
def refusing(what: str) -> Iterator[None]:
    """Turn an error response into CannotStartError, unless the engine is stopping."""
    try:
        yield
    except APIError as error:
        why = str(error.explanation or error)
        if any(part in why.lower() for part in _STOPPING):
            raise
        raise cannot(what, why) from None


def remove_if_possible(remove: Callable[..., None], name: str, **how: bool) -> None:
    """Remove a container or a volume, unless it is gone or in use."""
    try:
        remove(name, **how)
    except APIError as error:
        if error.status_code not in (404, 409):  # it went meanwhile, is going, or others use it
            raise
