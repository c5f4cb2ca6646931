"""A node's data directory, with its format version, lock and identity.

format        the version, an integer; a newer one is rejected, an older one is upgraded
lock          locked with flock by the process that uses the directory
node.json     the node's id, cluster, incarnation and starts; replaced atomically and fsynced
peers.json    the last known state of the other nodes' directories
admin.token   the token created at the first start, 0600
run/          sockets, and a node.json through which clients find this node, 0700
backups/      staged backups
keys/         the private key that decrypts this node's secrets, 0700
audit/        the audit trail, in which each record is chained to the previous one
log/ events/ spool/ joblogs/ artifacts/ state.sqlite
"""

from __future__ import annotations

import errno
import fcntl
import json
import os
import secrets
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from fnmatch import fnmatch
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.core.cluster.lineage import Start, extended
from actors.core.text.starting_over import CLEAR_DATA
from actors.errors import DataDirectory, Unavailable
from actors.model.ids import make_id
from jobd.node.data.entries import DATA_ENTRIES
from jobd.system.atomic_file import write_atomically

# 2: the log has records of a cluster's consensus, and the image says where that stands. A node that
# knows only 1 can't go on from it; what 1 wrote is read as it is.
FORMAT: Final = 2
_READ: Final = ("1", str(FORMAT))
REPLACE_NODE: Final = (
    "start the node from its original directory; if that is gone, remove the node with "
    f"`jobctl cluster remove`, {CLEAR_DATA}, and join again"
)
_NONCE_BITS: Final = 63
_UNFINISHED: Final = "restore not finished"
RESERVE: Final = "run/reserve"  # space that the last process has saved for this start
_LOST_AND_FOUND: Final = "lost+found"
_LOOK_S: Final = 0.1
# A file system that is not there yet, or not now.
_NOT_MOUNTED: Final = (
    errno.ENODEV,
    errno.ENOTCONN,
    errno.ESTALE,
    errno.EHOSTDOWN,
    errno.EHOSTUNREACH,
    errno.ETIMEDOUT,
)


class NodeDirectory:
    """An opened, locked data directory."""

    def __init__(self, path: Path, lock_fd: int, identity: dict[str, Any]) -> None:
        self.path = path
        self._lock_fd = lock_fd
        self._identity = identity
        self._opened = path.stat()

    @classmethod
    def open(cls, path: Path, *, new_id: str) -> NodeDirectory:
        """Open or create a directory and lock it; a new one gets `new_id`.

        Raises DataDirectory, and Unavailable while its file system is not there.
        """
        path = path.absolute()
        try:
            _make(path)
            (path / "run").mkdir(mode=0o700, exist_ok=True)
            (path / "run").chmod(0o700)
            check_writable(path)
            lock_fd = _lock(path)
            (path / "run" / "node.json").unlink(missing_ok=True)  # a killed process's
        except OSError as error:
            unusable = _unusable(path, error.strerror or str(error))
            if error.errno in _NOT_MOUNTED:
                raise Unavailable(unusable.message, remedy="check that it is mounted") from None
            raise unusable from None
        try:
            _check_format(path)
            identity = _identity(path, new_id)
        except BaseException:
            os.close(lock_fd)
            raise
        shutil.rmtree(path / RESERVE, ignore_errors=True)
        return cls(path, lock_fd, identity)

    @property
    def node_id(self) -> str:
        """This node's id, minted with the directory."""
        return str(self._identity["id"])

    @property
    def cluster_id(self) -> str:
        """The id of the cluster: a node alone is one of its own."""
        return str(self._identity["cluster"])

    def belong(self, cluster: str) -> None:
        """Be of a cluster: durable when this returns. Raises DataDirectory."""
        if cluster != self.cluster_id:
            self._replace(self._identity | {"cluster": cluster})

    @property
    def incarnation(self) -> int:
        """The incarnation last taken."""
        return int(self._identity["incarnation"])

    def next_incarnation(self) -> int:
        """Take the next incarnation: durable when this returns. Raises DataDirectory."""
        self._replace(self._identity | {"incarnation": self.incarnation + 1})
        return self.incarnation

    @property
    def starts(self) -> tuple[Start, ...]:
        """The latest starts of a node on this directory, the current one last."""
        return _starts(self._identity)

    def start(self, logged: int) -> int:
        """Record a start with this last record in the log, and return its new incarnation.

        Raises DataDirectory, also if the cluster has refused this directory as a copy.
        """
        if reason := self._identity.get("refused", {}).get(self.cluster_id):
            raise DataDirectory(reason, remedy=REPLACE_NODE)
        start = Start(self.incarnation + 1, secrets.randbits(_NONCE_BITS), logged)
        starts = msgspec.to_builtins(extended(self.starts, start))
        self._replace(self._identity | {"incarnation": start.incarnation, "starts": starts})
        return start.incarnation

    def retire(self, reason: str) -> None:
        """Never start again in the current cluster. Raises DataDirectory."""
        self._replace(self._identity | {"refused": {self.cluster_id: reason}})

    def _replace(self, identity: dict[str, Any]) -> None:
        write_atomically(self.path / "node.json", json.dumps(identity).encode(), sync=True)
        self._identity = identity

    @property
    def run(self) -> Path:
        """Where sockets and what others need to find this node live."""
        return self.path / "run"

    def check_in_place(self) -> None:
        """Raise FileNotFoundError if the path leads nowhere now, or to another directory."""
        if not os.path.samestat(self._opened, self.path.stat()):
            raise FileNotFoundError(
                errno.ENOENT, "it has been replaced by another directory", str(self.path)
            )

    def close(self) -> None:
        """Let another process have the directory."""
        os.close(self._lock_fd)


