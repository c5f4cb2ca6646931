"""Check the machine's disk, clock and cgroups, and whether the node can keep it awake."""

from __future__ import annotations

import ctypes
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.disk_users.engine import open_store, with_engine
from actors.backends.disks.disk import disk_usage
from actors.backends.machine.memory_controller import lacks_memory_controller
from actors.backends.machine.wsl import is_wsl
from actors.core.cluster.heartbeat import CLOCK_SKEW, DISK_SHORT
from actors.core.disk.usage import DiskUsage
from actors.core.placement import READ_ONLY
from actors.core.text.sizes import size_text
from actors.folders.windows_drive import windows_drive
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, problem, warning

_TIME_ERROR: Final = 5  # from adjtimex(2): the clock is not synchronized
_TIMEX_BYTES: Final = 512  # more than `struct timex` takes on any architecture
_SYNCHRONIZE: Final = "Turn on time synchronization with `sudo timedatectl set-ntp true`."
_SYNCHRONIZE_WINDOWS: Final = (
    "WSL takes its time from Windows, so choose Sync now in Windows' settings for date and time."
)
_INHIBIT_S: Final = 15.0  # the first request may have to start polkit


def disk(subject: Subject) -> Iterator[Finding]:
    """Check that the node can write to its data directory, and that the disk has space."""
    data, place = subject.data, _place(subject)
    if not os.access(place, os.W_OK | os.X_OK):
        remedy = f"Make {subject.user} the owner of {data}, or choose another data directory."
        yield problem("disk", f"{subject.user} can't write to {place}", remedy)
        return
    usage = _usage(subject)
    is_full = usage.is_full or subject.has_condition(READ_ONLY)
    space = _space(data, usage, "rejects new work" if is_full else "")
    if space.status == "ok" and subject.has_condition(DISK_SHORT):
        remedy = "`jobctl status` says why, and `jobctl node disk NODE` shows what you can delete."
        space = warning("disk", f"{space.message}, but the node has no room for files", remedy)
    yield space
    if is_wsl() and not windows_drive(Path("/")):
        yield warning(
            "disk",
            "the node can't tell which Windows drive has WSL's disk, so it won't see it fill up",
            "Watch that drive's free space in Windows, because a full drive can damage WSL's disk.",
        )


def engine_disk(subject: Subject, address: str) -> Iterator[Finding]:
    """Check the disk of the container engine at an address, if the engine has its own."""
    with suppress(OSError):  # the check of the engine itself reports that
        for root in open_store(address, subject.data).roots():
            if usage := with_engine(_usage(subject), _place(subject), [root]).engine:
                yield _space(root, usage, "starts no containers" if usage.is_full else "")


def _place(subject: Subject) -> Path:
    """Return the data directory, or the folder in which it will be created."""
    return next(path for path in (subject.data, *subject.data.parents) if os.access(path, os.F_OK))


def _usage(subject: Subject) -> DiskUsage:
    min_free_bytes = subject.config.storage.min_free_bytes
    return disk_usage(_place(subject))._replace(min_free_bytes=min_free_bytes)


def _space(directory: Path, usage: DiskUsage, refusal: str) -> Finding:
    percent = 100 * usage.used // max(usage.total, 1)
    fact = f"the disk of {directory} is {percent}% full, with {size_text(usage.free_bytes)} free"
    remedy = (
        f"Free up space until more than {size_text(usage.low_bytes)} is free. "
        "`jobctl node disk NODE` shows what you can delete."
    )
    if usage.is_windows_drive:
        fact = f"the Windows drive that holds {fact}"
        remedy = (
            f"Free up space in Windows until more than {size_text(usage.low_bytes)} is free. "
            "Deleting files in WSL helps only if you then compact its ext4.vhdx with diskpart."
        )
    if usage.lacks_inodes:
        fact = f"the disk of {directory} has too few free inodes"
        remedy = "Delete folders that hold many files, for example with `jobctl node prune NODE`."
    if refusal:
        return problem("disk", f"{fact}, so the node {refusal}", remedy)
    if usage.excess_bytes:
        result = "may soon reject new work" if usage.is_windows_drive else "deletes old data early"
        return warning("disk", f"{fact}, so the node {result}", remedy)
    return ok("disk", fact)


def clock(subject: Subject) -> Iterator[Finding]:
    """Check that the clock agrees with the cluster, and that the kernel calls it synchronized."""
    if subject.has_condition(CLOCK_SKEW):
        remedy = _SYNCHRONIZE_WINDOWS if is_wsl() else _SYNCHRONIZE
        yield problem("clock", "the clock differs from the cluster's time", remedy)
    elif is_wsl():  # its kernel can't tell whether Windows is synchronized
        yield ok("clock", "the clock follows Windows")
    elif ctypes.CDLL(None).adjtimex(ctypes.create_string_buffer(_TIMEX_BYTES)) == _TIME_ERROR:
        yield warning("clock", "the clock is not synchronized, so it may drift", _SYNCHRONIZE)
    else:
        yield ok("clock", "the clock is synchronized")


def cgroups(subject: Subject) -> Iterator[Finding]:
    """Check that a running node can enforce the resource limits of commands."""
    if subject.running is None or subject.running.cgroups is None:
        return
    if lacks_memory := lacks_memory_controller(subject.sysfs / "fs/cgroup"):
        yield warning(
            "cgroups",
            "the kernel's memory controller is off, so the node can't limit the memory of jobs",
            "Add `cgroup_enable=memory` to the kernel's command line, and reboot. On a Raspberry "
            "Pi, that line is in /boot/firmware/cmdline.txt.",
        )
    if subject.running.cgroups == "none":
        yield warning(
            "cgroups",
            "the node has no cgroup of its own, so it can't limit the CPU and memory of commands",
            "It needs `jobd install`, systemd 254 or later, and both `cpu` and `memory` in "
            "/sys/fs/cgroup/cgroup.controllers. Otherwise, run such jobs in containers.",
        )
    elif not lacks_memory:
        yield ok("cgroups", "the node can limit the CPU and memory of commands")


def sleep(subject: Subject) -> Iterator[Finding]:
    """Check that `node.keep_awake` works, by taking logind's lock for a moment."""
    if not subject.config.node.keep_awake:
        return
    if is_wsl():
        remedy = "Run `powercfg /change standby-timeout-ac 0` in Windows, if you haven't yet."
        yield warning("sleep", "JobD can't keep Windows awake from inside WSL 2", remedy)
    elif cause := _inhibit_failure(subject):
        yield warning(
            "sleep",
            f"the node can't keep this machine awake while jobs run: {cause}",
            "Install polkit, and then run `sudo jobd install`, even if you have run it before. It "
            "sets up a system service, and adds a rule to polkit for that service. Or "
            f"allow {subject.user} the polkit action org.freedesktop.login1.inhibit-block-sleep. "
            "If the machine never sleeps, set node.keep_awake to false.",
        )
    else:
        yield ok("sleep", "the machine stays awake while jobs run")


def _inhibit_failure(subject: Subject) -> str:
    program = shutil.which("systemd-inhibit", path=subject.environment.get("PATH"))
    if program is None:
        return "systemd-inhibit is not installed"
    try:
        done = subprocess.run(  # noqa: S603 - fixed arguments
            [program, "--what=sleep", "--mode=block", "--who=JobD", "--why=jobd doctor", "true"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=_INHIBIT_S,
            close_fds=False,  # lets Python use posix_spawn: a node never forks
            check=False,
        )
    except subprocess.TimeoutExpired:
        return "logind is not responding"
    return (done.stderr.strip() or "systemd-inhibit failed") if done.returncode else ""
