"""The generated tables of job states and of the lifecycle's invariants.

`python -m tests.unit.jobs.transcripts.page` writes them again; a test asserts that the pages have
them.
"""

from __future__ import annotations

import re
from pathlib import Path

from actors.core.job.states import ATTEMPT, JOB, TASK, Transition
from tests.sim.jobs.invariants import LETTERS

DOCS = Path(__file__).parents[4] / "docs"


def parts() -> dict[Path, dict[str, str]]:
    """The generated parts of each page, by their names."""
    states = {"job": _states(JOB), "task": _states(TASK), "attempt": _states(ATTEMPT)}
    invariants = {"invariants": _rows(("", "invariant"), LETTERS.items())}
    return {
        DOCS / "reference" / "job-states.md": states,
        DOCS / "internals" / "job-lifecycle.md": invariants,
    }


def current(page: Path) -> str:
    """Return the page with its generated parts as they should be."""
    text = page.read_text()
    for name, part in parts()[page].items():
        block = re.compile(rf"(<!-- {name} -->\n).*?(<!-- end -->)", re.S)
        text, found = block.subn(lambda m, part=part: m[1] + part + "\n" + m[2], text)  # type: ignore[misc]
        assert found == 1, f"the page has one part {name}"
    return text


def _states(table: tuple[Transition, ...]) -> str:
    """One row per state and cause, in the table's order."""
    targets: dict[tuple[str, str], list[str]] = {}
    for row in table:
        targets.setdefault((row.source, row.cause), []).append(row.target)
    rows = ((source, cause, ", ".join(found)) for (source, cause), found in targets.items())
    return _rows(("from", "cause", "to"), rows)


def _rows(heads: tuple[str, ...], rows: object) -> str:
    assert hasattr(rows, "__iter__")
    lines = [heads, tuple("---" for _ in heads), *rows]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


if __name__ == "__main__":
    for path in parts():
        path.write_text(current(path))
