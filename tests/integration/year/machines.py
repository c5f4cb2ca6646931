"""Machines whose clocks jump ahead together, and that can sleep.

The year lies in the past. The kernel stamps files with the real time, so a new file never looks too
old, and it gets its proper time before the next jump.
"""

import json
import os
import signal
import struct
import sys
import sysconfig
import time
import venv
from contextlib import suppress
from pathlib import Path

from actors.core.spec.job_types import JOB_TYPES
from tests.bench.processes import tree
from tests.integration.access.conftest import public_node
from tests.integration.node_process import until
from tests.integration.year.census import PATIENCE_S

LIBFAKETIME = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
_DAY_S = 86_400


class Machine:
    """A folder with a Python environment, whose processes all see the machine's clocks."""

    def __init__(self, folder):
        self.folder = folder
        self.name = folder.name
        self.python = folder / "venv/bin/python"
        self.node = None
        self.is_on = False
        self.is_asleep = False
        self._awake_s = 0
        self._supervisors = {}
        venv.create(folder / "venv", symlinks=True)
        (self._packages,) = folder.glob("venv/lib/*/site-packages")
        (self._packages / "clock.py").symlink_to(Path(__file__).with_name("interpreter.py"))
        self.use_jobd_of(sys.prefix)
        (folder / "monotonic").write_bytes(bytes(8))

    def use_jobd_of(self, environment):
        """Let new processes import the packages of a virtual environment."""
        packages = sysconfig.get_path("purelib", "venv", {"base": str(environment)})
        (self._packages / "clock.pth").write_text(
            f"import clock; clock.follow({str(self.folder)!r}, {str(LIBFAKETIME)!r})\n"
            f"import site; site.addsitedir({packages!r})\n"
        )

    def install(self, invite=None, patch="", environment=()):
        """Start a node that serves TLS. With an invite, it joins as a worker."""
        joining = [f"--join={invite}"] if invite else []
        self.node = public_node(self.folder / self.name, *joining, has_keys=not invite)
        self.node.use_python(self.python)
        self.node.program = (str(Path(__file__).with_name("census.py")),)
        if patch:
            self.node.patch(patch)
        self.node.environment |= {
            "JOBD_CFG_CLUSTER__HEARTBEAT_INTERVAL_MS": "200",
            "JOBD_CFG_NODE__WAIT_WHEN_AWAY": "24h",
        }
        self.node.environment.update(environment)
        self.switch_on()

    def switch_on(self):
        self.is_on, self.is_asleep = True, False
        self.node.start()

    def switch_off(self):
        if self.is_on:
            self.signal(signal.SIGKILL)
            self.node.exit_code()
        self.is_on = self.is_asleep = False
        self._supervisors.clear()

    def sleep(self):
        self.is_asleep = True
        self.signal(signal.SIGSTOP)

    def wake(self):
        self.is_asleep = False
        self.signal(signal.SIGCONT)

    def signal(self, number):
        """Send a signal to the node, its job supervisors, and all their children."""
        for pid in (pid for root in self._roots() for pid in tree(root)):
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    def census(self):
        """Return the bytes that the node has from malloc, and its objects' bytes by holder."""
        report = self.folder / "census.json"
        report.unlink(missing_ok=True)
        for _ in range(3):  # a fork can catch another thread in the middle of its work
            os.kill(self.node.pid, signal.SIGUSR2)
            with suppress(AssertionError):
                until(report.exists, timeout_s=PATIENCE_S + 1)
                return json.loads(report.read_text())
            print(f"the census of {self.name} failed:\n{self.node.log()[-2000:]}")
        raise TimeoutError(f"{self.name} takes no census")

    def _roots(self):
        if not self.is_on:
            return []
        for folder in (self.node.data / each.directory for each in JOB_TYPES.values()):
            if not Path(f"/proc/{self._supervisors.get(folder)}").exists():
                self._supervisors[folder] = self.node.supervisor_pid(folder)
        return [self.node.pid, *filter(None, self._supervisors.values())]

    def set_clocks(self, offset_s, passed_s):
        """Set the wall clock's distance from the real time, and advance the monotonic clock."""
        self._awake_s += 0 if self.is_asleep else passed_s
        (self.folder / "wall.new").write_text(f"{offset_s:+.1f}\n")
        (self.folder / "wall.new").replace(self.folder / "wall")
        with (self.folder / "monotonic").open("r+b") as file:
            file.write(struct.pack("d", self._awake_s))

    def date_new_files(self, now_s):
        for folder, _, names in os.walk(self.folder / self.name):
            for path in (folder, *(f"{folder}/{name}" for name in names)):
                with suppress(FileNotFoundError):
                    if os.lstat(path).st_mtime > now_s + _DAY_S:
                        os.utime(path, (now_s, now_s), follow_symlinks=False)


class Calendar:
    """The time of all machines. It begins at noon (UTC) of day 0."""

    def __init__(self, machines, days):
        self._machines = machines
        self._first_s = (int(time.time()) // _DAY_S - days - 7) * _DAY_S
        self.offset_s = self._offset_at(0, 12)
        self.advance(0)

    def advance(self, seconds):
        self.offset_s += seconds
        for machine in self._machines:
            machine.set_clocks(self.offset_s, seconds)

    def jump(self, day, hour):
        """Move to a later time. The machines stand still meanwhile, so their clocks agree."""
        awake = [machine for machine in self._machines if not machine.is_asleep]
        for machine in awake:
            machine.signal(signal.SIGSTOP)
            machine.date_new_files(time.time() + self.offset_s)
        self.advance(self._offset_at(day, hour) - self.offset_s)
        for machine in awake:
            machine.signal(signal.SIGCONT)

    def _offset_at(self, day, hour):
        return self._first_s + day * _DAY_S + hour * 3600 - int(time.time())
