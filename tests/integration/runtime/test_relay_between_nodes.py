"""Calls between the clients of different nodes, over real links in one process."""

import asyncio
from contextlib import aclosing, suppress
from functools import partial

import msgspec
import pytest

from actors import limits
from actors.cluster.directory import Directory
from actors.errors import ActorUnavailable, Busy, Conflict, DeadLetter, Forbidden
from actors.runtime import Invoke, LoopActor, LoopHost, handles
from actors.runtime.codec.envelope import Envelope, Kind, frame_of
from actors.runtime.codec.header import Header, encode_header
from actors.runtime.codec.hello import name_of_key
from actors.runtime.link.link import Link
from tests.integration.runtime.client import Echo
from tests.integration.runtime.local_mesh import linked, run
from tests.integration.runtime.tcp_cluster import (
    Numbers,
    Porter,
    Producer,
    Watcher,
    Who,
    vocabulary,
)
from tests.support.waiting import eventually
from tests.unit.limits.reaching import refused_later
from tests.unit.runtime.messages import Count

MIB = 1024 * 1024


class Silent(LoopActor):
    """Takes calls, and never responds."""

    def __init__(self):
        self.calls = []

    @handles(Invoke)
    def call(self, message, context):
        self.calls.append(message.method)


class Process:
    """A client with a few actors."""

    def __init__(self, node, name, token="alice", key=b"", incarnation=1):
        self.host, self.silent = LoopHost(), Silent()
        for address, make in (("/porter", Porter), ("/echo", Echo), ("/producer", Producer)):
            self.host.spawn(make, address)
        self.host.spawn(lambda: self.silent, "/silent")
        self.link = Link(
            self.host,
            node.link.endpoint,
            node=name,
            incarnation=incarnation,
            vocabulary=vocabulary(),
            token=token,
            key=key,
        )
        self.ask = self.host.ask
        self._is_open = True

    async def close(self):
        if self._is_open:
            self._is_open = False
            self.link.close()
            await self.host.shutdown()

    async def waits_for(self, other):
        """Return a call that has reached another process, and that it doesn't respond to."""
        before = len(other.silent.calls)
        call = self.ask(f"jobd://{other.link.node}/silent", Invoke("wait"))
        await eventually(lambda: len(other.silent.calls) > before)
        return call


