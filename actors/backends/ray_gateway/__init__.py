"""The code that runs on a Ray cluster: the gateway on the head, and the tasks on the workers.

    job supervisor ── TLS ── gateway (a Ray job) ── TLS ── keeper ── the job's processes
                                `── Ray task ── pipe ─────'

The job supervisor uploads this package when it submits the gateway. The package runs with the
cluster's Python, which may be 3.10, and imports only the standard library and Ray's own packages.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[3]  # where the upload was unpacked

# The files that the upload has in addition to the code.
CERTIFICATE: Final = "gateway.crt"
PRIVATE_KEY: Final = "gateway.key"
PASSWORD_DIGEST: Final = "password.sha256"  # noqa: S105 - the name of a file
