"""The class that the benchmark of warm classes deploys. Its job runs this whole file."""

from __future__ import annotations

import os
import time

import jobd


@jobd.server
class WarmModel(jobd.Server):
    """Takes LOAD_S seconds to load."""

    def __init__(self) -> None:
        time.sleep(float(os.environ.get("LOAD_S", "0")))

    @jobd.method
    def no_op(self, item: int = 0) -> None:
        """Return at once."""
