"""Find the control group (v2) of a process, and the owners of TCP sockets. Any user may ask."""

from __future__ import annotations

import socket
import struct
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import read_proc

_HIERARCHIES: Final = ("/sys/fs/cgroup/unified", "/sys/fs/cgroup")

# From netlink(7), sock_diag(7) and <linux/inet_diag.h>.
_NETLINK_SOCK_DIAG: Final = 4
_SOCK_DIAG_BY_FAMILY: Final = 20
_REQUEST: Final = 0x1
_DUMP_REQUEST: Final = 0x301
_LISTENING: Final = 1 << 10
_INET_DIAG_CGROUP_ID: Final = 21
_HEADER: Final = struct.Struct("=IHH8x")  # length, type, flags
_QUERY: Final = struct.Struct("=BB2xI2s46x")  # family, protocol, states, port
_EXACT_QUERY: Final = struct.Struct("!BB6xHH16s16s4xq")  # family, protocol, ports, hosts, cookie
_OWNER: Final = struct.Struct("=64xII")  # user, inode
_SOCKET: Final = struct.Struct("=68xI")  # inode
_ATTRIBUTE: Final = struct.Struct("=HH")  # length, type
_RESPONSE_BYTES: Final = 32 * 1024


def group_of_process(pid: int) -> int | None:
    """Return the id of a process's group, which is the inode of its directory. None is unknown."""
    for line in read_proc(f"/proc/{pid}/cgroup").decode(errors="replace").splitlines():
        for root in _HIERARCHIES if line.startswith("0::") else ():
            if Path(root, "cgroup.controllers").exists():
                with suppress(OSError):
                    return Path(root + line.removeprefix("0::")).stat().st_ino
    return None


def group_of_listener(port: int, inode: int) -> int | None:
    """Return the id of the group that created a listener. None is unknown, as before Linux 5.8."""
    with suppress(OSError):
        for family in (socket.AF_INET, socket.AF_INET6):
            query = _QUERY.pack(family, socket.IPPROTO_TCP, _LISTENING, port.to_bytes(2))
            for listener in _sockets(_DUMP_REQUEST, query):
                if _SOCKET.unpack_from(listener)[0] == inode:
                    attributes = dict(_records(listener[_SOCKET.size :], _ATTRIBUTE))
                    group = attributes.get(_INET_DIAG_CGROUP_ID, b"")
                    return int.from_bytes(group, sys.byteorder) or None
    return None


def user_of_socket(own: tuple[str, int], peer: tuple[str, int]) -> int | None:
    """Return the user of the open IPv4 socket with these addresses. None is unknown."""
    hosts = socket.inet_aton(own[0]), socket.inet_aton(peer[0])
    query = _EXACT_QUERY.pack(socket.AF_INET, socket.IPPROTO_TCP, own[1], peer[1], *hosts, -1)
    with suppress(OSError, StopIteration):
        user, inode = _OWNER.unpack_from(next(_sockets(_REQUEST, query)))
        return int(user) if inode else None  # a closed socket looks like root's
    return None


def _sockets(flags: int, query: bytes) -> Iterator[bytes]:
    """Yield the kernel's description of each socket that fits a query. Raises OSError."""
    header = _HEADER.pack(_HEADER.size + len(query), _SOCK_DIAG_BY_FAMILY, flags)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as kernel:
        kernel.settimeout(1)
        kernel.send(header + query)
        while True:
            for kind, payload in _records(kernel.recv(_RESPONSE_BYTES), _HEADER):
                if kind != _SOCK_DIAG_BY_FAMILY:  # the end, or an error
                    return
                yield payload


def _records(data: bytes, header: struct.Struct) -> Iterator[tuple[int, bytes]]:
    """Yield the type and the payload of each message or attribute. Each is padded to four bytes."""
    while data:
        length, kind, *_ = header.unpack_from(data)
        yield kind, data[header.size : length]
        data = data[length + -length % 4 :]
