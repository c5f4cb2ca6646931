"""The names by which a job's spec tells its interpreter how to load and call its function."""

from __future__ import annotations

from typing import Final

CONVERT: Final = "JOBD_CONVERT"  # a variable that is set for a job with `convert`
