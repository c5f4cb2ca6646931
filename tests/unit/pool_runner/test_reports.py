"""A pool's reports reach the loop in order, and a flood of them waits for the loop."""

import threading
from unittest import mock

import pytest

from actors.runners.job_supervisor.pools.thread import Reports


@pytest.mark.parametrize("is_closed", [False, True])
def test_a_flood_waits_until_the_loop_takes_it_or_the_pool_is_closed(is_closed):
    due, receiver, flood = [], mock.Mock(), bytes(5 * 2**20)
    reports = Reports(due.append)
    events = reports.to(lambda call: call(receiver))
    events.wrote(0, 1, flood)
    later = threading.Thread(target=lambda: events.started(1, is_timed=True), daemon=True)
    later.start()
    later.join(0.05)
    assert later.is_alive()
    reports.close() if is_closed else due.pop()()
    later.join(30)
    assert not later.is_alive()
    due.pop()()
    expected = [mock.call.wrote(0, 1, flood), mock.call.started(1, is_timed=True)]
    assert receiver.mock_calls == ([] if is_closed else expected)
