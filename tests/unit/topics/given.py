"""A store with the topic `orders`, its group `g`, and the topic of that group's dead letters."""

from actors.core.topic import batch
from actors.core.topic.batch import Record
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.level import Level
from actors.model.topic import Cursor, Grant, Group, Topic
from actors.model.trigger import StreamSource
from tests.unit.tables import stored

NOW = 1_800_000_000_000
SOURCE = StreamSource("orders", "g", batch_size=4, batch_timeout_ms=50)
ORDERS, LETTERS = Topic("t", 1, 0), Topic("d", 1, 0)
GROUP, CURSOR, LETTER_CURSOR = "group/t/g", "cursor/t-000/g", "cursor/d-000/g"
JOBS = Group("jobs", 0, "orders")


def with_topics(*changes):
    records = {keys.LEVEL: Level(SCHEMA), GROUP: JOBS, CURSOR: Cursor(0)}
    for name, topic in (("orders", ORDERS), (SOURCE.dead_letters, LETTERS)):
        records[keys.topic(name)] = topic
        records[keys.partition(topic.partition_id(0))] = Grant(name, 1, 1, "n", 1, ("n",))
    return stored(records, *changes)


def batch_at(base, count=1, value=b"v", headers=()):
    return batch.placed(batch.encode([Record(0, NOW, None, value, headers)] * count), base, 1)