class Home:
    """A cloud node, and a laptop and a PC that reach each other only through it."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.cloud = self.node("cloud")
        self.laptop, self.pc = self.node("laptop"), self.node("pc")
        self.proxy = nodes.proxy(self.cloud)

    def node(self, name, incarnation=1):
        through = None if name == "cloud" else "cloud"
        node = self.nodes.node(name, incarnation, tokens=("alice", "bob"), through=through)
        others = {each: each for each in ("cloud", "laptop", "pc") if each != name}
        presence = node.link.relay.whereabouts.presence
        node.host.spawn(partial(Directory, lambda: others, presence), "/directory")
        return node

    async def start(self):
        self.laptop.mesh.connect("cloud", self.cloud.address)
        self.pc.mesh.connect("cloud", (await self.proxy.start()).removeprefix("tcp://"))
        for node in (self.laptop, self.pc):
            await linked(node, self.cloud)
            await eventually(lambda node=node: node.link.peers["cloud"].bulk)

    async def process(self, node, name, **how):
        process = Process(node, name, **how)
        self.nodes.adopt(process)
        await process.link.ready
        return process

    def has_contacts(self):
        nodes = (self.cloud, self.laptop, self.pc)
        return any(peer.contacts for node in nodes for peer in node.link.peers.values())


def at_home(scenario):
    """Make a test of `scenario(home, caller, owner)`, with the owner on the PC."""

    @pytest.mark.parametrize("place", ["cloud", "laptop"])
    def test(place):
        async def whole(nodes):
            home = Home(nodes)
            await home.start()
            caller = await home.process(getattr(home, place), "caller")
            await scenario(home, caller, await home.process(home.pc, "owner", token="bob"))

        run(whole)

    return test


async def is_unavailable(call, *, maybe_executed):
    with pytest.raises(ActorUnavailable) as raised:
        await call
    assert raised.value.maybe_executed == maybe_executed, raised.value


@at_home
async def test_calls_keep_their_order_and_their_verified_sender(home, caller, owner):
    waiting = [caller.ask("jobd://owner/silent", Invoke(str(n))) for n in range(300)]
    back = owner.ask("jobd://caller/porter", Who())  # before either knows where the other is
    assert await caller.ask("jobd://owner/porter", Who()) == ["jobd://caller/", "alice", False]
    assert await back == ["jobd://owner/", "bob", False]
    await eventually(lambda: len(owner.silent.calls) == len(waiting))
    assert owner.silent.calls == [str(n) for n in range(300)]
    with pytest.raises(Forbidden, match="scope run"):
        await caller.ask("jobd://owner/porter", Count())
    with pytest.raises(DeadLetter):
        await caller.ask("jobd://pc/echo", Invoke("any"))
    blob = bytes(range(256)) * 8192
    assert await caller.ask("jobd://owner/echo", Invoke("any", (blob,))) == blob
    async with aclosing(caller.host.stream("jobd://owner/producer", Numbers(500))) as numbers:
        assert [number async for number in numbers] == list(range(500))


@at_home
async def test_the_end_of_a_process_ends_its_calls_and_watches(home, caller, owner):
    watcher = Watcher("jobd://owner/porter")
    caller.host.spawn(lambda: watcher, "/watcher")
    call = await caller.waits_for(owner)
    await owner.close()
    await is_unavailable(call, maybe_executed=True)
    await eventually(lambda: watcher.got)
    with pytest.raises(DeadLetter):
        await caller.ask("jobd://owner/porter", Who())
    assert not home.has_contacts()


@at_home
async def test_a_revoked_token_ends_the_calls_in_both_directions(home, caller, owner):
    calls = [await caller.waits_for(owner), await owner.waits_for(caller)]
    home.laptop.tokens = home.cloud.tokens = ()
    for call in calls:
        await is_unavailable(call, maybe_executed=True)
    await is_unavailable(owner.ask("jobd://caller/porter", Who()), maybe_executed=False)
    assert not home.has_contacts()


@at_home
async def test_a_broken_link_fails_the_calls_of_both_sides_and_runs_none_twice(home, caller, owner):
    calls = [await caller.waits_for(owner), await owner.waits_for(caller)]
    home.proxy.cut()
    for call in calls:
        await is_unavailable(call, maybe_executed=True)
    await linked(home.pc, home.cloud)
    assert await caller.ask("jobd://owner/echo", Invoke("any", (1,))) == 1
    assert owner.silent.calls == caller.silent.calls == ["wait"]


@at_home
async def test_one_broken_connection_of_a_link_leaves_no_call_waiting(home, caller, owner):
    calls = [await caller.waits_for(owner), await owner.waits_for(caller)]
    home.pc.link.losses.lose_lane(home.pc.link.peers["cloud"].bulk, "it broke")
    for call in calls:
        await is_unavailable(call, maybe_executed=True)
    assert "cloud" in home.pc.mesh.linked()
    for _ in range(100):  # each node notices the break at its own time
        with suppress(ActorUnavailable):
            assert await caller.ask("jobd://owner/echo", Invoke("any", (1,))) == 1
            return
        await asyncio.sleep(0.05)
    pytest.fail("the processes stay lost to each other")


@at_home
async def test_a_process_is_not_called_dead_while_its_node_restarts(home, caller, owner):
    call = await caller.waits_for(owner)
    await home.nodes.end(home.pc)
    await is_unavailable(call, maybe_executed=True)
    await is_unavailable(caller.ask("jobd://owner/porter", Who()), maybe_executed=False)
    home.pc = home.node("pc", 2)
    home.pc.mesh.connect("cloud", home.cloud.address)
    await linked(home.pc, home.cloud)
    await is_unavailable(caller.ask("jobd://owner/porter", Who()), maybe_executed=False)
    await home.process(home.pc, "owner")
    assert await caller.ask("jobd://owner/echo", Invoke("any", (1,))) == 1


@at_home
async def test_a_process_is_followed_to_another_node(home, caller, owner):
    call = await caller.waits_for(owner)
    await owner.close()
    await is_unavailable(call, maybe_executed=True)
    await home.process(home.cloud, "owner", incarnation=2)
    assert await caller.ask("jobd://owner/echo", Invoke("any", (1,))) == 1


@at_home
async def test_a_node_that_does_not_read_keeps_its_link(home, caller, owner):
    assert await caller.ask("jobd://owner/echo", Invoke("any", (1,))) == 1
    home.proxy.hold()
    calls = []
    while not any(call.done for call in calls):
        assert len(calls) < 100
        calls.append(caller.ask("jobd://owner/silent", Invoke("large", (bytes(4 * MIB),))))
        await asyncio.sleep(0.03)
    home.proxy.let_go()
    with pytest.raises(Busy, match="isn't reading"):
        await next(call for call in calls if call.done)
    await eventually(lambda: len(owner.silent.calls) == sum(not call.done for call in calls))
    assert not [line for line in home.cloud.log if line[0] == "down"]


def vouched(sender, to_node):
    """Return a call to the owner, in which a sender claims to be an administrator's process."""
    name, body, _ = vocabulary().encode(Invoke("forged"))
    ask = Envelope(1, Kind.ASK, 0, 99, "jobd://owner/silent", type=name, body=body, incarnation=1)
    header = Header(1, "owner", sender, "root", ("admin",), 1, "cloud", to_node)
    return [encode_header(header), frame_of([msgspec.msgpack.encode(ask)])]


