"""Check the pools in this node's configuration."""

from __future__ import annotations

from collections.abc import Iterator

from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, problem, warning


def pools(subject: Subject) -> Iterator[Finding]:
    """Report what each pool's holder has found. Only a holder ever connects to a pool."""
    running = subject.running
    reports = {report.name: report for report in running.pools} if running else {}
    for name, settings in subject.config.execution.pools.items():
        check, report = f"pool {name}", reports.get(name)
        if running is None:
            remedy = "Start the node, and run `jobd doctor` again."
            yield warning(check, "only a running node connects to its pools", remedy)
        elif report is None or report.problem == "connecting":
            remedy = "Run `jobctl pool list` in a moment."
            yield warning(check, report.detail if report else "no node holds it yet", remedy)
        elif report.room is None or report.problem:
            remedy = "Its jobs wait until you have fixed this; `jobctl pool list` shows its state."
            yield problem(check, report.detail, remedy)
        else:
            engine = report.room.version or settings.kind.title()
            holder = "this node" if report.holder == running.node.id else "another node"
            yield ok(check, f"{holder} holds it, and is connected to {engine}")
