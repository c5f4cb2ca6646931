"""Report whether the cluster could be restored if its voters were lost."""

from __future__ import annotations

from collections.abc import Iterator

from jobd.api.views.diagnosis_views import Finding
from jobd.doctor.subject import Subject, ok, warning


def recovery(subject: Subject) -> Iterator[Finding]:
    """Judge this node's copy of the state. A cluster without a CA needs no recovery key."""
    facts = subject.running.recovery if subject.running else None
    if facts is None:
        return
    if not facts.has_key:
        message = "there is no recovery key, so only a voter's backup could restore your logins"
        yield warning("recovery", message, "Run `jobctl backup key`, and keep its output safe.")
    elif not facts.is_sealed:
        message = "a voter has not encrypted its keys for the recovery key yet"
        yield warning("recovery", message, "Start all voters, and check again.")
    elif facts.workers:
        names = " or ".join(facts.workers)
        yield ok("recovery", f"with your recovery key, the cluster can be restored from {names}")
    else:
        message = "no worker has a copy of the state, so you need a backup if the voters are lost"
        yield warning("recovery", message, "Add a worker, or run `jobctl backup create` regularly.")
