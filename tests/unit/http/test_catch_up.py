"""A request's CatchUp belongs to its task."""

import asyncio
import contextvars
import inspect

from jobd.api.base.catch_up import CatchUp


def test_an_abandoned_request_can_be_closed_outside_its_context():
    async def request():
        with CatchUp():
            await asyncio.sleep(0)

    coroutine = request()
    contextvars.copy_context().run(coroutine.send, None)
    coroutine.close()  # as the garbage collector does
    assert inspect.getcoroutinestate(coroutine) == inspect.CORO_CLOSED
