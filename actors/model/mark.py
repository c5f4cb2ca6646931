"""The marks by which `jobctl apply` remembers the objects of each set of files.

A mark is the key-value entry `applied/<noun>/<name>@<set>`. A set has a name, or is a folder.
"""

from __future__ import annotations

from typing import Final, NamedTuple

MARKS: Final = "applied"
FOLDER_SET: Final = "files-"  # followed by a digest of the machine's name and the folder's path
APPLIED_HEADER: Final = "JobD-Applied"  # a query that describes a job's spec to `applying_of`
WITHDRAWN: Final = "its spec is no longer in the applied files"  # why `apply` cancels a job


class Mark(NamedTuple):
    """An object's set and file. The marks of 0.5.0 and earlier name no file.

    `made` is the creation time of a definition, or the ids of the jobs of a spec.
    """

    set: str = ""
    made: str = ""
    file: str = ""

    @classmethod
    def read(cls, set_name: str, value: bytes) -> Mark:
        """Return the mark that a stored value describes."""
        return cls(set_name, *value.decode(errors="surrogateescape").split("\n", 1))

    @property
    def value(self) -> bytes:
        """The value to store."""
        return f"{self.made}\n{self.file}".encode(errors="surrogateescape")

    @property
    def shown_file(self) -> str:
        """The file's path without any bytes that JSON can't carry."""
        return self.file.encode(errors="replace").decode()

    def taken_by(self, set_name: str, file: str, *, adopts: bool) -> Mark:
        """Return the mark after a file has been applied to its object.

        A named set keeps its members, because a colleague may apply a clone without the name.
        """
        is_kept = is_named(self.set) and not is_named(set_name) and not adopts
        return self if is_kept or not set_name else Mark(set_name, self.made, file)


def is_named(set_name: str) -> bool:
    """Return whether a set got its name from `--set`."""
    return bool(set_name) and not set_name.startswith(FOLDER_SET)


def given_name(set_name: str) -> str:
    """Return a set's name from `--set`, or "" if the set is a folder."""
    return set_name if is_named(set_name) else ""
