"""Connect the parts that keep a node's disk from filling up."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from actors.backends.disk import MIN_FREE, disk_usage
from actors.core.text.sizes import size_text
from actors.errors import ConfigError
from jobd.node.data.data_directory import write_atomically


def set_floor(data: Path, min_free_bytes: int | None) -> None:
    """Apply `storage.min_free` to all processes that use a data directory. Raises ConfigError."""
    most_bytes = disk_usage(data).total // 4  # cleaning starts at three times the floor
    if min_free_bytes and min_free_bytes > most_bytes:
        raise ConfigError(
            f"storage.min_free is more than a quarter of the disk of {data}",
            remedy=f"Give less than {size_text(most_bytes)}.",
        )
    content = b"" if min_free_bytes is None else b"%d" % min_free_bytes
    with suppress(FileNotFoundError):
        if (data / MIN_FREE).read_bytes() == content:
            return  # the disk may be full
    write_atomically(data / MIN_FREE, content)
