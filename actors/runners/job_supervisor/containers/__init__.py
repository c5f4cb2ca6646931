"""The runner for containers. A thread per container talks to the engine and reports to the loop.

`engine.py` is the port to the engine, which `docker/` and `cri/` implement. Only the process that
runs containers imports them, and it imports only one of the two.
"""

from __future__ import annotations
