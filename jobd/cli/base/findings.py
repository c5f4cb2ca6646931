"""Print a node's diagnosis, for `jobd doctor` and `jobctl node doctor`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from jobd.cli.base.drawing.details import paragraph
from jobd.cli.base.drawing.display import coloured, is_screen
from jobd.cli.base.drawing.words import mark
from jobd.cli.base.output import print_lines

if TYPE_CHECKING:
    from jobd.api.views.diagnosis_views import Finding

_COLOURS: Final = {"ok": "green", "warning": "yellow", "problem": "red"}


def print_findings(findings: Sequence[Finding], form: str = "table") -> None:
    """Print one line for each finding, with its remedy below it."""
    width = max((len(finding.check) for finding in findings), default=0)
    for finding in findings:
        if is_screen(form):
            print_lines(_on_screen(finding, width))
            continue
        status = coloured(f"{finding.status:7}", _COLOURS.get(finding.status))
        print_lines([f"{status}  {finding.check:{width}}  {finding.message}"])
        if finding.remedy:
            print_lines([f"{'':7}  {'':{width}}  {finding.remedy}"])


def _on_screen(finding: Finding, width: int) -> list[str]:
    message = paragraph(finding.message, f"{mark(finding.status)} {finding.check:{width}}  ")
    return [*message, *paragraph(finding.remedy, f"  {'':{width}}  ")]


def exit_code_of_findings(findings: Sequence[Finding]) -> int:
    """Return 1 if a finding is a problem, and 0 otherwise."""
    return int(any(finding.status == "problem" for finding in findings))
