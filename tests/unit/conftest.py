"""A place for the properties that create thousands of small files."""

import os
import tempfile
from pathlib import Path

import pytest


@pytest.fixture(scope="session")
def memory_folder():
    """A folder in memory if possible, where a new file costs a fraction of the CPU time."""
    place = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
    with tempfile.TemporaryDirectory(dir=place) as name:
        yield Path(name)
