"""The job supervisor: a process that starts and tracks jobs, and outlives the node process.

`client` runs in the node. Everything else runs in the supervisor (`python -m` this package), whose
single-threaded epoll loop uses neither asyncio nor the actor runtime and never waits for a node.
See docs/internals/job-supervisor.md for the design.
"""

from __future__ import annotations
