"""Write the generated documentation pages. With `--check`, only compare them.

Each page has one source:
- `reference/limits.md`: the constants in `actors/limits.py` and their comments
- `reference/errors.md`: the classes in `actors/errors.py`
- `reference/notices.md`: the tables in `actors/core/notice_codes`
- the API, jobctl and client references: `interfaces.py` and `client.py`
- the history and import references: `history.py` and `importers.py`
- `reference/job-types.md`: the table of a test, through `features.py`
- the table of public names in `reference/compatibility.md`: each module's `__all__`
- `decisions/README.md`: the titles and subjects of the decisions
- the type stub `jobd/client/json_views.pyi`: the views and the routes, through `json_views.py`

An outdated page fails `scripts/check` and `tests/docs/test_reference.py`. Run `scripts/docs` then.
"""

from __future__ import annotations

import ast
import io
import re
import sys
import tokenize
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import NamedTuple

from actors import errors, limits
from scripts.documentation.client import client_page
from scripts.documentation.features import SOURCE as FEATURES
from scripts.documentation.features import features_page
from scripts.documentation.history import history_page
from scripts.documentation.importers import import_page
from scripts.documentation.interfaces import http_page, jobctl_page, openapi_page
from scripts.documentation.json_views import json_views_stub
from scripts.documentation.notices import notices_page

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
NOTICE = "<!-- Generated from {source} by scripts/docs: change it there. -->\n\n"

GROUP = "# -- "  # opens a group of limits
INTERNAL_LIMITS = ("actors", "the store", "the log on disk", "the logs of topics on disk")  # last
SUBJECTS = ("Project", "Storage", "Cluster", "Jobs", "Streams", "Security")
ABOUT_DECISIONS = """\
# Decisions

These records explain the design choices that are expensive to reverse, so that you can
change such a choice knowingly rather than by accident. A choice that concerns only one
[page of the internals](../internals/README.md) is explained on that page.

Each record gives the context, the decision, the rejected alternatives and the consequences,
including the bad ones. The format follows Michael Nygard's *Documenting Architecture
Decisions* (2011). Keep a record true to the current design, and say how any figure in it
was measured. To reverse a decision, write a new record that replaces the old one. Numbers
are never reused, so the sequence has gaps.
"""
PUBLIC_MODULES = ("jobd", "jobd.testing", "jobd.client", "actors", "actors.errors")
DAY_S = 24 * 3600
UNITS = {"BYTES": "bytes", "MS": "ms", "PERCENT": "%", "S": "s"}


class Limit(NamedTuple):
    """One bound: its group, its name, its value with unit, and what happens at it."""

    group: str
    name: str
    value: str
    behaviour: str


