"""Find this machine's container engine: a socket that serves the Docker API or CRI."""

from __future__ import annotations

import asyncio
import http.client
import json
import os
import socket
import threading
from collections.abc import Iterable, Mapping
from contextlib import closing, suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

from actors.backends.engines.engine_address import DOCKER, is_cri, socket_of
from actors.model.extras import CRI

PODMAN_SOCKET: Final = "/run/podman/podman.sock"
_ANSWER_S: Final = 5.0
_NOT_DOCKER: Final = "it does not speak the Docker API"
_PING: Final = b"GET /_ping HTTP/1.0\r\nHost: engine\r\n\r\n"
# Both ends of HTTP/2 begin with their settings. So the node needs no gRPC to see a server.
_SETTINGS: Final = b"\4"
_HTTP2_PING: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes(3) + _SETTINGS + bytes(5)
# Version 1.52 of Docker's API has moved these lists.
_USAGE_KEYS: Final = {
    "Volumes": "VolumeUsage",
    "Containers": "ContainerUsage",
    "BuildCache": "BuildCacheUsage",
}
_MEASURING: Final = threading.Lock()  # Docker before version 23 refuses a second measurement


def engine_sockets(configured: str, environment: Mapping[str, str]) -> list[str]:
    """Return the addresses to try: the configured engine, DOCKER_HOST, or the usual sockets.

    An engine of another machine is none: volumes and ports are this one's.
    """
    if configured:
        return [configured]
    if named := environment.get("DOCKER_HOST", ""):
        return [named] if named.startswith(DOCKER) else []
    home, run = environment.get("HOME", ""), environment.get("XDG_RUNTIME_DIR", "")
    sockets = ["/var/run/docker.sock", PODMAN_SOCKET]
    if home:
        sockets.append(f"{home}/.docker/desktop/docker.sock")
    if run:
        sockets += [f"{run}/docker.sock", f"{run}/podman/podman.sock"]  # without root
    return [DOCKER + path for path in sockets]


def closed_folder(path: str) -> Path | None:
    """Return the folder above a socket that this user may not enter, if there is such a folder.

    The socket then seems to be missing. Podman's folder is closed to all users except root.
    """
    folders = Path(os.path.realpath(path)).parents
    return next((f for f in folders if os.access(f, os.F_OK) and not os.access(f, os.X_OK)), None)


def lacks_extra(address: str) -> bool:
    """Return whether an engine needs a package that isn't installed."""
    return is_cri(address) and find_spec(CRI.package) is None


async def find_engine(addresses: Iterable[str]) -> str | None:
    """Return the first address at which an engine answers."""
    for address in addresses:
        if os.path.exists(socket_of(address)) and await _answers(address):  # noqa: PTH110
            return address
    return None


def describe_engine(path: str, target: str = "/info") -> dict[str, Any]:
    """Return how the engine at a socket describes itself. Blocks; raises OSError."""
    described = call_engine(path, "GET", target, _ANSWER_S)
    if not isinstance(described, dict):
        raise OSError(_NOT_DOCKER)
    return described


def measure_engine(
    path: str, timeout_s: float, kinds: tuple[str, ...] = ("volume", "container", "build-cache")
) -> Any:
    """Return the disk usage of volumes, containers and the build cache. Raises OSError."""
    if not _MEASURING.acquire(timeout=timeout_s):
        raise OSError("an earlier measurement is still running")
    try:
        target = "/system/df?" + "".join(f"type={kind}&" for kind in kinds) + "verbose=1"
        usage = call_engine(path, "GET", target, timeout_s)
    finally:
        _MEASURING.release()
    for old, new in _USAGE_KEYS.items():
        if new in usage:
            usage[old] = (usage[new] or {}).get("Items") or usage.get(old)
    return usage


def call_engine(path: str, method: str, target: str, timeout_s: float) -> Any:
    """Send a request of the Docker API, and return the response's JSON. Blocks; raises OSError."""
    with closing(http.client.HTTPConnection("engine")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(timeout_s)
        connection.sock.connect(path)
        try:
            connection.request(method, target)
            with connection.getresponse() as response:
                body = response.read()
            if response.status not in (200, 204):
                raise OSError(f"it responded with HTTP status {response.status}{_message(body)}")
            return json.loads(body or b"null")
        except (http.client.HTTPException, ValueError):
            raise OSError(_NOT_DOCKER) from None


def _message(body: bytes) -> str:
    with suppress(LookupError, TypeError, ValueError):
        return f": {json.loads(body)['message']}"
    return ""


async def _answers(address: str) -> bool:
    try:
        async with asyncio.timeout(_ANSWER_S):
            reader, writer = await asyncio.open_unix_connection(socket_of(address))
            try:
                if is_cri(address):
                    writer.write(_HTTP2_PING)
                    return (await reader.readexactly(4)).endswith(_SETTINGS)
                writer.write(_PING)
                status = await reader.readline()
            finally:
                writer.close()
    except (EOFError, OSError, ValueError):  # TimeoutError is an OSError
        return False
    return status.split()[1:2] == [b"200"]
