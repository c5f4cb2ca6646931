"""A holder of a Kubernetes pool without a node: the real `KubernetesPool`, and what it reports."""

import itertools
from collections import defaultdict

from msgspec.structs import replace

from actors.core.supervisor.launch import Container, InPool, Launch
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import Configure
from actors.runners.job_supervisor.pools.kubernetes.manifest import Holder as Names
from actors.runners.job_supervisor.pools.kubernetes.pool import KubernetesPool
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.job_supervisor.pools.thread import PoolThread
from tests.environments.pools.kubernetes_engine import IMAGE
from tests.integration.node_process import until
from tests.support.pool_events import About

_numbers = itertools.count()


def launch_of(line, *, container=None, gpus=0, is_adopted=False, **fields):
    keys = {"image": IMAGE, "entrypoint": ("/bin/sh", "-c"), "command": (line,)} | (container or {})
    in_pool = InPool(gpus=gpus, is_adopted=is_adopted)
    return Launch(argv=(), container=Container(**keys), pool=in_pool, **fields)


ADOPTED = launch_of("true", is_adopted=True)
WITHOUT_SHELL = {"entrypoint": ("/bin/env", "sh", "-c")}  # as far as JobD can tell
KILL_SIDECAR = "kill -KILL $(grep -l '[g]uard' /proc/[0-9]*/cmdline | cut -d/ -f3)"


def touch(cluster, holder, key, path):
    cluster.kubectl("exec", holder.pod(key), "-c", "job", "--", "touch", path)


class Holder:
    def __init__(self, settings, spool, pool, epoch=1):
        self.spool = spool
        self.names = Names("cluster", pool, epoch)
        self.status = None
        self.listing = ()
        self.waits = {}
        self.ran_ms = {}
        self.logs = defaultdict(bytearray)
        self.notes = defaultdict(list)
        self.gaps = defaultdict(list)
        self.ends = {}
        section = PoolSettings(kubernetes=KubernetesSettings(**settings))
        self._frame = Configure(cluster="cluster", pool=pool, settings=section, epoch=epoch)
        self.pool = None

    def open(self, known=()):
        frame = replace(self._frame, attempts=tuple(known))
        self.pool = PoolThread(KubernetesPool(frame, self), self)
        return self

    def close(self):
        if self.pool is not None:
            self.pool.close()
            self.pool = None

    def run(self, line, **fields):
        """Start a shell line, and return the key of its attempt."""
        return self.attach(f"job{next(_numbers)}/0/1", launch_of(line, **fields), may_start=True)

    def attach(self, key, launch, *, may_start=False):
        self.directory(key).mkdir(parents=True, exist_ok=True)
        directory, position = str(self.directory(key)), len(self.logs[key])
        self.pool.attach(
            Handover(key, launch, directory, position, may_start, "", About(key, self))
        )
        return key

    def directory(self, key):
        return self.spool / self.names.name_of(key)

    def pod(self, key):
        return f"pod/{self.names.name_of(key)}"

    def end_of(self, key):
        return until(lambda: self.ends.get(key), 120)

    def await_log(self, key, text):
        until(lambda: text.encode() in self.logs[key] or key in self.ends, 180)
        assert text.encode() in self.logs[key], self.ends[key]

    def await_wait(self, key, text):
        until(lambda: text in self.waits.get(key, "") or key in self.ends, 180)
        assert key not in self.ends, self.ends[key]

    def await_problem(self, problem):
        """Return the detail of a problem, or the version if `problem` is empty."""
        return until(lambda: self.status and self.status[0] == problem and self.status, 90)[1]

    # -- the events of the port

    def connected(self, version, instance=""):
        self.status = ("", version)

    def problem(self, problem, detail):
        self.status = (problem, detail)

    def listed(self, keys):
        self.listing = tuple(keys)

    def waiting(self, key, text):
        self.waits[key] = text

    missing = waiting

    def started(self, key, ran_ms=0):
        self.ran_ms[key] = ran_ms

    def wrote(self, key, position, stream, data):
        log = self.logs[key]
        assert position <= len(log)
        log += data[len(log) - position :]

    def skipped(self, key, position, text):
        self.logs[key] += b"?" * (position - len(self.logs[key]))
        self.gaps[key].append(position)
        self.noted(key, text)

    def noted(self, key, text):
        self.notes[key].append(text)

    def warned(self, key, notice):
        self.noted(key, notice.text)

    def ended(self, key, end):
        self.ends[key] = end

    crashed = ended
