"""The checks by which a release decides whether it can take a node over for a trial."""

from __future__ import annotations

from collections.abc import Mapping

from actors.errors import DataDirectory


def check_formats(previous: Mapping[str, int], own: Mapping[str, int]) -> None:
    """Raise DataDirectory unless each release can open the files that the other writes.

    A release that raises a format has to keep writing the previous format during its trial, and
    only then may it make an exception here.
    """
    for name in sorted(previous.keys() & own.keys()):
        if previous[name] != own[name]:
            raise DataDirectory(
                f"this release writes {name} in format {own[name]} instead of {previous[name]}, so "
                "the node could not return to its present release",
                remedy="Install this release on the machine itself.",
            )
