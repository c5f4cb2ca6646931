"""Open the comparison of twenty runs with full curves in Chromium, and that of one run.

Run: scripts/bench charts [--rounds N]. The time runs from the navigation until the curves are
painted, so it includes the node's answers.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import tempfile
from pathlib import Path
from typing import Final

from playwright.sync_api import sync_playwright

from jobd.ui import STATIC
from jobd.ui.export import export
from tests.bench.report import Report
from tests.environments.ui.conftest import CHROMIUM_FLAGS, find_chromium
from tests.environments.ui.tab import Tab, new_context
from tests.integration.node_process import running

_RUNS: Final = 20
# Each curve is as long as it can be. The dots make the log long enough to get a stored summary.
_TRAIN: Final = """
import random, sys
for step in range(1, 401):
    loss = 1 + 5 / (1 + float(sys.argv[2]) * step) + random.random() / 5
    print({"loss": loss, "eval_loss": loss + 0.1, "grad_norm": random.random(), "step": step})
    print("." * 1000)
"""
_NOTE_PAINTING: Final = """window.paintedMs = new Promise((resolve) => {
  new MutationObserver((_, observer) => {
    if (!document.querySelector(".curves canvas")) return;
    observer.disconnect();
    requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
  }).observe(document, {childList: true, subtree: true});
})"""


def painting_ms(tab: Tab, jobs: list[str]) -> float:
    """Return the time until the comparison of some jobs shows their curves."""
    tab.page.goto("/jobs/compare?" + "&".join(f"job={job}" for job in jobs))
    return float(tab.page.evaluate("window.paintedMs"))


def main() -> None:
    """Measure both comparisons in turns."""
    parser = argparse.ArgumentParser(prog="scripts/bench charts", description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    turns = range(parser.parse_args().rounds)
    if not STATIC.exists():
        export()
    with (
        tempfile.TemporaryDirectory() as directory,
        running(Path(directory, "data")) as node,
        sync_playwright() as playwright,
    ):
        report = Report("charts", Path(directory))
        commands = (["-c", _TRAIN, "--lr", f"{n / 100}"] for n in range(1, _RUNS + 1))
        submitted = [node.submit(cmd=sys.executable, args=each) for each in commands]
        jobs = [node.ended(job)["id"] for job in submitted]
        browser = playwright.chromium.launch(executable_path=find_chromium(), args=CHROMIUM_FLAGS)
        tab = Tab(new_context(browser, node.url), node)
        tab.log_in()
        tab.page.add_init_script(_NOTE_PAINTING)
        rounds = [(painting_ms(tab, jobs[:1]), painting_ms(tab, jobs)) for _ in turns]
        one_ms, all_ms = map(statistics.median, zip(*rounds, strict=True))
        report.add("one run", one_ms, "ms")
        report.add("twenty runs", all_ms, "ms")
        report.add("twenty runs / one run", all_ms / one_ms, at_most=2)
        report.keep()
        browser.close()
        node.stop()


if __name__ == "__main__":
    main()
