"""The first two tables of docs/reference/performance.md, measured in one run.

Run: scripts/bench headline [PART...] [--rounds N]. Each part runs another benchmark and picks
figures from its report. Progress goes to stderr, and the tables to stdout. If a benchmark fails or
a peer is missing, its row says "not measured" and the exit code is 1. It needs root, micromamba
and: apt-get install redis-server postgresql etcd-server etcd-client nghttp2-client.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import time
from collections.abc import Mapping
from typing import Final

from tests.bench.headline_parts import PARTS, Row
from tests.bench.report import Figure, figures_kept

HEADER: Final = "| part | measurement | JobD | compared with | ratio | goal |\n" + "|---" * 6 + "|"
_MISSING: Final = "not measured"


def _measure(command: str, rounds: int) -> dict[str, Figure]:
    """Run a benchmark in a process of its own, and return its figures by name."""
    name, *arguments = command.format(rounds=rounds).split()
    print("\nscripts/bench", name, *arguments, file=sys.stderr)
    program = [sys.executable, "-m", f"tests.bench.bench_{name}", *arguments]
    began, figures = time.monotonic(), {}
    with subprocess.Popen(program, stdout=subprocess.PIPE, text=True) as bench:
        for printed in bench.stdout or ():
            sys.stderr.write(printed)
            figures |= figures_kept(printed)
    print(f"took {time.monotonic() - began:.0f} s", file=sys.stderr)
    return figures


def _shown(figure: Figure | None) -> str:
    if figure is None:
        return _MISSING
    number = f"{float(f'{figure.value:.3g}'):,.10g}"
    return f"{number}/s" if figure.unit.endswith("/s") else f"{number} {figure.unit}"


def table_line(part: str, row: Row, figures: Mapping[str, Figure]) -> str:
    """Return a row as Markdown."""
    ours, theirs = figures.get(row.ours), figures.get(row.theirs)
    peer = f"{row.peer}: {_shown(theirs)}" if row.peer else ""
    ratio = f"{ours.value / theirs.value:.2f}\N{MULTIPLICATION SIGN}" if ours and theirs else ""
    cells = (f"`{part}`", row.measurement, _shown(ours), peer, ratio, row.goal)
    return "".join(f"| {cell} " if cell else "| " for cell in cells) + "|"


def main() -> None:
    """Measure the parts that are asked for, all by default."""
    parser = argparse.ArgumentParser(prog="scripts/bench headline", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"of {', '.join(PARTS)}")
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    if set(asked.parts) - set(PARTS):
        parser.error(f"parts are {', '.join(PARTS)}")
    first: list[str] = []
    second: list[str] = []
    for name in asked.parts or PARTS:
        figures = _measure(PARTS[name].command, asked.rounds)
        for row in PARTS[name].rows:
            (first if row.is_main else second).append(table_line(name, row, figures))
    for lines in filter(None, (first, second)):
        print("", HEADER, *lines, sep="\n")
    sys.exit(any(_MISSING in line for line in first + second))


if __name__ == "__main__":
    main()
