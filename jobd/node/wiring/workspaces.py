"""Start the parts of a node that handle the `files` and `artifacts` of jobs."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from actors import addresses
from actors.backends.fetch.downloads import download
from actors.backends.fetch.session import Allowed
from actors.backends.s3 import S3Objects
from actors.backends.work_directories import WorkDirectories
from actors.core.cluster.peers import Peers
from actors.core.security.sealing import Vault
from actors.core.security.url_policy import parse_networks
from actors.core.store.view import View
from actors.errors import InvalidInput, NotFound
from actors.execution.workspaces import Workspaces, WorkSweeper
from actors.homes.results import ResultHome
from jobd.config import ExecutionSection
from jobd.config_sections.s3 import S3Section
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.files import FILES

_KEY: Final = "execution.download_networks"


def start_workspaces(
    actors: PinnedActors,
    view: View,
    peers: Peers,
    data: Path,
    settings: ExecutionSection,
    vault: Vault,
) -> Workspaces:
    """Spawn the actors that delete old results and directories, and return the slots' service."""
    directories = WorkDirectories(data / "work")
    actors.spawn(addresses.RESULTS, lambda: ResultHome(view, peers))
    actors.spawn(addresses.WORK_SWEEPER, lambda: WorkSweeper(view, directories))
    allowed = Allowed(parse_networks(settings.download_networks), _KEY)
    open_objects = partial(_open_objects, settings.s3, vault)
    return Workspaces(directories, data / FILES, partial(download, allowed), open_objects)


def _open_objects(settings: S3Section, vault: Vault, check: Callable[[], None]) -> S3Objects:
    if not settings.endpoint:
        raise InvalidInput("the job uses an s3:// URL, but its node has no execution.s3.endpoint")

    def credential(name: str) -> str:
        try:
            value = vault.open(name).strip()
        except NotFound:
            value = ""
        if not (value and value.isascii() and value.isprintable()):
            raise InvalidInput(
                f"S3 needs a key in the secret {name}; run: jobctl secret put {name}"
            )
        return value

    keys = credential(settings.access_key_secret), credential(settings.secret_key_secret)
    return S3Objects(settings.endpoint, settings.region, *keys, check)
