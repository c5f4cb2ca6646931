"""Combine the reports of a deploy's checks, to warn of imports that every environment lacks."""

from __future__ import annotations

from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.model.deploy import Deploy

_NAME_CHARS: Final = 100
_NAMED: Final = 3


class ImportReport(msgspec.Struct, frozen=True):
    """A check's findings about the imports that haven't failed it. `Deploy` describes the lists."""

    warning: str = ""
    missing: tuple[tuple[str, str], ...] = ()
    found: tuple[str, ...] = ()


def report_in(output: Any) -> ImportReport:
    """Return the report in a check's output, which the app's code could have replaced."""
    try:
        return msgspec.convert(output, tuple[Any, Any, ImportReport])[-1]
    except msgspec.ValidationError:
        return ImportReport()


def with_report(deploy: Deploy, report: ImportReport) -> Deploy:
    """Return a deploy that remembers the modules which a check has found and missed."""
    found = {module[:_NAME_CHARS] for module in (*deploy.found_imports, *report.found)}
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


def missing_everywhere(deploy: Deploy) -> str:
    """Return the warning of a deploy whose checks have ended, or ""."""
    if not deploy.missing_imports or not deploy.version.is_checked:  # a skipped check may have them
        return ""
    named = [f"{module} ({place})" for module, place in deploy.missing_imports]
    if len(named) > _NAMED:
        named[_NAMED:] = [f"or {len(named) - _NAMED} more modules"]
    return (
        f"no environment of the app has {', '.join(named)}, so a call that reaches such an import "
        "will fail; add the package to `dependencies` or to your project"
    )
