"""The image that an attempt's container has run."""

from __future__ import annotations

import msgspec


class UsedImage(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """`digest` is the image's id if no registry knows the image."""

    digest: str
    created_ms: int = 0  # 0 if it is unknown
    warning: str = ""  # why it may not be the image that the job's author expects
