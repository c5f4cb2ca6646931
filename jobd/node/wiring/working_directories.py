"""Start the parts of a node that handle the `files` and `artifacts` of jobs."""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import filterfalse
from pathlib import Path
from typing import Final

from actors import addresses, limits
from actors.backends.engines.container_engine import engine_sockets, find_engine, measure_engine
from actors.backends.engines.engine_address import is_cri
from actors.backends.engines.engine_files import KeptVolumes
from actors.backends.fetch.downloads import download
from actors.backends.fetch.git import fetch_commit, resolve_ref
from actors.backends.fetch.session import Allowed
from actors.backends.job_folders.arrival import ArrivingFolder, drop_arrivals, fill_copy
from actors.backends.job_folders.contents import FolderContents
from actors.backends.job_folders.home_volumes import HomeVolumes
from actors.backends.job_folders.kept import KeptDirectories
from actors.backends.job_folders.paths import FolderPaths
from actors.backends.job_folders.regular_copies import copy_regularly
from actors.backends.job_folders.shared import JobDirectories
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.backends.job_folders.workspaces import WorkspaceDirectories
from actors.backends.s3 import S3Objects
from actors.controllers.expiry import ExpiryHome
from actors.core.cluster.peers import Peers
from actors.core.files.work_port import WORK_ROOT
from actors.core.retention.folder_limits import FolderAge
from actors.core.security.sealing import Vault
from actors.core.security.url_policy import parse_networks
from actors.core.store.view import View
from actors.errors import InvalidInput, NotFound, Unavailable
from actors.execution.folder_service.attempts import AttemptFolders
from actors.execution.folder_service.keeper import FolderKeeper
from actors.execution.folder_service.kept import KeptFolders, Membership
from actors.execution.folder_service.old_paths import OldPaths
from actors.execution.folder_service.remote import JobFolders
from actors.execution.folder_service.workspaces import WorkspaceFolders
from actors.execution.inputs.git_files import GitFiles
from actors.execution.inputs.trees import Trees
from actors.execution.inputs.working_directories import WorkingDirectories
from actors.execution.moving.move_keeper import MoveKeeper
from actors.execution.moving.moves import Moves
from actors.execution.moving.state_copies import StateCopies
from actors.files.node_files import NodeFiles
from actors.model import keys
from actors.runtime import LoopHost
from actors.store.replica_messages import SubmitTxn
from jobd.api.gateway.own_node import ResolveRefs
from jobd.node.config import Config, ExecutionSection
from jobd.node.config.s3 import S3Section
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.files import FILES

_KEY: Final = "execution.download_networks"


def membership_of(host: LoopHost, view: View, directory: NodeDirectory) -> Membership:
    """Return a node's place in its cluster."""

    def has_session() -> bool:
        session = view.get(keys.session(directory.node_id))
        return session is not None and session.record.incarnation == directory.incarnation

    return Membership(
        directory.node_id,
        view,
        has_session,
        lambda txn: host.ask(addresses.REPLICA, SubmitTxn(txn)),
    )


def open_folders(
    membership: Membership,
    files: NodeFiles,
    host: LoopHost,
    peers: Peers,
    data: Path,
    config: Config,
    is_clearing: Callable[[str], bool],
) -> AttemptFolders:
    """Return the services for the folders that outlive their attempts."""
    sockets = engine_sockets(config.execution.container.address, os.environ)
    work, connect = WorkDirectories(data / WORK_ROOT), partial(_volumes, sockets, data)
    store, contents = KeptDirectories(work, connect), FolderContents(work, connect)
    section, clock = config.storage.failed_folders, host.clock
    age = FolderAge(section.keep_ms, is_set=section.keep is not None)
    kept = KeptFolders(store, contents.open, membership, files.threads, clock, age)
    shared = JobDirectories(work, connect)
    drop_arrivals(work)
    others = JobFolders(host, membership.view, peers, files)
    writers = partial(ArrivingFolder, work), partial(fill_copy, work)
    moves = Moves(*writers, others, kept, membership, files, clock)
    copies = StateCopies(copy_regularly, contents, others, membership, peers, clock)
    old_paths = OldPaths(FolderPaths(work), kept, membership.view, files.threads)
    workspaces = WorkspaceFolders(
        WorkspaceDirectories(work, connect),
        kept,
        membership,
        files.threads,
        clock,
        isolates_all=config.execution.isolate,
        is_clearing=is_clearing,
    )
    return AttemptFolders(
        shared,
        contents,
        kept,
        old_paths,
        moves,
        copies,
        workspaces,
        membership.view,
        files.threads,
        clock,
    )


def _volumes(sockets: Sequence[str], data: Path) -> KeptVolumes:
    """Connect to Docker or Podman, from a thread. Only then does the node import their package."""
    from actors.runners.job_supervisor.containers.docker.kept_volumes import DockerVolumes

    if (address := asyncio.run(find_engine(filterfalse(is_cri, sockets)))) is None:
        raise Unavailable(
            "the container engine that has the job's folder is not running",
            remedy="`jobctl node doctor NODE` checks the engine.",
        )
    return DockerVolumes(address, data, measure_engine)


def start_working_directories(
    actors: PinnedActors,
    view: View,
    peers: Peers,
    data: Path,
    settings: ExecutionSection,
    vault: Vault,
    folders: AttemptFolders,
    trees: Trees,
) -> WorkingDirectories:
    """Spawn the actors that delete old records and directories, and return the slots' service."""
    directories = WorkDirectories(data / WORK_ROOT)
    actors.spawn(addresses.EXPIRY, lambda: ExpiryHome(view, peers))
    actors.spawn(
        addresses.FOLDERS, lambda: FolderKeeper(folders.kept, folders.old_paths, folders.workspaces)
    )
    actors.spawn(addresses.MOVES, lambda: MoveKeeper(folders.moves))
    allowed = Allowed(parse_networks(settings.download_networks), _KEY)
    open_objects = partial(_open_objects, settings.s3, vault)
    git = GitFiles(view, partial(fetch_commit, allowed), directories.scratch)
    return WorkingDirectories(
        directories,
        data / FILES,
        partial(download, allowed),
        open_objects,
        folders,
        trees,
        git,
        vault.open,
        HomeVolumes(data, isolates_all=settings.isolate),
    )


def ref_resolver(settings: ExecutionSection) -> ResolveRefs:
    """Return a function that resolves Git refs, one at a time, and omits those that it can't."""
    allowed, turn = Allowed(parse_networks(settings.download_networks), _KEY), asyncio.Lock()

    async def resolve(names: Iterable[str]) -> dict[str, str]:
        commits, deadline_s = {}, time.monotonic() + limits.GIT_RESOLVE_S
        async with turn:
            for name in names:
                url, _, ref = name.partition("#")
                if commit := await asyncio.to_thread(resolve_ref, allowed, url, ref, deadline_s):
                    commits[name] = commit
        return commits

    return resolve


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

    pair = credential(settings.access_key_secret), credential(settings.secret_key_secret)
    return S3Objects(settings.endpoint, settings.region, *pair, check)
