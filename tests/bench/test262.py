"""A sample of Test262, run by the worker processes that run jobs' scripts.

A test passes if each of its runs does, in strict mode and out of it. Left out are the tests of
Temporal, which is absent, and those that need `$262`: other realms and agents.
"""

from __future__ import annotations

import argparse
import json
import random
import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml

from actors.runners.javascript.messages import Ended, Run
from tests.bench.engines import BOA, Boa, Engine, Worker

PAGE: Final = Path("docs/reference/test262.md")
SEED: Final = 1
TESTS: Final = 2500
GIVEN: Final = json.dumps({"function": "runTest"}).encode()
DONE: Final = "Test262:AsyncTestComplete"


class Test(NamedTuple):
    """A file of the suite, with what its comment says of it."""

    path: Path
    source: str
    flags: frozenset[str]
    includes: tuple[str, ...]
    error: str  # that it must end with, by its class

    @property
    def kind(self) -> str:
        """Return the row of the table that counts it."""
        return next((kind for kind in ("module", "async") if kind in self.flags), "sync")


def read(path: Path) -> Test | None:
    """Return a test, or None if it isn't for us."""
    source = path.read_bytes().decode(errors="surrogateescape")
    found = re.search(r"/\*---(.*?)---\*/", source, re.DOTALL)
    about: dict[str, Any] = yaml.safe_load(found[1].replace("\r", "\n")) if found else {}
    includes = tuple(about.get("includes") or ())
    harness = "".join(include(path, name) for name in includes)
    if "$262" in source + harness or "Temporal" in (about.get("features") or ()):
        return None
    error = (about.get("negative") or {}).get("type", "")
    return Test(path, source, frozenset(about.get("flags") or ()), includes, error)


@cache
def _file(path: Path) -> str:
    return path.read_text()


def include(test: Path, name: str) -> str:
    """Return a file of the suite's harness."""
    root = next(parent for parent in test.parents if (parent / "harness").is_dir())
    return _file(root / "harness" / name)


def runs(test: Test) -> Iterator[Run]:
    """Yield a test as jobs, one for each mode."""
    names = ["assert.js", "sta.js", *(["doneprintHandle.js"] if "async" in test.flags else [])]
    harness = "".join(include(test.path, name) + "\n" for name in (*names, *test.includes))
    harness += "var print = (text) => console.log(text);\n"
    name, modules = test.path.name, {}
    if "import" in test.source or "module" in test.flags:
        modules = {file.name: _file(file) for file in test.path.parent.glob("*_FIXTURE*")}
    if "module" in test.flags:
        entry = f"{harness} const runTest = () => import('./{name}');"
        yield Run("entry.js", {**modules, name: test.source, "entry.js": entry}, GIVEN)
        return
    start = "function runTest() {}\n"
    if "raw" in test.flags:
        yield Run(name, {name: f"{test.source}\n{start}"}, GIVEN)
        return
    if "onlyStrict" not in test.flags:
        yield Run(name, {**modules, name: harness + start + test.source}, GIVEN)
    if "noStrict" not in test.flags:
        strict = f'"use strict";\n{harness}{start}{test.source}'
        yield Run(name, {**modules, name: strict}, GIVEN)


def sample(checkout: Path, seed: int = SEED, size: int = TESTS) -> list[Test]:
    """Return random tests of a checkout."""
    files = sorted(
        file
        for area in ("built-ins", "language")
        for file in (checkout / "test" / area).rglob("*.js")
        if "_FIXTURE" not in file.name and "Temporal" not in file.parts
    )
    if not files:
        raise SystemExit(f"there are no tests in {checkout}: give a checkout of tc39/test262")
    random.Random(seed).shuffle(files)
    return [test for file in files[:size] if (test := read(file))]


def failures(tests: list[Test], kind: type[Engine]) -> Iterator[str]:
    """Run tests; yield for each why it fails, or nothing."""
    engine = kind()
    for test in tests:
        try:
            yield next(filter(None, (judge(test, *engine.run(run)) for run in runs(test))), "")
        except OSError as error:
            engine.close()
            engine = kind()
            yield str(error)
    engine.close()


