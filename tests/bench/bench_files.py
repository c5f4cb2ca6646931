"""Files to a node and back over a link of 1 Gbit/s, beside rsync over ssh.

Run as root: scripts/bench files [--gib N] [--files N] [--dataset-files N] [--only PART].
It needs rsync, sshd, ip, iptables and tc.
The node and sshd run in a network namespace. jobctl logs in with an invite, so both are encrypted.
JobD's times are those of a whole `jobctl run`: upload, job, collecting and download.
A dataset's push is compared with plain rsync and one final sync, which is rsync's fastest safe way.
Both end when the data is durable. JobD then unpacks it, which is reported separately.
Both ends share this machine's cores, so compare the CPU times with the time of the push.
"""

from __future__ import annotations

import argparse
import filecmp
import os
import resource
import shlex
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from tests.bench.processes import cpu_s, rss_mib
from tests.bench.report import Report
from tests.bench.sshd import sshd
from tests.cluster.namespaces import Namespaces, namespaces
from tests.integration.node_process import NodeProcess, until
from tests.integration.service.three_machines import home_bytes, networks, set_up, throttled
from tests.support.jobctl import MODULE, Jobctl

_MIB: Final = 1024 * 1024
_NODE: Final = "node"


class Machines:
    """A laptop, which is this process, and a remote machine with a node and sshd."""

    def __init__(self, place: Path, network: Namespaces, node: NodeProcess) -> None:
        self.place, self.network, self.node = place, network, node
        self.host = network.host(_NODE)
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(place / "home")}

    def measure(self, folder: Path, *arguments: str) -> tuple[float, float]:
        """Run jobctl on the laptop, and return its seconds and its highest memory in MiB."""
        began = time.perf_counter()
        jobctl = Jobctl(self.environment, folder)
        peak_mib = 0.0  # `ru_maxrss` would start at the peak of this process
        with jobctl.start(*arguments, stdout=None, stderr=None) as process:
            while process.poll() is None:
                with suppress(KeyError):  # it has just exited
                    _, peak_mib = rss_mib(process.pid)
                time.sleep(0.02)
        assert process.returncode == 0, arguments
        return time.perf_counter() - began, peak_mib

    def rsync(self, source: str, target: str, flags: str = "--fsync") -> float:
        """Run rsync on the laptop, and return its seconds."""
        return _rsync(self.place, (), flags, source, target)

    def received_bytes(self) -> int:
        """Return how many bytes have reached the remote machine."""
        counter = "/sys/class/net/eth0/statistics/rx_bytes"
        return int(subprocess.check_output([*self.network.prefix(_NODE), "cat", counter]))


def _rsync(place: Path, prefix: Sequence[str], *arguments: str) -> float:
    known = f"UserKnownHostsFile={place}/known_hosts"
    options = ["-oStrictHostKeyChecking=accept-new", f"-o{known}", "-oLogLevel=error"]
    ssh = shlex.join(["ssh", "-F/dev/null", f"-i{place}/key", *options])
    began = time.perf_counter()
    subprocess.run([*prefix, "rsync", "-a", "-e", ssh, *arguments], check=True)
    return time.perf_counter() - began


@contextmanager
def machines(place: Path, rate: str) -> Iterator[Machines]:
    """Start the remote machine, and log the laptop in."""
    with namespaces([_NODE]) as network, sshd(place, network.prefix(_NODE)):
        network.limit_rate(_NODE, rate)
        node = NodeProcess(place / "data")
        node.prefix = network.prefix(_NODE)
        node.environment = {
            "JOBD_CFG_HTTP__PUBLIC": "127.0.0.1:8443",
            "JOBD_CFG_HTTP__ADVERTISE": f"{network.host(_NODE)}:8443",
        }
        try:
            node.launch()
            jobctl = Jobctl(node.data, program=(*node.prefix, *MODULE))
            until(node._found)
            made = jobctl("invite", "laptop", code=0).text
            both = Machines(place, network, node)
            both.measure(place, "login", made.strip())
            yield both
        finally:
            node.end()


