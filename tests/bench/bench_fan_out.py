"""The CPU time of a fan-out of shell lines in JobD, HyperQueue, Pueue and `xargs`.

Run: scripts/bench fan_out [SYSTEM...] [--lines N] [--rounds N]. JobD is compared with the systems
that you name, or else with all. `files` is JobD too, but each of its tasks runs a sent script and
leaves a small artifact. docs/reference/performance.md has the method.

HyperQueue and Pueue need root, and Pueue needs micromamba. HyperQueue listens on all addresses, so
a run with either of them takes place in a network namespace that has only loopback.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median
from typing import Final

from tests.bench.driver import Cost, Driver, driver, record_history
from tests.bench.environments import interpreter
from tests.bench.load import processes_of
from tests.bench.namespaces import check_inside, run_inside
from tests.bench.orchestrators import Site
from tests.bench.peer.ledger_jobs import AT_ONCE
from tests.bench.report import Report
from tests.environments.install.mirror import conda_package
from tests.integration.node_process import running, until

_DELAY_S: Final = 0.5  # after a recording, until the evictions are on the disk
_GOALS: Final = {"xargs": 1.8}
_INSTALL: Final[dict[str, Callable[[], object]]] = {
    "HyperQueue": partial(interpreter, "hyperqueue", ("hyperqueue==0.27.0",)),
    "Pueue": partial(conda_package, "pueue", "4.0.3"),
}
# Pueue starts tasks only every 0.3 s, and saves all tasks at each change, so fewer lines favor it.
_LINES_DIVISOR: Final = {"files": 10, "Pueue": 10}


def _client(
    site: Site,
    name: str,
    servers: Callable[[], Iterable[int]] = tuple,
    python: str = sys.executable,
) -> Driver:
    command = [python, "-m", "tests.bench.peer.fan_outs", name, str(site.ledger)]
    return site.enter_context(driver(command, site.environment, servers))


def _jobd(site: Site, name: str) -> Driver:
    node = site.enter_context(running(site.directory / "n", f"--slots={AT_ONCE}"))
    site.environment |= {"JOBD_DATA": str(node.data), "JOBD_TOKEN": node.token}
    client = _client(site, name, partial(processes_of, node))
    return client._replace(delay_s=_DELAY_S, record=partial(record_history, node))


def _hyperqueue(site: Site) -> Driver:
    site.environment |= {"TQDM_DISABLE": "1", "RUST_LOG": "error"}
    return _client(site, "HyperQueue", python=str(_INSTALL["HyperQueue"]()))


def _pueue(site: Site) -> Driver:
    programs, config = f"{_INSTALL['Pueue']()}/bin", site.directory / "pueue.yml"
    socket = site.directory / "socket"
    folders = dict.fromkeys(("pueue_directory", "runtime_directory"), str(site.directory))
    config.write_text(json.dumps({"shared": folders | {"unix_socket_path": str(socket)}}))
    site.environment |= {"PUEUE_CONFIG_PATH": str(config), "PATH": f"{programs}:{os.defpath}"}
    daemon = site.start("pueued")
    until(socket.exists)
    return _client(site, "Pueue", lambda: [daemon])


_SYSTEMS: Final[dict[str, Callable[[Site], Driver]]] = {
    "JobD": partial(_jobd, name="JobD"),
    "files": partial(_jobd, name="files"),
    "xargs": partial(_client, name="xargs"),
    "HyperQueue": _hyperqueue,
    "Pueue": _pueue,
}
_OTHERS: Final = [name for name in _SYSTEMS if name != "JobD"]


def _round(client: Driver, ledger: Path, lines: int) -> Cost:
    ledger.write_text("")
    cost = client.measure(lines)
    assert sorted(map(int, ledger.read_text().split())) == list(range(lines)), ledger
    return cost


def _compare(directory: Path, others: list[str], asked: argparse.Namespace) -> None:
    report, rounds = Report("fan_out", directory), {}
    with ExitStack() as stack:
        for name in ("JobD", *others):
            site = stack.enter_context(Site(directory / name))
            run = partial(_round, _SYSTEMS[name](site), site.ledger)
            run(2 * AT_ONCE)  # until all of its processes have started
            rounds[name] = partial(run, asked.lines // _LINES_DIVISOR.get(name, 1))
        costs = [[run() for run in rounds.values()] for _ in range(asked.rounds)]
    found = {}
    for name, *own in zip(rounds, *costs, strict=True):
        each_ms, wall_s = [one.cpu_s * 1e3 for one in own], median(one.wall_s for one in own)
        found[name] = median(each_ms)
        report.add(f"line: {name}", found[name], "ms", rounds=each_ms, per_s=1 / wall_s)
    for name in others:
        ours, theirs = (name, "JobD") if name == "files" else ("JobD", name)
        ratio = found[ours] / max(found[theirs], 1e-9)  # in a very short round, it can be zero
        report.add(f"line: {ours} / {theirs}", ratio, "x", at_most=_GOALS.get(name))
    report.keep()


def main() -> None:
    """Compare the systems. For peers, install them and run again inside the namespaces."""
    parser = argparse.ArgumentParser(prog="scripts/bench fan_out", description=__doc__)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM", help=f"of {', '.join(_OTHERS)}")
    parser.add_argument("--lines", type=int, default=5000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--dir", help="where the data lies; its disk is what is measured")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    asked = parser.parse_args()
    others = asked.systems or _OTHERS
    if set(others) - set(_OTHERS):
        parser.error(f"systems are {', '.join(_OTHERS)}")
    if asked.inside:
        check_inside()
        _compare(asked.inside.resolve(), others, asked)
        return
    if not (peers := _INSTALL.keys() & others):
        with tempfile.TemporaryDirectory(dir=asked.dir) as directory:
            _compare(Path(directory).resolve(), others, asked)
        return
    if os.geteuid() != 0:
        sys.exit("Run this benchmark as root, which the namespaces need.")
    for peer in peers:
        _INSTALL[peer]()
    run_inside(__spec__.name, asked.dir)


if __name__ == "__main__":
    main()