def passed_by_boa(tests: list[Test]) -> tuple[int, int]:
    """Return how many of the plain scripts among these tests Boa passes, and how many there are."""
    scripts = [test for test in tests if test.kind == "sync"]
    return sum(not why for why in failures(scripts, Boa)), len(scripts)


def judge(test: Test, end: Ended, log: str) -> str:
    """Return why a run is wrong, or nothing."""
    if test.error:
        is_right = end.error.startswith(test.error) or (
            test.error == "Test262Error" and end.error.startswith('{"message"')
        )
        return "" if is_right else f"no {test.error}, but: {end.error[:200] or end.how}"
    if end.how != "done":
        return end.error[:200] or end.how
    return "" if "async" not in test.flags or DONE in log else log[:200] or "it never ended"


INTRODUCTION: Final = """<!-- Written by `{command}`. -->

# JavaScript conformance

JavaScript jobs pass nearly all of [Test262](https://github.com/tc39/test262), the ECMAScript
conformance suite. The table shows a random sample. It leaves out the tests of `Temporal`, which the
engine lacks, and the tests that need other realms or agents.

| tests | run | passed | share |
|---|---:|---:|---:|
"""
COMPARISON: Final = """
Of the same {run:,} scripts, Boa (`{boa}`) passes {passed:,}, or {share:.1%}.
Its Python binding runs neither modules nor promise jobs, so the other rows can't be compared.
"""
Counts = Counter[tuple[str, str, bool]]  # by area, kind, and whether they pass
ROWS: Final = {  # of the table: area and kind, empty for all
    "all": ("", ""),
    "`built-ins`": ("built-ins", ""),
    "`language`": ("language", ""),
    "scripts": ("", "sync"),
    "asynchronous scripts": ("", "async"),
    "modules": ("", "module"),
}


def page(counts: Counts, command: str) -> str:
    """Return the page with the table."""
    lines = [INTRODUCTION.format(command=command)]
    for name, (area, kind) in ROWS.items():
        fitting = {
            key: n for key, n in counts.items() if area in ("", key[0]) and kind in ("", key[1])
        }
        run, passed = sum(fitting.values()), sum(n for key, n in fitting.items() if key[2])
        lines.append(f"| {name} | {run:,} | {passed:,} | {passed / max(run, 1):.1%} |\n")
    return "".join(lines)


def main() -> None:
    """Run a sample and write its table."""
    parser = argparse.ArgumentParser(prog="scripts/test262", description=__doc__)
    parser.add_argument("checkout", type=Path, help="directory with `harness` and `test`")
    parser.add_argument(
        "--seed", type=int, default=SEED, help="of the sample (default: %(default)s)"
    )
    parser.add_argument("--tests", type=int, default=TESTS, help="in it (default: %(default)s)")
    parser.add_argument("--page", type=Path, default=PAGE, help="to write (default: %(default)s)")
    parser.add_argument("--boa", action="store_true", help=f"compare with {BOA}, installed by pip")
    arguments = parser.parse_args()
    tests, counts = sample(arguments.checkout, arguments.seed, arguments.tests), Counts()
    for test, why in zip(tests, failures(tests, Worker), strict=True):
        place = test.path.relative_to(arguments.checkout / "test")
        counts[place.parts[0], test.kind, not why] += 1
        if why:
            print(f"{place}: {why}", flush=True)
    command = f"scripts/test262 CHECKOUT --seed {arguments.seed} --tests {arguments.tests}"
    text = page(counts, f"{command} --boa" if arguments.boa else command)
    if arguments.boa:
        passed, run = passed_by_boa(tests)
        text += COMPARISON.format(boa=BOA, passed=passed, run=run, share=passed / max(run, 1))
    arguments.page.write_text(text)
    print(text)


if __name__ == "__main__":
    main()