def large_file(report: Report, both: Machines, gib: float) -> None:
    """Send one large file, and get it back under another name."""
    folder = both.place / "large"
    folder.mkdir()
    with (folder / "weights").open("wb") as file:
        for _ in range(round(gib * 1024)):
            file.write(os.urandom(_MIB))
    os.sync()
    remote = f"{both.host}:{both.place}/remote-weights"
    rsync_s = both.rsync(f"{folder}/weights", remote) + both.rsync(remote, f"{folder}/by-rsync")
    _, idle_mib = both.measure(folder, "run", "--", "true")
    _, node_mib = rss_mib(both.node.pid)
    job = ["run", "--send", "weights", "--get", "by-jobd", "--", "mv", "weights", "by-jobd"]
    jobd_s, jobctl_mib = both.measure(folder, *job)
    assert filecmp.cmp(folder / "weights", folder / "by-jobd", shallow=False)
    report.add(f"{gib:g} GiB there and back: rsync", rsync_s, "s")
    report.add(f"{gib:g} GiB there and back: JobD", jobd_s, "s")
    report.add("  JobD / rsync", jobd_s / rsync_s, "x", at_most=1.5)
    report.add("  growth of jobctl", jobctl_mib - idle_mib, "MiB", at_most=100, signed=True)
    report.add(
        "  growth of the node",
        rss_mib(both.node.pid)[1] - node_mib,
        "MiB",
        at_most=100,
        signed=True,
    )


