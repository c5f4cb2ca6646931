"""Let the service's user read a shared folder, and test that access as that user."""

from __future__ import annotations

import os
import pwd
import shlex
import stat
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.errors import ConfigError
from actors.folders.access_lists import AccessList, bits_of, read_list, with_user, write_list
from jobd.service.account import as_owner_of

_READ: Final = os.R_OK | os.X_OK


def share(folder: Path, data: Path, config: Path, say: Callable[[str], None]) -> None:
    """Open a folder to the owner of a data directory, and explain that. Raises ConfigError."""
    user = pwd.getpwuid(data.stat().st_uid)
    needs_lists = os.geteuid() == 0 and user.pw_uid != 0
    say(f"\nSharing {folder}...")
    with ExitStack() as undo:
        opened, failures = _open_path(folder, user.pw_uid, undo) if needs_lists else ([], [])
        if not as_owner_of(data, partial(os.access, folder, _READ)):
            raise ConfigError(
                f"the service is installed, but its user {user.pw_name} can't read {folder}"
                + "".join(f"; {failure}" for failure in failures),
                remedy=f"Let {user.pw_name} read that folder and enter the folders above it, with "
                "chmod or with the options of its mount. Or move it to another disk. Then run "
                f"`jobd install --share {shlex.quote(str(folder))}`.",
            )
        undo.pop_all()
    if needs_lists and (closed := _open_contents(folder, user.pw_uid)):
        say(f"Warning: {closed} of its files and folders can't get an ACL for {user.pw_name}.")
    option = f"-v {shlex.quote(f'{folder}:/data')}"
    how = "`source` and `target` in a spec's `volumes`" if ":" in str(folder) else option
    say(f"Jobs can read it, and containers can mount it with {how}.")
    if needs_lists:
        say("To let commands write there, which SQLite may need even for reading, run:")
        allow = f"sudo setfacl --recursive --modify user:{user.pw_name}:rwX"
        say(f"  {allow} {shlex.quote(str(folder))}    # from the package acl")
    parents = [str(path) for path in opened if path != folder]
    if parents:
        say(
            f"Jobs may now pass through {', '.join(parents)}, so they can also open the files "
            "there that all users may read."
        )
    say(f"To undo this, remove it from execution.container.volume_roots in {config}, and run:")
    if needs_lists:
        say(f"{_removal(user, '--recursive', folder)}    # from the package acl")
        if parents:
            say(f"{_removal(user, *parents)}    # unless other shared folders are there")
    say(f"  {'sudo ' if os.geteuid() == 0 else ''}jobd install")


def remains_of_sharing(roots: Iterable[Path], user: pwd.struct_passwd) -> Iterator[str]:
    """Yield the lines that tell the owner how to close the shared folders to a user."""
    folders = [root for root in roots if root.is_absolute()]
    if not folders:
        return
    yield f"Kept the ACLs that let {user.pw_name} read your shared folders. To remove them, run:"
    yield f"{_removal(user, '--recursive', *folders)}    # from the package acl"
    above = {parent for folder in folders for parent in folder.parents}
    if parents := sorted(parent for parent in above if _has_entry(parent, user.pw_uid)):
        yield _removal(user, *parents)


def _removal(user: pwd.struct_passwd, *words: Path | str) -> str:
    return f"  sudo setfacl --remove user:{user.pw_name} {shlex.join(map(str, words))}"


def _has_entry(path: Path, uid: int) -> bool:
    with suppress(OSError), _opened(path) as fd:
        return any(who == uid for _, who in read_list(fd))
    return False


def _open_path(folder: Path, uid: int, undo: ExitStack) -> tuple[list[Path], list[str]]:
    """Open a folder and the way to it. Return the changed folders, and the failures."""
    opened, failures = [], []
    for path in (*reversed(folder.parents), folder):
        try:
            before = _grant(path, uid, _READ if path == folder else os.X_OK)
        except OSError as error:
            failures.append(f"{path} can't get an ACL ({error.strerror})")
            continue
        if before is not None:
            opened.append(path)
            undo.callback(_restore, path, before)
    return opened, failures


def _open_contents(folder: Path, uid: int) -> int:
    """Open everything in a folder, without following links. Return the number of failures."""
    failures = 0
    for _, folders, files, parent in os.fwalk(folder):
        for name in (*folders, *files):
            try:
                mode = os.lstat(name, dir_fd=parent).st_mode
                if stat.S_ISDIR(mode) or stat.S_ISREG(mode):
                    _grant(name, uid, _READ if mode & stat.S_IXUSR else os.R_OK, parent)
            except FileNotFoundError:
                continue
            except OSError:
                failures += 1
    return failures


def _grant(path: Path | str, uid: int, bits: int, parent: int | None = None) -> AccessList | None:
    """Give a user permissions. Return the earlier list, or None if the user already had them."""
    with _opened(path, parent) as fd:
        before = read_list(fd)
        if os.fstat(fd).st_uid == uid or bits_of(before, uid) & bits == bits:
            return None
        write_list(fd, with_user(before, uid, bits))
        return before


def _restore(path: Path, before: AccessList) -> None:
    with suppress(OSError), _opened(path) as fd:
        write_list(fd, before)


@contextmanager
def _opened(path: Path | str, parent: int | None = None) -> Iterator[int]:
    """Open a file for root. Its owner may have replaced it with a link or a pipe meanwhile."""
    fd = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=parent)
    try:
        yield fd
    finally:
        os.close(fd)
