"""The HTTP requests of one job never starve those of another."""

import asyncio

import pytest

from actors.limits import SCRIPT_OWN_REQUESTS, SCRIPT_REQUESTS
from actors.runners.job_supervisor.scripts.places import Places, Share


@pytest.mark.slow
def test_every_job_has_places_of_its_own_and_the_others_are_limited():
    places, greedy, other = Places(), Share(), Share()

    async def hold(job):
        async with places.one_for(job):
            await asyncio.Event().wait()

    async def settled():
        for _ in range(2 * SCRIPT_REQUESTS):
            await asyncio.sleep(0)
        return greedy.taken, other.taken

    async def scenario():
        first = [asyncio.create_task(hold(greedy)) for _ in range(3 * SCRIPT_REQUESTS)]
        second = [asyncio.create_task(hold(other)) for _ in range(SCRIPT_REQUESTS)]
        assert await settled() == (SCRIPT_REQUESTS, SCRIPT_OWN_REQUESTS)
        second[0].cancel()
        assert await settled() == (SCRIPT_REQUESTS, SCRIPT_OWN_REQUESTS)
        for task in first[:SCRIPT_REQUESTS]:
            task.cancel()
            await settled()
        assert greedy.taken + other.taken == SCRIPT_REQUESTS
        assert abs(greedy.taken - other.taken) <= SCRIPT_OWN_REQUESTS

    asyncio.run(scenario())
