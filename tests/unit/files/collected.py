"""Write a job's folder, and collect its artifacts as a node does."""

from pathlib import Path

from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.patterns import Patterns

ATTEMPT = "attempt/01JD0000000000000000000000/0/1"


def write(top, files):
    for name, data in files.items():
        (top / name).parent.mkdir(0o755, parents=True, exist_ok=True)
        (top / name).symlink_to(data) if isinstance(data, Path) else (top / name).write_text(data)


def go_on():
    """The check of a collection that nobody cancels."""


def pack_folder(top, patterns, store):
    return WorkDirectories(top).pack_directory(ATTEMPT, str(top), Patterns(patterns), store, go_on)