def small_files(report: Report, both: Machines, count: int) -> None:
    """Send many small files, change one, and send them again."""
    folder = both.place / "small"
    for i in range(count):
        (folder / str(i // 100)).mkdir(parents=True, exist_ok=True)
        (folder / str(i // 100) / f"{i}.txt").write_bytes(os.urandom(2048))
    time.sleep(2)  # the digests of younger files aren't remembered
    remote = f"{both.host}:{both.place}/remote-small"
    # The job is delayed, so this is the time until it is accepted. rsync doesn't run a job either.
    send = ["job", "create", "later", "--delay", "1h", "--send", ".", "--", "true"]
    report.add(f"{count:,} small files: rsync", both.rsync(f"{folder}/", remote), "s")
    report.add(f"{count:,} small files: JobD", both.measure(folder, *send)[0], "s")
    (folder / "0" / "0.txt").write_bytes(os.urandom(2048))
    rsync_s, before = both.rsync(f"{folder}/", remote), both.received_bytes()
    jobd_s, _ = both.measure(folder, *send)
    report.add("again with one changed: rsync", rsync_s, "s")
    report.add("again with one changed: JobD", jobd_s, "s")
    report.add("  JobD / rsync", jobd_s / rsync_s, "x", at_most=3)
    report.add("  sent by JobD", (both.received_bytes() - before) / _MIB, "MiB", at_most=1)
    run_s, _ = both.measure(folder, "run", "--send", ".", "--", "true")
    report.add("  a whole job with these files", run_s, "s")


def dataset(report: Report, both: Machines, count: int, file_bytes: int) -> tuple[float, ...]:
    """Push a dataset and use it. Return the push's seconds, and the MiB of jobctl and the node."""
    name = f"{count}x{file_bytes}"
    folder, remote = both.place / name, both.place / f"remote-{name}"
    _write_dataset(folder, count, file_bytes)
    began = time.perf_counter()
    both.rsync(f"{folder}/", f"{both.host}:{remote}", "--whole-file")
    os.sync()
    rsync_s = time.perf_counter() - began
    _drop_from_page_cache(folder)
    Path(f"/proc/{both.node.pid}/clear_refs").write_text("5")  # forgets the peak of its memory
    before = _cpu_times(both)
    push_s, jobctl_mib = both.measure(folder, "dataset", "push", name, ".")
    jobctl_s, node_s = (b - a for a, b in zip(before, _cpu_times(both), strict=True))
    first_s, _ = _start_and_end(both, "--dataset", name)
    pairs = [(_start_and_end(both, "--dataset", name), _start_and_end(both)) for _ in range(3)]
    start_s, end_s = (statistics.median(a[i] - b[i] for a, b in pairs) for i in (0, 1))
    node_mib = rss_mib(both.node.pid)[1]
    for label, value, unit, most in (
        ("rsync", rsync_s, "s", None),
        ("push", push_s, "s", None),
        ("push / rsync", push_s / rsync_s, "x", 1.2),
        ("CPU time of jobctl", jobctl_s, "s", None),
        ("CPU time of the node", node_s, "s", None),
        ("first start, which waits for unpacking", first_s, "s", None),
        ("push and first start / rsync", (push_s + first_s) / rsync_s, "x", None),
        ("delay of a later start", start_s, "s", 1),
        ("delay of that command's end", end_s, "s", None),
        ("peak of jobctl", jobctl_mib, "MiB", None),
        ("peak of the node", node_mib, "MiB", None),
    ):
        title = f"{count:,} x {file_bytes // 1024:,} KiB: {label}"
        report.add(title, value, unit, at_most=most, signed=label.startswith("delay"))
    # Nothing is deleted yet: after many deletions, ext4 creates files slowly for a while.
    return push_s, jobctl_mib, node_mib


def _write_dataset(folder: Path, count: int, file_bytes: int) -> None:
    for i in range(count):
        if i % 1000 == 0:
            (inner := folder / str(i // 1000)).mkdir(parents=True)
        with (inner / f"{i}.bin").open("wb") as file:
            file.writelines(os.urandom(min(_MIB, left)) for left in range(file_bytes, 0, -_MIB))
    os.sync()
    _drop_from_page_cache(folder)


def _drop_from_page_cache(folder: Path) -> None:
    """Make the next transfer read from the disk. Otherwise, only small datasets would be cached."""
    for path in folder.glob("*/*"):
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def _cpu_times(both: Machines) -> tuple[float, float]:
    """Return the CPU seconds of the laptop's finished commands, and those of the node."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime, cpu_s([both.node.pid])


def _start_and_end(both: Machines, *flags: str) -> tuple[float, float]:
    """Run a job, and return the seconds until its command ran and until jobctl returned."""
    began, started = time.time(), both.place / "started"
    end_s, _ = both.measure(both.place, "run", *flags, "--", "touch", str(started))
    return started.stat().st_mtime - began, end_s


def datasets(report: Report, both: Machines, count: int, file_bytes: int) -> None:
    """Measure a tenth of a dataset, and then all of it."""
    tenth, whole = (dataset(report, both, n, file_bytes) for n in (count // 10, count))
    for what, a, b in zip(("time", "jobctl's memory", "node's memory"), tenth, whole, strict=True):
        report.add(f"{count:,} files / a tenth: {what}", b / a, "x", at_most=12)


def push_at_home(report: Report, place: Path, gib: float, rate: str) -> None:
    """Push a dataset to a PC in the laptop's network. The voter is behind a slow connection."""
    place.mkdir()
    folder, file_bytes = place / "dataset", round(gib * 1024 / 10) * _MIB
    with (
        networks(at_home=True) as inside,
        sshd(place, inside["pc"]),
        set_up(inside, place, "--local-network") as home,
        throttled(inside["router"], "wan", "20mbit"),
        throttled(inside["laptop"], "wan", rate, burst="512kb"),
    ):
        until((home.pc.data / "tls/last-contact").exists)
        _write_dataset(folder, 10, file_bytes)
        began = time.perf_counter()
        _rsync(place, inside["laptop"], "--whole-file", f"{folder}/", f"192.168.1.2:{place}/copy")
        os.sync()
        rsync_s = time.perf_counter() - began
        _drop_from_page_cache(folder)
        before, began = home_bytes(inside), time.perf_counter()
        home.laptop.run("jobctl", "dataset", "push", "photos", folder, "--node=pc")
        push_s = time.perf_counter() - began
        share = (home_bytes(inside) - before) / (10 * file_bytes)
    report.add(f"{gib:g} GiB at home: rsync", rsync_s, "s")
    report.add(f"{gib:g} GiB at home: push", push_s, "s")
    report.add("  push / rsync", push_s / rsync_s, "x", at_most=1.2)
    report.add("  bytes on the home connection", 100 * share, "%", at_most=1)


def main() -> None:
    """Run what the command line asks for."""
    parser = argparse.ArgumentParser(prog="scripts/bench files", description=__doc__)
    parser.add_argument("--gib", type=float, default=2.0)
    parser.add_argument("--files", type=int, default=10_000)
    parser.add_argument("--dataset-files", type=int, default=200_000)
    parser.add_argument("--rate", default="1gbit", help="of the link, as tc writes it")
    parser.add_argument("--only", choices=["jobs", "datasets", "home"])
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        report = Report("files", Path(directory))
        if asked.only != "home":
            with machines(Path(directory), asked.rate) as both:
                if asked.only != "datasets":
                    large_file(report, both, asked.gib)
                    small_files(report, both, asked.files)
                if asked.only != "jobs":
                    datasets(report, both, asked.dataset_files, 2048)
                    datasets(report, both, 10, round(asked.gib * 1024 / 10) * _MIB)
        if asked.only in (None, "home"):
            push_at_home(report, Path(directory, "at-home"), asked.gib, asked.rate)
        report.keep()


if __name__ == "__main__":
    main()
