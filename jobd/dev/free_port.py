"""Find a free port for a process that needs a fixed port before it starts."""

from __future__ import annotations

import itertools
import random
import socket
from typing import Final

# Below those that Linux gives to a process that asks for any: what is free now stays free until its
# process takes it. In order, so that none comes twice; from a random one, as others choose too.
_PORTS: Final = range(20_000, 32_000)
_TURNS: Final = itertools.count(random.randrange(len(_PORTS)))  # noqa: S311 - no secret


def free_port() -> int:
    """Return a port of loopback that is free, and that nobody gets by asking for any.

    If no port can be tried, as without a file descriptor to spare, the result is only a guess.
    """
    for _ in _PORTS:
        port = _PORTS[next(_TURNS) % len(_PORTS)]
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        break
    return port
