"""`jobctl backup`: create, verify and restore backups of a node's data.

`create` backs up any running node, or a stopped node on this machine. `verify` and `restore`
work on files and contact no node.
"""

from __future__ import annotations

import os
import shlex
import shutil
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from actors.core.text.amounts import first_few
from actors.core.text.sizes import size_text
from actors.errors import (
    ConfigError,
    Conflict,
    Corrupt,
    DataDirectory,
    InvalidInput,
    JobdError,
    NotFound,
)
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.failure import CONFLICT, SERVER_ERROR, UNREACHABLE, Failure, is_local, of_error
from jobd.cli.base.hold import hold_option, wants_hold
from jobd.cli.base.output import moment, note, warn
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.status_line import StatusLine
from jobd.cli.cluster.store import stopped
from jobd.client.endpoints import Ops
from jobd.client.operation import body_of
from jobd.discovery import is_alive
from jobd.discovery.choice import named_data
from jobd.system.platforms import require_linux

if TYPE_CHECKING:
    from jobd.client.json_views import StagedBackupJson
    from jobd.node.backup.backup_files import Manifest, Origin, Progress


_TELL_EVERY_S: Final = 0.1
_NAMED_SETS: Final = 20
_REPAIR: Final = (
    "The node repairs a set from another node when a job next uses the set. If no other node has "
    "it, that job fails, and you can send the files again. Then create a new backup"
)
_BACKUP: Final = click.Path(exists=True, file_okay=False, path_type=Path)


@click.group()
def backup() -> None:
    """Create, verify and restore backups."""


@backup.command()
@click.argument("directory", type=click.Path(file_okay=False, path_type=Path))
@click.option(
    "--from",
    "node",
    metavar="NODE",
    help="Fetch the backup from this node in your local network, even if the cluster is down. "
    "This asks for the recovery key, and implies --without-files.",
)
@click.option(
    "--without-files",
    is_flag=True,
    help="Leave out datasets, artifacts and logs, but keep the files that future work needs.",
)
@pass_session
def create(session: Session, directory: Path, node: str | None, without_files: bool) -> None:
    """Back up a node into DIRECTORY and print the backup's path.

    The backup is named after the revision that it contains. A running node keeps working during the
    backup. It includes neither workspaces nor the output of attempts that are still running.

    If a download from another machine is interrupted, repeat the command to resume it.
    """
    os.umask(0o077)
    with _errors():
        try:
            client = session.client if node is None else _with_recovery_key(session, node)
            dest = _of_running(client, directory, without_files or node is not None)
            _note_workspaces(client)
        except JobdError as failure:
            if node or of_error(failure) != UNREACHABLE or not _means_stopped_node(session):
                raise
            dest = _of_stopped(session, directory, without_files)
        if sys.platform == "linux" and (damage := _damage_in(dest)):
            warn(Notice("damaged_files", damage, _REPAIR))
    click.echo(dest)


@backup.command()
@click.option("--replace", is_flag=True, help="Replace a lost or stolen key.")
@pass_session
def key(session: Session, replace: bool) -> None:
    """Create the cluster's recovery key, and print it.

    With this key, a worker's backup can replace a lost voter, and your logins keep working. Each
    backup needs the key that the cluster had when the backup was created.
    """
    from jobd.tls.recovery_key import RecoveryKey

    new = RecoveryKey.generate()
    session.client.call(Ops.put_recovery_key(body={**new.public_keys(), "replace": replace}))
    click.echo(new.text)
    note("Save this key in your password manager. It is secret, and can't be shown again.")


@backup.command()
@click.argument("backup", type=_BACKUP)
def verify(backup: Path) -> None:
    """Check the integrity of a backup's files and stored state."""
    require_linux("jobctl backup")
    from jobd.node.backup.backup_files import check_files, read_manifest

    with _errors():
        manifest = read_manifest(backup)
        with _progress("checking", manifest.bytes) as progress:
            check_files(backup, manifest, progress)
        from jobd.node.wiring.backup import check_state

        rows = check_state(backup, manifest.origin)
        if damage := _damage_in(backup):
            raise Corrupt(damage, remedy=f"Everything else can be restored. {_REPAIR}")
    say_outcome(f"{_told(manifest)}, {rows} keys: intact")


