"""Combine the reports of a deploy's checks, to warn of imports that every environment lacks."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.model.deploy import Deploy
from actors.model.notice import Notice

_NAME_CHARS: Final = 100
_NAMED: Final = 3
_REMEDY: Final = "add the package to `dependencies` or to your project"


class ImportReport(msgspec.Struct, frozen=True):
    """A check's findings about the imports that haven't failed it. `Deploy` describes the lists."""

    warning: str = ""
    missing: tuple[tuple[str, str], ...] = ()
    found: tuple[str, ...] = ()
    # The missing modules that a function may import, each between that function and its place.
    conditional: tuple[tuple[str, str, str], ...] = ()


def report_in(output: Any) -> ImportReport:
    """Return the report in a check's output, which the app's code could have replaced."""
    try:
        return msgspec.convert(output, tuple[Any, Any, ImportReport])[-1]
    except msgspec.ValidationError:
        return ImportReport()


def with_report(deploy: Deploy, report: ImportReport) -> Deploy:
    """Return a deploy that remembers the modules which a check has found and missed."""
    reported = (module for _, module, _ in report.conditional)  # one warning is enough
    found = {module[:_NAME_CHARS] for module in (*deploy.found_imports, *report.found, *reported)}
    missing = {
        module[:_NAME_CHARS]: place[-_NAME_CHARS:]
        for module, place in (*deploy.missing_imports, *report.missing)
        if module not in found
    }
    return replace(
        deploy,
        missing_imports=tuple(missing.items())[: limits.APP_CHECK_IMPORTS],
        found_imports=tuple(sorted(found))[: limits.APP_CHECK_IMPORTS],
    )


def missing_in_functions(report: ImportReport) -> Iterator[tuple[str, Notice]]:
    """Yield a check's warnings, each after the function that it concerns, or after ""."""
    if report.warning:
        yield "", Notice("missing_import", report.warning, _REMEDY)
    for function, module, place in report.conditional:
        text = f"{function} may import {module} ({place}), which its environment lacks"
        yield function, Notice("missing_import", text, _REMEDY)


def missing_everywhere(deploy: Deploy) -> Notice | None:
    """Return the warning of a deploy whose checks have ended."""
    if not deploy.missing_imports or not deploy.version.is_checked:  # a skipped check may have them
        return None
    named = [f"{module} ({place})" for module, place in deploy.missing_imports]
    if len(named) > _NAMED:
        named[_NAMED:] = [f"or {len(named) - _NAMED} more modules"]
    return Notice(
        "missing_import",
        f"no environment of the app has {', '.join(named)}, so a call that reaches such an import "
        "will fail",
        _REMEDY,
    )