def send(link, to, frames):
    lane = link.peers[to].lane
    link.sockets.of(lane).send_message(lane, frames)


def test_only_a_member_vouches_and_only_for_a_process_that_is_not_connected_here():
    async def scenario(nodes):
        home = Home(nodes)
        await home.start()
        owner, near = await home.process(home.pc, "owner"), await home.process(home.pc, "near")
        guest = nodes.node("guest", cluster="")
        guest.mesh.connect("pc", home.pc.address)
        await eventually(lambda: guest.mesh.guests())
        send(guest.link, "pc", vouched("stranger", "pc"))
        await eventually(lambda: home.pc.refusals)
        assert isinstance(home.pc.refusals[0].error, Forbidden)
        send(home.cloud.link, "pc", vouched("near", "pc"))
        send(home.cloud.link, "pc", vouched("far", "pc"))
        await eventually(lambda: owner.silent.calls)
        assert owner.link.peers.keys() == {"pc", "far"}
        send(near.link, "pc", vouched("stranger", "pc"))
        await eventually(lambda: len(owner.silent.calls) == 2)
        assert owner.link.peers.keys() == {"pc", "far", "near"}
        assert owner.link.peers["near"].principal.name == "alice"

    run(scenario)


def test_no_node_lends_the_name_of_a_key_to_another_process():
    async def scenario(nodes):
        home = Home(nodes)
        await home.start()
        await home.process(home.pc, name_of_key(b"secret"), key=b"secret")
        with pytest.raises(Conflict, match="another process's name"):
            await home.process(home.laptop, name_of_key(b"secret"))

    run(scenario)


@pytest.mark.limits(CONTACTS_PER_PEER=2)
def test_the_contacts_of_a_link_are_bounded():
    async def scenario(nodes):
        home = Home(nodes)
        await home.start()
        await home.process(home.pc, "owner")
        *first, last = [await home.process(home.laptop, f"p{n}") for n in range(3)]
        for caller in first:
            await caller.ask("jobd://owner/porter", Who())
        full = await refused_later("CONTACTS_PER_PEER", last.ask("jobd://owner/porter", Who()))
        full.advises("fewer processes")
        await first[0].close()
        await eventually(lambda: len(home.pc.link.peers["owner"].contacts) == 1)
        await last.ask("jobd://owner/porter", Who())

    run(scenario)


def test_calls_that_wait_for_a_search_are_bounded():
    async def scenario(nodes):
        home = Home(nodes)
        await home.start()
        caller = await home.process(home.laptop, "caller")
        home.proxy.hold()
        large = Invoke("large", (bytes(4 * MIB),))
        count = limits.NODE_OUTBOX_BYTES // (4 * MIB)
        *held, last = [caller.ask("jobd://owner/silent", large) for _ in range(count + 1)]
        with pytest.raises(Busy):
            await last
        for call in held:
            await is_unavailable(call, maybe_executed=False)
        home.proxy.let_go()
        await home.process(home.pc, "owner")
        assert await caller.ask("jobd://owner/echo", large) == large.args[0]

    run(scenario)