def _make(path: Path) -> None:
    """Make a data directory that only its user can read, unless it is there.

    Where root makes it, others may pass: jobs of another `user` reach their files through it.
    """
    is_new = not path.exists()
    path.mkdir(mode=0o700, parents=True, exist_ok=True)
    if is_new and os.geteuid() == 0:
        path.chmod(0o711)


@contextmanager
def filling(path: Path, *, new_id: str, backup: str = "") -> Iterator[None]:
    """Let a block restore a backup into an empty directory, for a new node in a new cluster.

    Until the block ends, the `format` file holds a value that no node accepts, so no node starts on
    an unfinished directory. Such a directory counts as empty. If the block raises, the directory is
    emptied. Raises DataDirectory when it is not empty, or can't be written to.
    """
    path = path.absolute()
    with ExitStack() as stack:
        try:
            _make(path)
            stack.callback(os.close, fd := os.open(path, os.O_RDONLY | os.O_CLOEXEC))
            fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
            with suppress(FileNotFoundError):
                if (path / "format").read_bytes().strip() == _UNFINISHED.encode():
                    _empty(path)
            found = {entry.name for entry in path.iterdir()} - {_LOST_AND_FOUND}
        except BlockingIOError:
            cause = f"another restore into {path} is in progress"
            raise DataDirectory(cause, remedy="wait until it has finished") from None
        except OSError as error:
            raise _unusable(path, error.strerror or str(error)) from None
        if found:
            raise DataDirectory(f"{path} is not empty: it contains {min(found)}")
        write_atomically(path / "format", f"{_UNFINISHED}\n".encode(), sync=True)
        try:
            yield
            identity = {"id": new_id, "cluster": new_id, "incarnation": 0, "backup": backup}
            write_atomically(path / "node.json", json.dumps(identity).encode(), sync=True)
            write_atomically(path / "format", f"{FORMAT}\n".encode(), sync=True)
        except BaseException:
            _empty(path)
            raise


def _own_entries(path: Path) -> list[Path]:
    return [each for each in path.iterdir() if any(fnmatch(each.name, e) for e in DATA_ENTRIES)]


def _empty(path: Path) -> None:
    """Delete an unfinished restore, with its mark last. Files that aren't JobD's are kept."""
    for entry in sorted(_own_entries(path), key=lambda entry: entry.name == "format"):
        if not entry.is_dir():
            entry.unlink()
        elif entry.name != "backups":  # a restore creates none, but a user may
            shutil.rmtree(entry)


