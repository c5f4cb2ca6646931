"""`scripts/test262` runs tests of the suite's form, and tells the good from the bad."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
TESTS = {
    "language/good.js": "/*---\nincludes: [more.js]\n---*/ assert(more);",
    "language/sloppy.js": "/*---\nflags: [noStrict]\n---*/ undeclared = 1;",
    "language/syntax.js": "/*---\nnegative: {phase: parse, type: SyntaxError}\n---*/ let 1;",
    "language/module.js": "/*---\nflags: [module]\n---*/ import './a_FIXTURE.js'; assert(!this)",
    "language/a_FIXTURE.js": "export {}",
    "built-ins/late.js": "/*---\nflags: [async]\n---*/ Promise.resolve().then(() => $DONE());",
    "built-ins/never.js": "/*---\nflags: [async]\n---*/ 1;",
    "built-ins/bad.js": "/*---\nflags: []\n---*/ assert(false);",
    "built-ins/Temporal/x.js": "/*---\nflags: []\n---*/ Temporal;",
    "built-ins/realm.js": "/*---\nflags: []\n---*/ $262.createRealm();",
}
HARNESS = {
    "assert.js": "function assert(a) { if (!a) throw new Test262Error('not so') }",
    "sta.js": "function Test262Error(message) { this.message = message }",
    "doneprintHandle.js": "var $DONE = () => print('Test262:AsyncTestComplete');",
    "more.js": "var more = 1;",
}


def test_a_sample(tmp_path: Path) -> None:
    for folder, files in (("test", TESTS), ("harness", HARNESS)):
        for name, source in files.items():
            file = tmp_path / folder / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(source)
    script = f"-m tests.bench.test262 {tmp_path} --page {tmp_path}/page.md".split()
    printed = subprocess.run(
        [sys.executable, *script], capture_output=True, text=True, check=True, cwd=ROOT
    ).stdout
    failures = sorted(line.split(":")[0] for line in printed.splitlines() if ".js: " in line)
    assert failures == ["built-ins/bad.js", "built-ins/never.js"]
    page = (tmp_path / "page.md").read_text()
    assert "| all | 7 | 5 | 71.4% |" in page
    assert "| modules | 1 | 1 | 100.0% |" in page
