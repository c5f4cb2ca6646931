"""The tables of `scripts/bench headline`, and their copies on the performance page."""

from __future__ import annotations

from tests.bench.bench_headline import table_line
from tests.bench.headline_parts import PARTS, Row
from tests.bench.report import Figure
from tests.docs.pages import ROOT, table


def test_the_page_has_the_rows_that_the_command_prints() -> None:
    page = (ROOT / "docs" / "reference" / "performance.md").read_text("utf-8")
    opening, _, details = page.partition("\n## ")
    rows = [(f"`{name}`", row) for name, part in PARTS.items() for row in part.rows]
    for text, is_main in ((opening, True), (details, False)):
        printed = [(name, row.measurement) for name, row in rows if row.is_main == is_main]
        assert [(row[0], row[1]) for row in table(text, "part")] == printed
    assert len(table(opening, "part")) <= 15


def test_a_row_has_a_ratio_only_if_both_figures_were_measured() -> None:
    row, ours = Row("Jobs", "ours", "RQ", "theirs"), {"ours": Figure(1234.5, "jobs/s")}
    assert table_line("a", row, ours) == "| `a` | Jobs | 1,230/s | RQ: not measured | | |"
    assert "| RQ: 61.7/s | 20.00" in table_line("a", row, ours | {"theirs": Figure(61.72, "/s")})