def restored_from(path: Path) -> str:
    """Return the checksum of the backup from which a directory was completely restored, or ""."""
    with suppress(OSError, ValueError, KeyError):
        if (path / "format").read_text().strip() in _READ:
            return str(json.loads((path / "node.json").read_text())["backup"])
    return ""


def new_node_id() -> str:
    """Mint the id of a new node."""
    return make_id(time.time_ns() // 1_000_000, secrets.randbits(80))


def check_writable(path: Path) -> None:
    """Raise DataDirectory if one of JobD's own entries can't be written, as after a run as root."""
    for entry in _own_entries(path):
        is_usable = os.access(entry, os.W_OK)
        if not is_usable and os.path.lexists(entry):  # a running node renames temporary files
            raise _unusable(path, f"{entry.name} is not writable")


def _unusable(path: Path, why: str) -> DataDirectory:
    return DataDirectory(
        f"the data directory {path} can't be used: {why}",
        remedy="choose another directory with --data, or fix its owner and permissions",
    )


def _lock(path: Path) -> int:
    fd = os.open(path / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        _take(fd)
    except BlockingIOError:
        holder = os.pread(fd, 32, 0).decode(errors="replace").strip() or "unknown"
        os.close(fd)
        raise DataDirectory(
            f"the data directory {path} is in use by process {holder}",
            remedy="stop that node, or give this one another directory with --data",
        ) from None
    os.ftruncate(fd, 0)
    os.pwrite(fd, f"{os.getpid()}\n".encode(), 0)
    return fd


def _take(lock_fd: int) -> None:
    """Take a lock. Raises BlockingIOError when another node has it.

    Who looks whether a node lives (`jobd.discovery`) holds it for an instant.
    """
    deadline = time.monotonic() + _LOOK_S
    while True:
        try:
            return fcntl.flock(lock_fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if time.monotonic() > deadline:
                raise
            time.sleep(_LOOK_S / 10)


def _check_format(path: Path) -> None:
    file = path / "format"
    if not file.exists():
        if (path / "log").exists():
            raise DataDirectory(
                f"{path} contains a write-ahead log but no `format` file",
                remedy="restore the file from a backup; this directory may be a partial copy",
            )
        write_atomically(file, f"{FORMAT}\n".encode(), sync=True)
        return
    text = file.read_text().strip()
    if text == _UNFINISHED:
        raise DataDirectory(
            f"the restore into {path} was interrupted",
            remedy="run the restore again",
        )
    if text not in _READ:
        raise DataDirectory(
            f"the data directory {path} has format {text[:20]!r}, this node reads format {FORMAT}",
            remedy="start it with the JobD version that wrote it",
        )
    if text != str(FORMAT):
        write_atomically(file, f"{FORMAT}\n".encode(), sync=True)


def _starts(identity: dict[str, Any]) -> tuple[Start, ...]:
    return msgspec.convert(identity.get("starts", ()), tuple[Start, ...])


def _identity(path: Path, new_id: str) -> dict[str, Any]:
    file = path / "node.json"
    if not file.exists():
        if (path / "log").exists():
            raise DataDirectory(
                f"{path} contains a write-ahead log but no `node.json`",
                remedy="that file holds the node's identity; restore it from a backup",
            )
        new = {"id": new_id, "cluster": new_id, "incarnation": 0}
        write_atomically(file, json.dumps(new).encode(), sync=True)
        return new
    try:
        identity: dict[str, Any] = json.loads(file.read_text())
        if not isinstance(identity["id"], str) or not isinstance(identity["incarnation"], int):
            raise TypeError("id or incarnation has the wrong type")
        _starts(identity)
        msgspec.convert(identity.get("refused", {}), dict[str, str])
    except (ValueError, KeyError, TypeError, msgspec.ValidationError) as error:
        raise DataDirectory(
            f"{file} is damaged: {error}",
            remedy="restore it from a backup; don't use an older `incarnation` than the "
            "node last had",
        ) from None
    return identity
