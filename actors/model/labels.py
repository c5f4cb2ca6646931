"""The labels by which JobD relates a job to its sweep or actor, and a printed spec to its job."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

SWEEP: Final = "sweep"
SWEPT: Final = "sweep."  # followed by the name of a value
# Identifies a sweep if the label `sweep` is the user's own, or if a copy has no swept value left.
SWEEP_ID: Final = "jobd.sweep"
ACTOR: Final = "jobd.actor"  # the job is an actor, with this name or with "-"
ACTOR_NAMESPACE: Final = "jobd.namespace"
ACTOR_DETACHED: Final = "jobd.detached"  # the actor needs no owner
COPY_OF: Final = "jobd.copy_of"  # only printed specs have it, and no stored record does


def swept_values(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the values of a sweep's job, by their names."""
    swept = sorted(label for label in labels if label.startswith(SWEPT))
    return {label.removeprefix(SWEPT): labels[label] for label in swept}


def is_owned_actor(labels: Mapping[str, str]) -> bool:
    """Return whether a job is an actor that is useless without the process that has created it."""
    return ACTOR in labels and ACTOR_DETACHED not in labels


def without_original(labels: Mapping[str, str]) -> dict[str, str]:
    """Return labels without the one that names a printed spec's job."""
    return {label: value for label, value in labels.items() if label != COPY_OF}
