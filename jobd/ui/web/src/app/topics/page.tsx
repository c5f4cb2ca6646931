"use client";

import { Empty } from "@/components/feedback";
import { Link } from "@/components/link";
import { ListPage } from "@/components/list-page";
import { State } from "@/components/state";
import { countColumn } from "@/components/table";
import { Value } from "@/components/text";
import { GroupState } from "@/components/topic/lag";
import { NewTopic, retention } from "@/components/topic/settings";
import { pageOfGroup } from "@/lib/address";
import { bytes, UNKNOWN } from "@/lib/format";
import { POLLED, useApi, useList } from "@/lib/queries";
import type { GroupView, TopicView } from "@/lib/schema";
import { topicTrouble } from "@/lib/topics";

function TopicState(topic: TopicView) {
  const { state = "up", text = "available" } = topicTrouble(topic) ?? {};
  return (
    <span title={text}>
      <State state={state}>{text}</State>
    </span>
  );
}

/** An unknown lag counts as the largest. */
const lagOf = (group: GroupView) => group.lag_records ?? Number.MAX_SAFE_INTEGER;

function SlowestGroup({ topic }: { topic: string }) {
  const groups = useApi(
    "/streams/{topic}/groups",
    { topic, limit: 500 },
    { live: false, everyMs: 10_000 },
  );
  const [group] = groups.data?.items.toSorted((a, b) => lagOf(b) - lagOf(a)) ?? [];
  if (!group) return UNKNOWN;
  return (
    <Link href={pageOfGroup(topic, group.name)} title={group.name}>
      <GroupState group={group} />
    </Link>
  );
}

export default function Topics() {
  return (
    <ListPage<TopicView>
      kind="topic"
      list={useList("/streams", {}, POLLED)}
      create={<NewTopic />}
      columns={[
        { title: "State", cell: (row) => <TopicState {...row} /> },
        { title: "Slowest group", width: "36%", cell: ({ name }) => <SlowestGroup topic={name} /> },
        {
          title: "Retention",
          minor: true,
          width: 104,
          cell: (row) => <Value text={retention(row)} />,
        },
        countColumn("Partitions", (row) => row.partition_count),
        countColumn("Records", (row) => (row.unavailable ? null : row.records), 104),
        countColumn("Size", (row) => (row.unavailable ? null : row.size_bytes), 88, bytes),
      ]}
      empty={
        <Empty command="jobctl stream create orders --partitions 3">
          There are no topics yet. A topic stores a stream of records for jobs and clients to read.
        </Empty>
      }
    />
  );
}
