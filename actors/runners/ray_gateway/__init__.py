"""The code that runs on a Ray cluster: the gateway on the head, and the tasks on the workers.

    job supervisor ── TLS ── gateway (a Ray job) ── TLS ── keeper ── the job's processes
                                `── Ray task ── pipe ─────'

The job supervisor uploads all of JobD when it submits the gateway. This package runs with the
cluster's Python, which may be 3.10, and needs only the standard library and Ray's own packages.
"""

from __future__ import annotations

from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[3]  # where the upload was unpacked
# The folder of the packages that JobD brings for Python jobs. They fit one kind of interpreter.
PACKAGES: Final = f"packages{EXTENSION_SUFFIXES[0].removesuffix('.so')}"

# The files that the upload has in addition to the code.
CERTIFICATE: Final = "gateway.crt"
PRIVATE_KEY: Final = "gateway.key"
PASSWORD_DIGEST: Final = "password.sha256"  # noqa: S105 - the name of a file
