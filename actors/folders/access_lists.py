"""Read and write the access control lists (ACLs) of Linux, without needing the `acl` package.

Linux stores an ACL in an extended attribute: a version, then entries that are sorted by tag and ID.
"""

from __future__ import annotations

import errno
import os
import struct
from contextlib import suppress
from typing import Final

AccessList = dict[tuple[int, int], int]  # permission bits, by tag and ID

_ACCESS: Final = "system.posix_acl_access"
_DEFAULT: Final = "system.posix_acl_default"
_VERSION: Final = struct.pack("<I", 2)
_ENTRY: Final = struct.Struct("<HHI")
_USER: Final = 0x02
_OWNER, _GROUP, _MASK, _OTHERS = ((tag, 2**32 - 1) for tag in (0x01, 0x04, 0x10, 0x20))


def of_mode(mode: int) -> AccessList:
    """Return the list that is equivalent to a file's mode."""
    return {_OWNER: mode >> 6 & 7, _GROUP: mode >> 3 & 7, _OTHERS: mode & 7}


def read_list(fd: int) -> AccessList:
    """Return the list of an open file. Raises OSError."""
    try:
        entries = _ENTRY.iter_unpack(os.getxattr(fd, _ACCESS)[len(_VERSION) :])
    except OSError as error:
        if error.errno not in (errno.ENODATA, errno.ENOTSUP):
            raise
        return of_mode(os.fstat(fd).st_mode)
    return {(tag, who): bits for tag, bits, who in entries}


def write_list(file: int | str, entries: AccessList, *, is_default: bool = False) -> None:
    """Replace a file's list, or the list that a folder gives to new files. Raises OSError."""
    packed = (_ENTRY.pack(tag, bits, who) for (tag, who), bits in sorted(entries.items()))
    os.setxattr(file, _DEFAULT if is_default else _ACCESS, _VERSION + b"".join(packed))


def bits_of(entries: AccessList, uid: int) -> int:
    """Return the permissions of a user who is neither the owner nor in one of the list's groups."""
    own = entries.get((_USER, uid))
    return entries[_OTHERS] if own is None else own & entries[_MASK]


def with_user(entries: AccessList, uid: int, bits: int) -> AccessList:
    """Return a list that adds permissions for a user, and for nobody else.

    The mask has to grow, so the permissions that it has withheld from others are dropped first.
    """
    mask = entries.get(_MASK, entries[_GROUP])
    kept = {key: old if key in (_OWNER, _OTHERS) else old & mask for key, old in entries.items()}
    bits |= bits_of(entries, uid)
    return kept | {(_USER, uid): bits, _MASK: mask | bits}


def keep_deletable(path: str, *, is_shared: bool = False) -> None:
    """Let this user delete what others create below a directory, such as root in a container.

    It is `setfacl --default --modify user:UID:rwx`. A directory that its creator restricts by an
    explicit mode stays restricted. If the directory `is_shared` by several users, the group may
    write too, because no `chmod` could allow that later.
    """
    with suppress(OSError):  # a file system without ACLs: the node logs what it can't delete
        entries = with_user(of_mode(0o775 if is_shared else 0o755), os.geteuid(), 0o7)
        write_list(path, entries, is_default=True)
