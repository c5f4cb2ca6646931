"use client";

import { Action, IRREVERSIBLE } from "@/components/action";
import { Empty } from "@/components/feedback";
import { Link } from "@/components/link";
import { More } from "@/components/more";
import { Facts, ObjectPage, Page, Tabs } from "@/components/page";
import { State } from "@/components/state";
import { linkColumn, ListTable, numberColumn, Table } from "@/components/table";
import { Time, useNodeName, Value } from "@/components/text";
import { GroupState, LAG_COLUMNS } from "@/components/topic/lag";
import { ChangeTopic, retention } from "@/components/topic/settings";
import { pageOfGroup, pageOfRecords, useParams } from "@/lib/address";
import { remove } from "@/lib/command";
import { bytes, count, number, UNKNOWN } from "@/lib/format";
import { POLLED, useApi, useList } from "@/lib/queries";
import type { GroupView, PartitionView, TopicDetail } from "@/lib/schema";
import { topicTrouble } from "@/lib/topics";
import { Produce } from "./produce";
import { Records, Tail } from "./records";

function PartitionState({ available, copies, in_sync = [], damaged = [] }: PartitionView) {
  if (!available) return <State state="unavailable" />;
  if (damaged.length) return <State state="failed">damaged</State>;
  const behind = copies.length - in_sync.length;
  return behind > 0 ? (
    <State state="degraded">{count(behind, "replica")} behind</State>
  ) : (
    <State state="in_sync" />
  );
}

function Partitions({ name, partitions }: TopicDetail) {
  const nodeName = useNodeName();
  const names = (ids: string[] = []) => <Value text={ids.map(nodeName).sort().join(", ")} />;
  return (
    <Table<PartitionView>
      label="Partitions"
      rows={partitions}
      keyOf={(row) => row.partition}
      columns={[
        {
          title: "Partition",
          width: 80,
          cell: ({ partition }) => <Link href={pageOfRecords(name, partition)}>{partition}</Link>,
        },
        { title: "State", width: 144, cell: (row) => <PartitionState {...row} /> },
        { title: "Owner", cell: (row) => names([row.owner]) },
        { title: "Replicas", width: 168, minor: true, cell: (row) => names(row.copies) },
        { title: "In sync", width: 168, minor: true, cell: (row) => names(row.in_sync) },
        numberColumn("Start offset", (row) => row.start ?? UNKNOWN),
        numberColumn("End offset", (row) => row.end ?? UNKNOWN),
        numberColumn("Records", (row) => number(row.records), 104),
        numberColumn("Size", (row) => bytes(row.size_bytes), 88),
      ]}
    />
  );
}

function Groups({ topic }: { topic: string }) {
  return (
    <ListTable<GroupView>
      label="Groups"
      list={useList("/streams/{topic}/groups", { topic }, POLLED)}
      keyOf={(row) => row.name}
      columns={[
        linkColumn(
          "Name",
          (row) => row.name,
          (row) => pageOfGroup(topic, row.name),
        ),
        { title: "State", cell: (row) => <GroupState group={row} /> },
        {
          title: "Read by",
          width: 112,
          minor: true,
          cell: (row) => (row.kind === "jobs" ? "jobs" : count(row.member_count, "client")),
        },
        ...LAG_COLUMNS,
      ]}
      empty={
        <Empty command={`jobctl stream consume ${topic} --group billing`}>
          This topic has no consumer groups yet. A group tracks how far its jobs or clients have
          read.
        </Empty>
      }
    />
  );
}

function summary(topic: TopicDetail) {
  const { partition_count, unavailable, records, size_bytes } = topic;
  const all = count(partition_count, "partition");
  const size = unavailable
    ? `${all} in total`
    : `${count(records, "record")} in ${all}, ${bytes(size_bytes)}`;
  const trouble = topicTrouble(topic);
  if (!trouble) return size;
  return (
    <>
      <State state={trouble.state}>{trouble.text}</State> · {size}
    </>
  );
}

function Damage({ partitions }: TopicDetail) {
  const nodeName = useNodeName();
  const found = partitions.flatMap(({ partition, damaged = [] }) =>
    damaged.map(
      ({ node, start, end }) =>
        `Partition ${partition}: ${nodeName(node)} cannot read the offsets ${start} to ${end - 1} from its disk.`,
    ),
  );
  return (
    found.length > 0 && (
      <div className="notice bad">
        {found.map((text) => (
          <p key={text}>{text}</p>
        ))}
      </div>
    )
  );
}

function Readers({ topic }: { topic: string }) {
  const groups = useApi("/streams/{topic}/groups", { topic }, { live: false }).data?.items ?? [];
  return groups.map(({ name, trigger, lag_records }) => (
    <p key={name} className="ask">
      The {trigger ? `trigger ${trigger}` : `group ${name}`} reads this topic
      {lag_records ? `, and has not processed ${count(lag_records, "record")}` : ""}.
    </p>
  ));
}

function deletionOf({ name, records, unavailable }: TopicDetail) {
  if (unavailable) return `Delete topic ${name} and its records`;
  return records ? `Delete topic ${name} and ${count(records, "record")}` : `Delete topic ${name}`;
}

export default function Topic() {
  const { name = "" } = useParams();
  return (
    <ObjectPage noun="Topic" source={useApi("/streams/{topic}", { topic: name }, POLLED)}>
      {(topic) => (
        <Page
          title={name}
          summary={summary(topic)}
          actions={
            <>
              <Produce topic={name} />
              <More>
                <ChangeTopic topic={topic} />
                <Action
                  label="Delete"
                  destructive
                  title={deletionOf(topic)}
                  note={IRREVERSIBLE}
                  context={<Readers topic={name} />}
                  scopes={["write"]}
                  command={() => remove("stream", name)}
                  goTo={() => "/topics"}
                />
              </More>
            </>
          }
        >
          <Facts
            facts={{
              Retention: retention(topic),
              Loops: topic.allow_loops && "allowed",
              Created: <Time at={topic.created_at} />,
            }}
          />
          <Damage {...topic} />
          <Tabs
            tabs={{
              Partitions: <Partitions {...topic} />,
              Records: <Records topic={topic} />,
              Tail: <Tail topic={topic} />,
              Groups: <Groups topic={name} />,
            }}
          />
        </Page>
      )}
    </ObjectPage>
  );
}
