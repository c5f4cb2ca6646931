"""Broadcasts: run an ordinary job on each node, then combine the outputs into one result.

    running ──► reducing ──► succeeded
       └───────────┴───────► failed | cancelled

Rules of this package:
- Every change checks `at(broadcast)`, and the transaction that accepts a job also names it in the
  broadcast's record. So each node gets one job, however many nodes make the decision.
- The jobs are kept as long as the record, which copies neither their states nor their outputs.
- When a broadcast leaves `running`, every member has finished or is marked as missing, so the
  outputs that are reduced and shown no longer change.
- A job that no longer counts is cancelled in the same transaction if it fits, else in the next.

A broadcast resembles a pipeline run with one step per node. A run can have thousands of steps, so
it has a key for each step and an entity that caches them. A broadcast has at most 256 nodes and
needs neither. Its controller is `actors/controllers/broadcasts.py`.
"""

from actors.core.broadcast.advance import advance, cancel, is_settled, next_ms
from actors.core.broadcast.record import begin, evict
from actors.core.broadcast.reducing import Queried, query_of
from actors.core.broadcast.targets import Node, nodes_of

__all__ = [
    "Node",
    "Queried",
    "advance",
    "begin",
    "cancel",
    "evict",
    "is_settled",
    "next_ms",
    "nodes_of",
    "query_of",
]
