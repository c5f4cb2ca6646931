"""What it costs to answer as if no node lagged: nothing for what commits, one barrier for a no."""

from __future__ import annotations

import asyncio

import pytest

from actors import limits
from actors.errors import NoQuorum, NotFound, Unauthenticated
from actors.model import keys
from actors.model.ids import make_id
from jobd.api.base.catch_up import StrangersBarrier
from jobd.api.routing.principal import Principal, authenticated
from tests.unit.cluster.doors import TIMEOUT_MS, Node, run


def test_what_commits_costs_no_barrier() -> None:
    async def scenario(a: Node, b: Node) -> None:
        b.replica.lags = True
        put = await a.ask("put_value", b"1", namespace="n", key="k")
        b.replica.catch_up()
        tag = {"If-Match": f'"{put.etag}"'}
        await b.ask("put_value", b"2", namespace="n", key="k", headers=tag)
        await b.ask("delete_value", namespace="n", key="k")
        assert b.replica.barriers == 0

    run(scenario)


@pytest.mark.parametrize("operation", ["cancel_job", "retry_job", "revoke_token"])
def test_a_refusal_costs_one_barrier_and_is_recorded_once(operation: str) -> None:
    async def scenario(a: Node, b: Node) -> None:
        b.replica.lags = True
        await a.ask("put_value", b"1", namespace="n", key="k")
        with pytest.raises(NotFound):
            await b.ask(operation, id=make_id(1, 1))
        assert b.replica.barriers == 1
        (record,) = (await b.gateway.audit.read(0, 9, lambda _: True)).records
        assert (record.operation, record.outcome) == (operation, "not_found")

    run(scenario)


def test_what_conflicts_has_caught_up_by_that() -> None:
    async def scenario(a: Node, b: Node) -> None:
        b.replica.lags = True
        await a.ask("put_value", b"1", namespace="n", key="k")
        b.replica.catch_up()
        await a.ask("delete_value", namespace="n", key="k")
        with pytest.raises(NotFound):
            await b.ask("delete_value", namespace="n", key="k")
        assert b.replica.barriers == 0

    run(scenario)


def test_who_is_cut_off_says_so_instead_of_no() -> None:
    async def scenario(a: Node, b: Node) -> None:
        b.hears(False)
        await asyncio.sleep(TIMEOUT_MS / 1000 + 0.02)
        with pytest.raises(NoQuorum):
            await b.ask("cancel_job", {}, id=make_id(1, 1))
        with pytest.raises(NoQuorum):
            await authenticated(b.gateway, "Bearer jobd_x_y", b.host.clock.now_ms)

    run(scenario)


def test_a_token_is_good_at_every_node_at_once() -> None:
    async def scenario(a: Node, b: Node) -> None:
        b.replica.lags = True
        made = await a.ask("create_token", {"name": "ci", "scopes": ["read"]})
        shown, clock = f"Bearer {made.value.token}", b.host.clock.now_ms
        found = await authenticated(b.gateway, shown, clock)
        assert found is not None
        assert found.scopes == ("read",)
        assert await authenticated(b.gateway, shown[:-1], clock) is None
        assert await authenticated(b.gateway, "Basic x", clock) is None
        assert await authenticated(b.gateway, None, clock) is None
        assert b.replica.barriers == 1

    run(scenario)


def test_a_revoked_token_changes_nothing_at_any_node() -> None:
    async def scenario(a: Node, b: Node) -> None:
        made = await a.ask("create_token", {"name": "ci", "scopes": ["write"]})
        b.replica.lags = True
        principal = Principal(made.value.id, ("write",))
        await b.ask("put_value", b"1", principal=principal, namespace="n", key="k")
        await a.ask("revoke_token", id=made.value.id)
        with pytest.raises(Unauthenticated):
            await b.ask("put_value", b"2", principal=principal, namespace="n", key="k")
        entry = b.state.get(keys.kv("n", "k"))
        assert entry is not None
        assert entry.record == b"1"

    run(scenario)


def test_strangers_share_few_barriers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each begins after all who wait for it have come."""
    monkeypatch.setattr(limits, "STRANGER_CATCH_UP_MS", 50)
    begun: list[float] = []
    let_go = asyncio.Event()

    async def barrier() -> None:
        begun.append(asyncio.get_running_loop().time())
        await let_go.wait()

    async def act() -> None:
        shared = StrangersBarrier(barrier)
        first = [asyncio.ensure_future(shared.wait()) for _ in range(100)]
        while not begun:
            await asyncio.sleep(0)
        second = [asyncio.ensure_future(shared.wait()) for _ in range(100)]
        while len(begun) < 2:
            await asyncio.sleep(0.001)
        let_go.set()
        await asyncio.gather(*first, *second)
        assert len(begun) == 2
        assert begun[1] - begun[0] >= 0.049

    asyncio.run(act())


def test_a_barrier_that_fails_fails_all_who_share_it() -> None:
    async def barrier() -> None:
        raise NoQuorum("cut off")

    async def act() -> None:
        shared = StrangersBarrier(barrier)
        found = await asyncio.gather(*(shared.wait() for _ in range(3)), return_exceptions=True)
        assert [type(error) for error in found] == [NoQuorum] * 3

    asyncio.run(act())