@backup.command()
@click.argument("backup", type=_BACKUP)
@click.option(
    "--skip-damaged", is_flag=True, help="Leave out damaged files, except the state and the keys."
)
@hold_option
@pass_session
def restore(session: Session, backup: Path, skip_damaged: bool, hold: bool | None) -> None:
    """Restore a backup into an empty data directory.

    Choose the directory with `jobctl --data`. The restored node is the first node of a new cluster.
    Attempts that were running at the time of the backup count as lost, and each job's `node_lost`
    policy applies. The command lists any damaged logs, and leaves them out.

    For a worker's backup, the command asks for the recovery key, unless it is in JOBD_RECOVERY_KEY
    or on stdin.
    """
    require_linux("jobctl backup")
    from jobd.node.backup.backup_files import read_manifest
    from jobd.node.wiring.backup import restore as restore_to

    os.umask(0o077)
    data = _data_of(session)
    with _errors():
        manifest = read_manifest(backup)
        hold = wants_hold(hold)
        with _progress("restoring", manifest.bytes) as progress:
            revision, lacking, _, inherited = restore_to(
                backup,
                data,
                now_ms=time.time_ns() // 1_000_000,
                progress=progress,
                skip_damaged=skip_damaged,
                hold=hold,
            )
    say_outcome(f"{_told(manifest)}: restored, continues at revision {revision}")
    for sentence in (*inherited, *lacking):
        note(sentence)
    note(f"start it with `jobd start --data {shlex.quote(str(data))}`")


def _damage_in(backup: Path) -> str:
    """Return a sentence about the damaged file sets in a backup, or "" if there are none."""
    from jobd.node.wiring.backup import check_file_sets
    from jobd.node.wiring.files import FILES

    with _progress("checking files", _size(backup / FILES)) as progress:
        sets = check_file_sets(backup, progress)
    named = first_few(sets, _NAMED_SETS)
    return named and f"these file sets were damaged on the node's disk: {named}"


def _with_recovery_key(session: Session, node: str) -> Client:
    """Return a client for the backups at a node's local listener, which needs no valid token."""
    from jobd.tls.recovery_key import ask_for_recovery_key

    listener, found = session.client.nodes.local.find(node)
    if (recovery_key := ask_for_recovery_key()) is None:
        raise InvalidInput(
            "--from needs the recovery key",
            remedy="Enter the key at the prompt, or pass it on stdin or in JOBD_RECOVERY_KEY.",
        )
    proof = recovery_key.proof_for(listener.node)
    return Client(lambda: found._replace(token=proof))


def _means_stopped_node(session: Session) -> bool:
    """Return whether a data directory is meant. It never stands in for the cluster of a login."""
    with suppress(JobdError):
        if session.client.ca and not named_data(session.data):
            return False
    return (_data_of(session) / "format").exists()


def _note_workspaces(client: Client) -> None:
    with suppress(JobdError):  # an older node has none, and a recovery key may not ask
        if items := client.call(Ops.list_workspaces(limit=500))["items"]:
            size = size_text(sum(item["size_bytes"] for item in items))
            note(
                f"the backup lacks the files of the workspaces ({size}), which stay on their nodes"
            )


def _of_running(client: Client, directory: Path, without_files: bool) -> Path:
    """Resume a download, or else have the node stage a backup, and copy or download it."""
    from jobd.api.views.backup_views import BackupListing
    from jobd.node.backup.backup_files import read_manifest
    from jobd.node.backup.partial_download import PartialDownload

    download = PartialDownload(directory, without_files=without_files)
    listing = download.interrupted()
    if listing is not None and client.find(Ops.get_backup(listing.id)) is not None:
        note(f"resuming the download of the backup of {moment(listing.origin['made_ms'])}")
    else:
        staged = client.call(Ops.stage_backup(without_files=without_files or None))
        _warn_of_lacks(staged.get("lacks", ""))
        if (path := _own(staged)) is not None:
            return _copy(path, directory, without_files)
        listing = client.persist(Ops.get_backup(staged["id"]).into(BackupListing))
    piece = Ops.read_backup(listing.id).reading(body_of)
    with _progress("downloading", sum(listing.files.values())) as progress:
        dest = download.fetch(
            listing, lambda offset: client.persist(piece.with_query(offset=offset)), progress
        )
    say_outcome(_told(read_manifest(dest)))
    with suppress(JobdError):  # the backup is complete, and the node deletes its copy in time
        client.call(Ops.delete_backup(listing.id))
    return dest


