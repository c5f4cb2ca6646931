"""A ticket works once, for a short time, and only while its tunnel is being opened."""

from __future__ import annotations

import asyncio

import pytest

from actors.errors import Unauthenticated, Unavailable
from jobd.tunnel.tickets import Tickets
from tests.unit.limits.lowering import lowered


def test_a_ticket_works_once_and_lends_its_leg_until_the_tunnel_ends():
    async def run():
        tickets, leg = Tickets(), object()
        with tickets.expecting("secret") as arrival:
            handler = asyncio.ensure_future(tickets.redeem("secret")(leg))
            for wrong in ("secret", "other", ""):
                with pytest.raises(Unauthenticated):
                    tickets.redeem(wrong)
            assert await arrival.leg() is leg
            assert not handler.done()
        await handler

    asyncio.run(run())


@pytest.mark.limits(TUNNEL_TICKET_S=0.01)
def test_a_ticket_expires():
    async def run():
        tickets = Tickets()
        with tickets.expecting("secret") as arrival:
            with pytest.raises(Unavailable, match=r"didn't connect within 0\.01 s"):
                await arrival.leg()
            with pytest.raises(Unauthenticated, match="has expired"):
                tickets.redeem("secret")
        with lowered(TUNNEL_TICKET_S=60), tickets.expecting("next") as arrival:
            handler = asyncio.ensure_future(tickets.redeem("next")(leg := object()))
            assert await arrival.leg() is leg
        await handler

    asyncio.run(run())


def test_a_ticket_ends_with_the_tunnel_that_was_given_up():
    async def run():
        tickets = Tickets()
        with tickets.expecting("secret"):
            pass
        with pytest.raises(Unauthenticated):
            tickets.redeem("secret")

    asyncio.run(run())
