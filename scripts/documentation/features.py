"""Generate the table of job types and features from the file that drives its test."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml

SOURCE = "tests/integration/job_types/features.yaml"
HEAD = """# Job types and features

This table shows which of the common features each job type supports. A test runs every cell on a
node, with Docker for containers. Where it says "no", JobD rejects the job or your command.

"""
TAIL = """
[Other container engines](containers.md#engines) and
[pools](../guides/pools.md) have further limits.
"""


def features_page() -> str:
    """Return docs/reference/job-types.md."""
    table = yaml.safe_load((Path(__file__).parents[2] / SOURCE).read_text("utf-8"))
    types: dict[str, str] = table["types"]
    notes: list[str] = []

    def cell(feature: dict[str, Any], type_: str) -> str:
        refusal = feature.get("refused", {}).get(type_)
        note = f'The error is "{refusal}".' if refusal else feature.get("notes", {}).get(type_)
        if note is None:
            return "yes"
        notes.append(f"{len(notes) + 1}. {note}\n")
        return f"{'no' if refusal else 'yes'} ({len(notes)})"

    rows = [["feature", *types.values()], ["---"] * (1 + len(types))]
    rows += [
        [each["title"], *(cell(each, t) for t in types)] for each in table["features"].values()
    ]
    lines = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    return f"{HEAD}{lines}\n{''.join(notes)}{TAIL}"
