"""Tunnels, which carry one connection each between a client and a running job.

docs/internals/tunnels.md describes the design. Nodes and `jobctl` share this package.
"""

from typing import Final

MEETING_PATH: Final = "/tunnels/meet"  # where a node brings a ticket
TICKET_HEADER: Final = "X-JobD-Ticket"
