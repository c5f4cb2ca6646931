"""When a server counts as idle."""

from actors.core.server.traffic import Traffic


def test_a_connection_is_busy_only_while_the_client_has_spoken_last():
    traffic = Traffic(0)
    connection = traffic.open(list, 10, is_request=False)
    assert traffic.idle_ms(15) == 5
    connection.client_spoke(20)
    assert traffic.idle_ms(1_000) == 0
    for now_ms in (2_000, 3_000):
        connection.server_spoke(now_ms)
        assert traffic.idle_ms(now_ms + 7) == 7
    connection.closed(4_000)
    assert traffic.idle_ms(5_000) == 2_000


def test_a_request_is_busy_until_it_closes_however_long_its_answer_pauses():
    traffic = Traffic(0)
    request, pooled = (traffic.open(list, 0, is_request=each) for each in (True, False))
    request.server_spoke(10)
    pooled.server_spoke(10)
    assert traffic.idle_ms(1_000) == 0
    request.closed(2_000)
    assert traffic.idle_ms(2_007) == 7
