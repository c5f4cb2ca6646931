"""pyzmq's low-level socket methods, and its constants as plain integers.

The usual methods and enums add Python calls to every frame, which matters for small messages.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import zmq

send_frame: Final = zmq.backend.Socket.send
receive_frame: Final = zmq.backend.Socket.recv
get_option: Final[Callable[[Any, int], Any]] = zmq.backend.Socket.get

# The flags for a message's last frame and for its other frames. Neither blocks.
LAST: Final = int(zmq.NOBLOCK)
MORE: Final = int(zmq.NOBLOCK | zmq.SNDMORE)

EVENTS: Final = int(zmq.EVENTS)
POLLIN: Final = int(zmq.POLLIN)