def _of_stopped(session: Session, directory: Path, without_files: bool) -> Path:
    require_linux("jobctl backup")
    from jobd.node.wiring.backup import lacks_of_stopped, stage_stopped

    with stopped(session) as data:
        now_ms = time.time_ns() // 1_000_000
        _warn_of_lacks("" if without_files else lacks_of_stopped(data, now_ms))
        staged = stage_stopped(data, now_ms, without_files=without_files)
        return _copy(staged, directory, without_files)


def _warn_of_lacks(lacks: str) -> None:
    if lacks:
        remedy = "save those that you need with `jobctl job download` or `jobctl job output`"
        warn(Notice("backup_lacks_results", lacks, remedy))


def _copy(staged: Path, directory: Path, without_files: bool) -> Path:
    from jobd.node.backup.backup_files import TOPICS, name_of, save

    with _taken(staged) as (source, origin):
        has_topics = (source / TOPICS).exists()
        dest = name_of(directory, origin, is_new=has_topics, without_files=without_files)
        if dest.exists():
            say_outcome("nothing has changed since this backup was created")
        else:
            with _progress("copying", _size(source)) as progress:
                manifest = save(source, dest, origin, progress)
            say_outcome(_told(manifest))
    return dest


def _own(answer: StagedBackupJson) -> Path | None:
    """Return the path of a staged backup on this machine, or None if it must be downloaded.

    The path is removed later, so it must be in its place in the data directory of a running node.
    """
    from jobd.node.backup.backup_files import is_staged

    named = str(answer.get("path"))
    with suppress(OSError, ValueError):
        path = Path(named).resolve(strict=True)
        if is_staged(path) and is_alive(path.parent.parent):
            return path
    if answer.get("id"):
        return None
    raise Failure(
        f"the node is too old for downloads, and {named} was not staged by a local node",
        remedy="Upgrade the node, or run `jobctl backup create` on its machine as root.",
        exit_code=CONFLICT,
    )


@contextmanager
def _taken(staged: Path) -> Iterator[tuple[Path, Origin]]:
    """Remove what was staged once it is copied."""
    from jobd.node.backup.backup_files import holding, take_origin

    with holding(staged):
        try:
            yield staged, take_origin(staged)
        finally:
            shutil.rmtree(staged, ignore_errors=True)


def _data_of(session: Session) -> Path:
    return Path(named_data(session.data) or "jobd-data")


def _size(directory: Path) -> int:
    return sum(path.stat().st_size for path in directory.rglob("*") if path.is_file())


def _told(manifest: Manifest) -> str:
    origin = manifest.origin
    return (
        f"revision {origin.revision} of {moment(origin.made_ms)}, "
        f"{len(manifest.files)} files, {manifest.bytes / 2**20:.1f} MiB"
    )


@contextmanager
def _progress(doing: str, length: int) -> Iterator[Progress]:
    """Say on a terminal how far it is; nothing elsewhere."""
    line, done, told_at = StatusLine(), 0, 0.0

    def advance(count: int) -> None:
        nonlocal done, told_at
        done += count
        if line.on and time.monotonic() - told_at > _TELL_EVERY_S:
            told_at = time.monotonic()
            line.show(f"{doing} {done / 2**20:.0f} of {length / 2**20:.0f} MiB")

    try:
        yield advance
    finally:
        line.close()


@contextmanager
def _errors() -> Iterator[None]:
    try:
        yield
    except JobdError as error:
        if not is_local(error):
            raise
        yours = isinstance(error, ConfigError | Conflict | DataDirectory | InvalidInput | NotFound)
        code = CONFLICT if yours else SERVER_ERROR
        raise Failure(error.message, remedy=error.remedy, exit_code=code) from None
    except OSError as error:
        raise Failure(
            f"{error.filename or 'the backup'}: {error.strerror}",
            remedy="Fix its owner and permissions, or choose another location.",
        ) from None
