"""Report whether the cluster could be restored if its voters were lost."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from actors.core.retention.recoverability import Recoverability
from actors.core.text.amounts import first_few
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, warning

_NAMED: Final = 10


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
        yield _judge_workers(facts)
    else:
        message = "no worker has a copy of the state, so you need a backup if the voters are lost"
        yield warning("recovery", message, "Add a worker, or run `jobctl backup create` regularly.")


def _judge_workers(facts: Recoverability) -> Finding:
    complete = (name for name, risk in facts.workers.items() if not (risk or facts.missed[name]))
    if names := " or ".join(complete):
        message = f"with your recovery key, the cluster can be restored from {names}"
        return ok("recovery", message + _exceptions(facts))
    name, at_risk = next(iter(facts.workers.items()))
    if missed := facts.missed[name]:
        return warning(
            "recovery",
            f"{name} is offline, so a restore from it would lack the latest {_listed(missed)}",
            f"Wake {name}. Until then, rely on `jobctl backup create`.",
        )
    return warning(
        "recovery",
        f"a restore from {name} would lack the files of {_listed(at_risk)}",
        f"{name} copies them while it is online, isn't drained and has room (see `jobctl node "
        f"disk {name}`). Until then, rely on `jobctl backup create`.",
    )


def _exceptions(facts: Recoverability) -> str:
    lost = ["with empty topics"] if facts.has_topics else []
    if names := facts.voters_datasets:
        lost.append(f"without the {'datasets' if names[1:] else 'dataset'} {_listed(names)}")
    return f", but {' and '.join(lost)}" if lost else ""


def _listed(names: Sequence[str]) -> str:
    return first_few(names, _NAMED)
