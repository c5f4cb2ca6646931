"""In-memory nodes with real chunk stores, whose `/files` actors reach each other."""

import asyncio
from contextlib import asynccontextmanager
from functools import partial, wraps

from actors import addresses
from actors.backends.chunk_store.reader import chunk_path
from actors.controllers.file_sets import FileSetHome
from actors.core.cluster.session import open_session
from actors.core.files import references
from actors.core.files.bundle import bundles
from actors.core.store.txn import Txn
from actors.errors import ActorUnavailable
from actors.files.keeper import FileKeeper
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from actors.model.node import NodeRecord
from tests.unit.cluster.doors import Node
from tests.unit.memory.replica import Order


class Link:
    """Carries the requests for one node's `/files`, and remembers them."""

    def __init__(self, to):
        self.to = to
        self.asked = []
        self.is_cut = False
        self.change = lambda answer: answer

    def carry(self, address, letter):
        if self.is_cut:
            letter.reply.fail(ActorUnavailable("no link", maybe_executed=False))
            return
        self.asked.append(letter.message)
        asyncio.ensure_future(self._answer(letter))  # noqa: RUF006

    async def _answer(self, letter):
        try:
            letter.reply.set(self.change(await self.to.host.ask(addresses.FILES, letter.message)))
        except Exception as error:
            letter.reply.fail(error)

    def watch(self, address, watcher):
        pass


class FileNode(Node):
    def __init__(self, name, order):
        super().__init__(name, order)
        self.link = Link(self)  # the way to this node
        host = self.host
        self.stays_awake = asyncio.Event()
        keeper = partial(FileKeeper, host, self.state, self.peers, self.files, self.stays_awake.set)
        host.spawn(keeper, addresses.FILES)
        host.spawn(lambda: FileSetHome(self.state, self.peers), addresses.FILE_SETS)
        order.add(open_session(self.state, name, 1, name, 5, record=NodeRecord(name)))

    def knows(self, voters, alive):
        self.peers.update(
            voters=tuple(voters),
            alive=frozenset(alive),
            leader=voters[0],
            isolated_since_ms=None,
            conditions=(),
            keeps_time=True,
        )

    async def upload(self, packed, at_most=None):
        """Upload a set as a client does. Return the bytes sent, after `at_most` requests."""
        sent, digest = [], packed.summary.digest
        while (state := (await self.ask("put_file_set", digest=digest)).value).state != "stored":
            for body in bundles((chunk, packed.read(chunk)) for chunk in state.missing):
                if len(sent) == at_most:
                    return sum(sent)
                await self.ask("add_chunks", body, digest=digest)
                sent.append(len(body))
        return sum(sent)

    def refer(self, digest, sent=True):
        self.commit(Txn(*references.gain(self.state, keys.job("j"), [digest], sent=sent)))

    def holders(self, digest):
        return set(references.holders_of(self.state, digest))

    def used_bytes(self):
        return self.files.store.usage().used_bytes


@asynccontextmanager
async def cluster(voters=3, workers=0):
    """Yield the voters n1, n2, …, and then the workers."""
    names = [f"n{number + 1}" for number in range(voters + workers)]
    order = Order(*names[:voters])
    nodes = [FileNode(name, order) for name in names]
    order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    for node in nodes:
        node.knows(names[:voters], names)
        node.host.routes.update({other.name: other.link for other in nodes if other is not node})
    try:
        yield nodes
    finally:
        for node in nodes:
            await node.host.shutdown()
            await node.files.close()


def pass_time(nodes, seconds):
    """Move the wall clocks of all nodes forward."""
    for node in nodes:
        clock = node.host.clock
        clock.now_ms = lambda before=clock.now_ms: before() + int(seconds * 1000)


MIB = 1 << 20


def on_loop(test):
    @wraps(test)
    def run(*args, **options):
        asyncio.run(test(*args, **options))

    return run


def damage(node, chunk):
    chunk_path(node.files.store._directory, chunk).write_bytes(b"rot")


async def upkeep(node):
    await node.host.cells[addresses.FILES].actor._upkeep.check_all()
