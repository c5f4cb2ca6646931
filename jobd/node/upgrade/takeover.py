"""The checks by which a release decides whether it can take a node over for a trial."""

from __future__ import annotations

from collections.abc import Mapping

from actors.core.upgrade import skipping
from actors.errors import DataDirectory
from actors.model.level import FLOOR
from jobd.upgrade.state import State


def check_previous(state: State) -> None:
    """Raise Conflict for a trial that would return to a release before the previous one.

    The level can't rise during a trial, so the gate would stay closed.
    """
    if state.trial is not None and state.current.schema < FLOOR:
        raise skipping.refusal()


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
