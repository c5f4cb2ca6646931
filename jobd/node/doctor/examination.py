"""Run all checks. To add a check, write a generator of findings and list it in `CHECKS`.

A check may block, but only for a bounded time: all checks together must finish within `DOCTOR_S`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from jobd.api.views.diagnosis_views import Diagnosis, Finding
from jobd.node.doctor import (
    apparmor,
    compilers,
    containers,
    extras,
    gpus,
    history,
    host,
    isolation,
    network,
    pools,
    recovery,
    upgrades,
    variables,
)
from jobd.node.doctor.subject import Subject, problem

Check = Callable[[Subject], Iterable[Finding]]

CHECKS: Final[tuple[Check, ...]] = (
    network.node,
    network.ports,
    network.public_certificate,
    network.voters,
    recovery.recovery,
    host.disk,
    host.clock,
    host.cgroups,
    host.sleep,
    history.history,
    containers.containers,
    containers.devices,
    extras.extras,
    isolation.isolation,
    apparmor.apparmor,
    gpus.gpus,
    compilers.compilers,
    variables.variables,
    pools.pools,
    upgrades.upgrades,
)


def examine(subject: Subject, checks: Sequence[Check] = CHECKS) -> Diagnosis:
    """Return the findings of all checks. A check that fails doesn't stop the others."""
    findings: list[Finding] = []
    for check in checks:
        try:
            findings.extend(check(subject))
        except Exception as error:  # a broken machine can break a check in any way
            remedy = "Fix the cause if the message names one. Otherwise, report this as a bug."
            findings.append(problem(check.__name__, f"the check failed: {error!r}", remedy))
    return Diagnosis(findings)
