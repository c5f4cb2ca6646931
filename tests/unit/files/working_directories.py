"""A node that prepares and collects the files of attempts."""

import asyncio
import threading
from contextlib import asynccontextmanager
from functools import partial

from actors import addresses
from actors.backends.fetch.git import fetch_commit
from actors.backends.fetch.session import Allowed
from actors.backends.job_folders.home_volumes import HomeVolumes
from actors.backends.job_folders.tree_directories import TreeDirectories
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.listing import digest_of
from actors.execution.folder_service.kept import Membership
from actors.execution.inputs.git_files import GitFiles
from actors.execution.inputs.trees import Trees
from actors.execution.inputs.working_directories import WorkingDirectories
from actors.folders.packing import Packed
from actors.model import keys
from actors.model.job_files import Artifacts, Upload
from actors.model.spec import JobSpec
from actors.store.replica_messages import SubmitTxn
from jobd.node.config import Config
from jobd.node.wiring.working_directories import open_folders
from tests.support.waiting import eventually
from tests.unit.files.nodes import cluster

LEAVES = JobSpec(name="j", type="command", artifacts=Artifacts(("out",)))
UPLOADS = JobSpec(
    name="j",
    type="command",
    artifacts=Artifacts(("out",), uploads=(Upload("out", "s3://bucket/"),)),
)


def attempt(number):
    return keys.attempt("a", number, 1)


class SlowNetwork:
    """Stands for servers that keep every transfer waiting until they are opened."""

    def __init__(self):
        self.is_open = threading.Event()
        self.waiting = []

    async def download(self, url):
        self.waiting.append(url)
        await eventually(self.is_open.is_set)
        yield b"data"

    def write(self, url, *_):
        self.waiting.append(url)
        self.is_open.wait(60)

    def check(self, folder):
        pass

    def close(self):
        pass


class Bench:
    def __init__(self, node, directory):
        self.node, self.files, self.network = node, node.files, SlowNetwork()
        self.directories = WorkDirectories(directory / "work")
        member = Membership(node.name, node.state, lambda: True, self._submit)
        parts = node.files, node.host, node.peers, directory, Config()
        self.folders = open_folders(member, *parts, is_clearing=lambda _: False)
        self.kept = self.folders.kept
        self.service = WorkingDirectories(
            self.directories,
            directory,
            self.network.download,
            lambda _: self.network,
            self.folders,
            Trees(TreeDirectories(directory / "trees"), node.state, node.name, node.files),
            GitFiles(node.state, partial(fetch_commit, Allowed((), "")), self.directories.scratch),
            {}.__getitem__,
            HomeVolumes(directory, isolates_all=True),
        )

    def _submit(self, txn):
        return self.node.host.ask(addresses.REPLICA, SubmitTxn(txn))

    def prepare(self, number, spec):
        return self.service.prepare(attempt(number), spec, self.files)

    async def run(self, number, spec=LEAVES):
        """Prepare an attempt, let it leave a file, and collect that."""
        assert await self.prepare(number, spec) == ""
        (self.directories.path(attempt(number)) / "files/out").write_text(str(number))
        return await self.service.artifacts.collect(
            attempt(number), spec, True, self.files, is_stopping=lambda: False
        )

    async def store(self, *entries, data=b""):
        def make(store):
            store(digest_of(data), data)
            return Packed(list(entries), [], {})

        return (await self.files.take(make)).summary.digest


@asynccontextmanager
async def bench(directory):
    async with cluster(1) as (node,), asyncio.timeout(60):
        made = Bench(node, directory)
        try:
            yield made
        finally:
            made.network.is_open.set()
