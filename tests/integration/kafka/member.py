"""A member of a Kafka consumer group, which a test drives step by step."""

from __future__ import annotations

from jobd.node.kafka.wire import groups
from jobd.node.kafka.wire.codec import Reader, encode
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.records import TopicPartitions


class Member:
    """A consumer that takes each step when the test says so."""

    def __init__(
        self, wire, group, topics, instance=None, strategy="any", rejoin_ms=0, lease_ms=300_000
    ):
        self._wire, self.topics, self._instance = wire, topics, instance
        self._strategy, self._rejoin_ms, self._lease_ms = strategy, rejoin_ms, lease_ms
        self.who = {"group": group, "member": "", "generation": -1}
        self.reads = {}

    def join_request(self, *, cooperative=False):
        owned = [TopicPartitions(name=name, partitions=each) for name, each in self.reads.items()]
        wish = groups.Subscription(version=1, topics=self.topics, owned=owned * cooperative)
        return groups.JoinGroupRequest(
            group=self.who["group"],
            member=self.who["member"],
            instance=self._instance,
            session_timeout_ms=self._lease_ms,
            rebalance_timeout_ms=self._rejoin_ms,
            protocol_type="consumer",
            protocols=[groups.GroupProtocol(name=self._strategy, subscription=encode(wish, 1))],
        )

    def join(self, *, cooperative=False, error=Code.NONE):
        """Join and sync. A cooperative member keeps reading meanwhile. Return its partitions."""
        joined = self._wire.call(self.join_request(cooperative=cooperative))
        self.who |= {"member": joined.member, "generation": joined.generation}
        if joined.error == Code.MEMBER_ID_REQUIRED:
            return self.join(error=error)
        assert joined.error == error
        if error:
            return {}
        self.leads = joined.leader == joined.member
        topics = self.sync().topics
        self.reads = {each.name: each.partitions for each in topics}
        return self.reads

    def sync(self, *computed):
        id_ = self.who["member"]
        own = [groups.MemberAssignment(member=id_, assignment=encode(each, 0)) for each in computed]
        synced = self._wire.call(groups.SyncGroupRequest(**self.who, assignments=own))
        return Reader(synced.assignment).message(groups.Assignment, 0)

    def heartbeat(self):
        return self._wire.call(groups.HeartbeatRequest(**self.who)).error

    def leave(self):
        who = self.who
        self._wire.call(groups.LeaveGroupRequest(group=who["group"], member=who["member"]))

    def committed(self):
        found = self._wire.call(groups.OffsetFetchRequest(group=self.who["group"], topics=None))
        return {(t.name, p.partition): p.offset for t in found.topics for p in t.partitions}

    def commit(self, topic, partition, offset):
        offsets = [groups.CommitPartition(partition=partition, offset=offset, metadata=None)]
        topics = [groups.CommitTopic(name=topic, partitions=offsets)]
        done = self._wire.call(groups.OffsetCommitRequest(**self.who, topics=topics))
        return done.topics[0].partitions[0].error
