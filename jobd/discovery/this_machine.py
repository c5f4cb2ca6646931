"""Discover the nodes on this machine from the files that they write to their data directories.

Those files survive a kill -9, after which anyone can listen on the node's port. So a token that was
discovered, or given without an address, is a `LocalToken`, which restricts where it may be sent.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import Any, Final, NamedTuple, Self

from actors.errors import DataDirectory

SYSTEM_DATA: Final = Path("/var/lib/jobd")  # of the system service


class LocalToken(str):
    """A token for the node that lives in a data directory, and for the others of its cluster."""

    __slots__ = ("_data",)
    _data: Path

    def __new__(cls, token: str, data: str) -> Self:
        """Bind a token to a data directory, without what a file or a shell left around it."""
        made = super().__new__(cls, token.strip())
        made._data = Path(data)
        return made

    def is_for(self, place: str) -> bool:
        """Return whether a node that lives now serves HOST:PORT, or it is on another machine.

        The other nodes of this machine are looked for below the directory, where `jobd dev` has
        them, and beside it.
        """
        data = self._data.absolute()
        with suppress(OSError):
            user = data.stat().st_uid
            near = chain((data,), data.glob("*/"), data.parent.glob("*/"))
            mine = (each for each in near if place in _places(each) and each.stat().st_uid == user)
            if any(map(is_alive, mine)):
                return True
        return place not in _places(data) and not is_loopback(place.rpartition(":")[0])

    @property
    def why_withheld(self) -> str:
        """The reason not to send it to a listener that it isn't for."""
        if is_starting_or_running(self._data) and not is_alive(self._data):
            return "the node is starting or stopping"
        return "the node has exited, and another process is listening there"


def may_go(token: str | None, place: str) -> bool:
    """Return whether a token may be sent to HOST:PORT; one that came with an address may."""
    return not isinstance(token, LocalToken) or token.is_for(place)


class LocalNode(NamedTuple):
    """A node that runs in a data directory, or ran there until it was killed.

    `note` is what it says of itself (`url`, `cluster`, `pid`, ...), `token` the one that it minted
    at its first start, "" if this user may not read it, or there is none.
    """

    data: str
    note: dict[str, Any]
    token: LocalToken


def node_in(data: Path) -> LocalNode | None:
    """Return the node of a data directory, None while none runs there."""
    note = _note(data / "run" / "node.json")
    token = LocalToken(_text(data / "admin.token") or "", str(data))
    return LocalNode(str(data), note, token) if note else None


def is_starting_or_running(data: Path) -> bool:
    """Return whether the process that last locked a data directory still exists."""
    return Path("/proc", _text(data / "lock") or "none").exists()


def absence(data: str) -> tuple[str, str]:
    """Return why `node_in` finds no node in a data directory, and what to do about it."""
    if is_starting_or_running(Path(data)):
        return (
            f"the node in {data} is not accepting requests yet",
            "Its log shows what it is waiting for.",
        )
    start = f"jobd start --data {shlex.quote(str(data))}"
    return f"no node is running in {data}", f"Start one with `{start}`."


def local_nodes(env: Mapping[str, str], *, strict: bool = False) -> Iterator[LocalNode]:
    """Yield the nodes that nobody has to name.

    In ./jobd-data; in ./jobd-dev, where `jobd dev` stands for all its nodes, divided by commas;
    where nodes of this user say in $XDG_RUNTIME_DIR/jobd that their data are, the newest first.
    What a directory of another user says is that user's word: it is left out, or, if `strict`,
    raises DataDirectory.
    """
    places = [Path("jobd-data"), Path("jobd-dev")]
    if runtime := env.get("XDG_RUNTIME_DIR"):
        places += noted_places(Path(runtime) / "jobd")
    for place in places:
        stranger = _stranger(place, env)
        if stranger and strict:
            raise DataDirectory(
                f"{place} belongs to {stranger}, who could redirect this command to any server",
                remedy=f"If you trust that user, set JOBD_DATA={place}. Otherwise, specify a node.",
            )
        if not stranger and (node := node_in(place)) is not None:
            yield node


def has_node(env: Mapping[str, str]) -> bool:
    """Return whether this machine seems to run a node, even if this user can't use that node."""
    return os.path.isdir(SYSTEM_DATA) or any(local_nodes(env))  # noqa: PTH112 - Path may raise


def noted_places(folder: Path) -> list[Path]:
    """Return the data directories that nodes have noted in a folder, the newest first."""
    note = _note(folder / "node.json")
    return [Path(each) for each in (note.get("data"), *note.get("older", ())) if each]


def is_alive(data: Path) -> bool:
    """Return whether the process that wrote a data directory's note still has its lock."""
    if sys.platform == "win32":
        return False
    import fcntl

    try:
        lock = os.open(data / "lock", os.O_RDONLY | os.O_CLOEXEC)
    except OSError:
        return False
    try:
        fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        holder = os.pread(lock, 32, 0).decode(errors="replace").strip()
        return holder == str(_note(data / "run" / "node.json").get("pid"))
    finally:
        os.close(lock)
    return False


def is_loopback(host: str) -> bool:
    """Return whether a host, or an address in brackets, always means the own machine."""
    host = host.strip("[]")
    return host in ("localhost", "::1") or bool(re.fullmatch(r"127(\.[0-9]+){1,3}", host))


def _stranger(place: Path, env: Mapping[str, str]) -> str:
    """Return who owns a directory, "" for this user, also behind sudo."""
    if sys.platform == "win32":
        return ""  # no node runs there, so `is_alive` keeps every local token from being sent
    import pwd

    try:
        owner = place.stat().st_uid
    except OSError:
        return ""  # there is none
    me = os.geteuid()
    if owner == me or (me == 0 and env.get("SUDO_UID") == str(owner)):
        return ""
    try:
        return pwd.getpwuid(owner).pw_name
    except KeyError:
        return f"user {owner}"


def _places(data: Path) -> list[str]:
    """Return where the node of a data directory says that it is, as HOST:PORT."""
    note = _note(data / "run" / "node.json")
    said = f"{note.get('url', '')},{note.get('cluster', '')}".split(",")
    return [each.rpartition("/")[2].rpartition("@")[2] for each in said]


def _note(path: Path) -> dict[str, Any]:
    """Return a node's own note; one that is being replaced or of another form is none."""
    try:
        found = json.loads(_text(path) or "{}")
    except ValueError:
        return {}
    return found if isinstance(found, dict) else {}


def _text(path: Path) -> str | None:
    try:
        return path.read_text().strip()
    except (OSError, UnicodeDecodeError):
        return None