def quantity(name: str, value: int) -> str:
    """Say a value in the unit that ends its name; bytes in the largest unit that divides them."""
    unit = "per second" if name.endswith("_PER_S") else UNITS.get(name.rpartition("_")[2], "")
    if unit == "bytes":
        for factor, larger in ((1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")):
            if value % factor == 0:
                return f"{value // factor:,} {larger}"
    if unit == "s" and value > DAY_S and value % DAY_S == 0:
        return f"{value // DAY_S:,} days"
    if unit == "s" and value % 3600 == 0:
        return f"{value // 3600:,} h"
    return f"{value:,} {unit}".rstrip()


def read_limits(source: str) -> Iterator[Limit]:
    """Yield the limits of a source text. Raises ValueError if a limit has no comment."""
    tokens = tokenize.generate_tokens(io.StringIO(source).readline)
    comments = {t.start[0]: t.string for t in tokens if t.type == tokenize.COMMENT}
    source_lines = source.split("\n")
    for node in ast.parse(source).body:
        if not isinstance(node, ast.AnnAssign):
            continue
        name = ast.unparse(node.target)
        first = node.lineno
        while source_lines[first - 2].startswith("# ") and GROUP not in source_lines[first - 2]:
            first -= 1
        lines = range(first, (node.end_lineno or node.lineno) + 1)
        behaviour = " ".join(comments[line].lstrip("# ") for line in lines if line in comments)
        if not behaviour:
            raise ValueError(f"{name}: add a comment above it that says what happens at the limit")
        groups = [
            text for line, text in comments.items() if text.startswith(GROUP) and line < lines[0]
        ]
        group = groups[-1].removeprefix(GROUP) if groups else ""
        yield Limit(group, name, quantity(name, getattr(limits, name)), behaviour)


def limits_page() -> str:
    """Return docs/reference/limits.md."""
    page = NOTICE.format(source="actors/limits.py") + "# Limits\n\n"
    page += (
        "Every queue, message and payload has a limit. These tables list each limit, and what "
        "happens when it is reached.\nLimits are fixed, unless a row names a setting or says that "
        "the value is a default.\n"
    )
    groups: dict[str, str] = {}
    for limit in read_limits((ROOT / "actors" / "limits.py").read_text("utf-8")):
        row = f"| `{limit.name}` | {limit.value} | {limit.behaviour} |\n"
        groups[limit.group] = groups.get(limit.group, "") + row
    for group in sorted(groups, key=INTERNAL_LIMITS.__contains__):
        page += f"\n## {group[0].upper()}{group[1:]}\n\n"
        page += f"| limit | value | meaning |\n|---|---|---|\n{groups[group]}"
    return page


def subclasses(error: type[errors.JobdError]) -> Iterator[type[errors.JobdError]]:
    """Yield a class and all below it that actors/errors.py defines, depth first, as written."""
    yield error
    for child in error.__subclasses__():
        if child.__module__ == errors.__name__:
            yield from subclasses(child)


def errors_page() -> str:
    """Return docs/reference/errors.md."""
    page = NOTICE.format(source="actors/errors.py") + "# Errors\n\n"
    page += (
        "Every JobD error has a stable `code`, which determines the HTTP status and the exit\n"
        "code of `jobctl`. If an error is retryable, the same call may succeed later. The error\n"
        "classes form this hierarchy:\n\n```text\n"
    )
    tree = re.findall(r"^    (\S.*|[│ ]*[├└].*)$", errors.__doc__ or "", re.MULTILINE)
    page += "\n".join(tree) + "\n```\n\n| error | code | retryable | means |\n|---|---|---|---|\n"
    for error in subclasses(errors.JobdError):
        means = (error.__doc__ or "").splitlines()[0].replace("|", "\\|")
        retryable = "yes" if error.retryable else "no"
        page += f"| `{error.__name__}` | `{error.code}` | {retryable} | {means} |\n"
    return page


def heading(page: Path) -> str:
    """Return the title of a page. Raises ValueError if there is none."""
    title = re.search(r"^# (.+)$", page.read_text("utf-8"), re.MULTILINE)
    if title is None:
        raise ValueError(f"{page}: a page opens with its title")
    return title[1]


def subject(record: Path) -> str:
    """Return the subject of a decision record. Raises ValueError if it is missing or unknown."""
    found = re.search(r"^- Subject: (.+)$", record.read_text("utf-8"), re.MULTILINE)
    if found is None or found[1] not in SUBJECTS:
        raise ValueError(f"{record}: add a line `- Subject: NAME` with one of {SUBJECTS}")
    return found[1]


def decisions_page() -> str:
    """Return docs/decisions/README.md: the titles of the records, grouped by subject."""
    lines: dict[str, list[str]] = {name: [] for name in SUBJECTS}
    for record in sorted((DOCS / "decisions").glob("[0-9]*.md")):
        lines[subject(record)].append(f"- [{heading(record)}]({record.name})\n")
    page = NOTICE.format(source="the titles and subjects of the records") + ABOUT_DECISIONS
    return page + "".join(f"\n## {name}\n\n{''.join(found)}" for name, found in lines.items())


def compatibility_page() -> str:
    """Return docs/reference/compatibility.md with a current table of the public names."""
    head = "| module | public names |\n|---|---|\n"
    before, rest = (DOCS / "reference/compatibility.md").read_text("utf-8").split(head)
    rows = ""
    for module in PUBLIC_MODULES:
        names = ", ".join(f"`{name}`" for name in import_module(module).__all__)
        rows += f"| `{module}` | {names} |\n"
    return before + head + rows + rest[rest.index("\n\n") + 1 :]


PAGES = {
    "reference/compatibility.md": compatibility_page,
    "reference/limits.md": limits_page,
    "reference/errors.md": errors_page,
    "reference/notices.md": lambda: (
        NOTICE.format(source="actors/core/notice_codes") + notices_page()
    ),
    "reference/client.md": lambda: NOTICE.format(source="jobd/client") + client_page(),
    "reference/http.md": lambda: NOTICE.format(source="jobd/api") + http_page(),
    "reference/jobctl.md": lambda: NOTICE.format(source="jobd/cli") + jobctl_page(),
    "reference/history.md": lambda: (
        NOTICE.format(source="actors/backends/history/schema.py") + history_page()
    ),
    "reference/import.md": lambda: NOTICE.format(source="jobd/cli/importers") + import_page(),
    "reference/job-types.md": lambda: NOTICE.format(source=FEATURES) + features_page(),
    "decisions/README.md": decisions_page,
    "../tests/unit/http/openapi.json": openapi_page,
    "../jobd/client/json_views.pyi": json_views_stub,
}


def main() -> int:
    """Write or, with `--check`, compare every page."""
    checking = sys.argv[1:] == ["--check"]
    stale = []
    for name, render in PAGES.items():
        path, page = (DOCS / name).resolve(), render()
        if path.is_file() and path.read_text("utf-8") == page:
            continue
        stale.append(path.relative_to(ROOT))
        if not checking:
            path.write_text(page, "utf-8")
    for stale_path in stale:
        print(f"{stale_path}: {'differs from its source: scripts/docs' if checking else 'written'}")
    return 1 if stale and checking else 0


if __name__ == "__main__":
    sys.exit(main())
