"""Topics as Kafka clients create, describe and change them."""

from __future__ import annotations

import pytest

from jobd.kafka.wire import cluster
from jobd.kafka.wire.codes import Code
from tests.integration.kafka.broker import listening


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with listening(tmp_path_factory.mktemp("node") / "data", auto_create_partitions="3") as started:
        yield started
        assert "Traceback" not in started.node.log()


def test_a_topic_is_created_on_first_use_if_the_client_wants_that_and_may_write(broker):
    request = cluster.MetadataRequest(topics=["first-use"])
    with broker.connect(broker.new_token("read")["token"]) as reader:
        assert reader.call(request).topics[0].error == Code.UNKNOWN_TOPIC_OR_PARTITION
    with broker.connect() as one, broker.connect() as other:
        only_asking = cluster.MetadataRequest(topics=["first-use"], may_create=False)
        assert one.call(only_asking).topics[0].error == Code.UNKNOWN_TOPIC_OR_PARTITION
        one.send(request)
        responses = [other.call(request), one.receive(cluster.MetadataRequest)]
    assert [len(each.topics[0].partitions) for each in responses] == [3, 3]
