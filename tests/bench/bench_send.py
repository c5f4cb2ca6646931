"""The cost of `--send` on loopback: scripts/bench send [PART...] [--rounds N].

`large [--mib N]` is a first send, beside hashing the same amount of data and copying it durably.
Each command gets a new file, which is synced and in the page cache. JobD hashes with OpenSSL, which
uses a CPU's SHA instructions. Some builds of `sha256sum` don't, so `openssl dgst` is the stricter
comparison.

`again [--files N | --folder PATH]` repeats a run after one of many small files has changed, beside
`cp -r`. Its CPU time is that of all processes, until the node has deleted the working directory.
ext4 is slow to create files after many were deleted, so `cp -r` also goes first, and its fastest
copy counts.

The commands take turns. The other figures are medians, and include jobctl's start.
"""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Final

from actors.folders.known_digests import SETTLED_NS
from tests.bench.load import processes_of
from tests.bench.processes import cpu_s, rss_mib
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess, running, until

_PARTS: Final = ("large", "again")
_JOBCTL: Final = (sys.executable, "-P", "-m", "jobd.cli")  # a sent tree may have packages
_JOB: Final = ("--send", "weights", "--", "true")
_SENDS: Final = {
    "until accepted": (*_JOBCTL, "job", "create", "later", "--delay", "1h", *_JOB),
    "whole run": (*_JOBCTL, "run", *_JOB),
}
_COPY: Final = "cp --reflink=never weights copy && sync copy ."
_PEERS: Final = {
    "sha256sum and cp": ("sh", "-c", f"sha256sum weights && {_COPY}"),
    "openssl dgst and cp": ("sh", "-c", f"openssl dgst -sha256 weights && {_COPY}"),
}
_GOALS: Final = {"sha256sum and cp": 1.5}
_AGAIN: Final = (*_JOBCTL, "run", "--send", ".", "--", "true")
_FILES_IN_A_FOLDER: Final = 50


def _clocks(node: NodeProcess) -> tuple[float, float, float]:
    own = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.perf_counter(), own.ru_utime + own.ru_stime, cpu_s(processes_of(node))


def _timed(command: tuple[str, ...], folder: Path, node: NodeProcess) -> list[float]:
    """Return a command's seconds, its CPU seconds, and those of the node, with its cleanup."""
    home, work = node.data.parent / "home", node.data / "work"
    env = {"PATH": os.environ["PATH"], "HOME": str(home), "JOBD_DATA": str(node.data)}
    before = _clocks(node)
    done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
    ended = time.perf_counter()
    assert done.returncode == 0, done.stderr
    until(lambda: not any(work.glob("[!.]*")) and not any(work.glob(".trash/*")), 600)
    return [b - a for a, b in zip(before, (ended, *_clocks(node)[1:]), strict=True)]


def _run(command: tuple[str, ...], node: NodeProcess, mib: int) -> list[float]:
    """Time a command on a new file."""
    filler = os.urandom(1024 * 1024 - 32)
    with tempfile.TemporaryDirectory(dir=node.data.parent) as folder:
        with Path(folder, "weights").open("wb") as file:
            file.writelines(os.urandom(32) + filler for _ in range(mib))  # each chunk is new
            file.flush()
            os.fsync(file.fileno())
        return _timed(command, Path(folder), node)


def measure_large(report: Report, node: NodeProcess, mib: int, rounds: int) -> None:
    """Run each command against a node that has already run a job with files."""
    commands = _PEERS | _SENDS
    _run(_SENDS["whole run"], node, 1)
    Path(f"/proc/{node.pid}/clear_refs").write_text("5")  # forgets the peak of its memory
    _, idle_mib = rss_mib(node.pid)
    runs = [{name: _run(each, node, mib) for name, each in commands.items()} for _ in range(rounds)]
    took_s = {}
    for name in commands:
        columns = zip(*(each[name] for each in runs), strict=True)
        took_s[name], own_s, node_s = map(statistics.median, columns)
        report.add(name, took_s[name], "s", mib=mib)
        report.add(f"{name}: CPU time", own_s, "s")
        if name in _SENDS:
            report.add(f"{name}: CPU time of the node", node_s, "s")
            for peer in _PEERS:
                ratio = took_s[name] / took_s[peer]
                report.add(f"{name} / {peer}", ratio, "x", at_most=_GOALS.get(peer))
    report.add(
        "growth of the node", rss_mib(node.pid)[1] - idle_mib, "MiB", at_most=100, signed=True
    )


def _write_small_files(folder: Path, count: int) -> None:
    for n in range(count):
        group = n // _FILES_IN_A_FOLDER
        file = folder / f"package{group // 20}" / f"part{group}" / f"module{n}.py"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(os.urandom(100 + n % 2000))


def _copy(folder: Path, node: NodeProcess) -> tuple[float, float, float]:
    """Return the time of `cp -r`, its CPU time, and the CPU time of deleting the copy."""
    took_s, copying_s, _ = _timed(("cp", "-r", "--reflink=never", ".", "../copy"), folder, node)
    return took_s, copying_s, _timed(("rm", "-r", "../copy"), folder, node)[1]


def measure_again(report: Report, node: NodeProcess, folder: Path, rounds: int) -> None:
    """Run a job with a folder that the node already has, except for one file."""
    time.sleep(SETTLED_NS / 1e9)  # jobctl doesn't remember the digests of newer files
    runs, copies = [], [_copy(folder, node)]
    report.add("again: the first run", _timed(_AGAIN, folder, node)[0], "s")
    for n in range(rounds):
        (folder / "changed.txt").write_text(str(n))
        runs.append(_timed(_AGAIN, folder, node))
        copies.append(_copy(folder, node))
    run_s, own_s, node_s = map(statistics.median, zip(*runs, strict=True))
    copy_s, copy_cpu_s, removal_s = min(copies)
    report.add("again: cp -r", copy_s, "s")
    report.add("again: cp -r: CPU time", copy_cpu_s, "s")
    report.add("again: cp -r and rm -r: CPU time", copy_cpu_s + removal_s, "s")
    report.add("again: whole run", run_s, "s")
    report.add("again: CPU time of jobctl", own_s, "s")
    report.add("again: CPU time of the node", node_s, "s")
    report.add("again: CPU time", own_s + node_s, "s")
    report.add("again: whole run / cp -r", run_s / copy_s, "x", at_most=3)
    ratio = (own_s + node_s) / (copy_cpu_s + removal_s)
    report.add("again: CPU time / cp -r and rm -r", ratio, "x")


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench send", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"of {', '.join(_PARTS)}")
    parser.add_argument("--mib", type=int, default=512)
    parser.add_argument("--files", type=int, default=50_000)
    parser.add_argument("--folder", type=Path, help="a real tree, of which a copy is sent")
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    if (parts := set(asked.parts or _PARTS)) - set(_PARTS):
        parser.error(f"parts are {', '.join(_PARTS)}")
    with tempfile.TemporaryDirectory() as name, running(Path(name, "data")) as node:
        report, project = Report("send", Path(name)), Path(name, "project")
        if "large" in parts:
            measure_large(report, node, asked.mib, asked.rounds)
        if "again" in parts:
            if asked.folder:
                shutil.copytree(asked.folder, project, symlinks=True)
            else:
                _write_small_files(project, asked.files)
            measure_again(report, node, project, asked.rounds)
        report.keep()


if __name__ == "__main__":
    main()
