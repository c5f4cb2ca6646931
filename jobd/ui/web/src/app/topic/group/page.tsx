"use client";

import { Action, IRREVERSIBLE } from "@/components/action";
import { Empty } from "@/components/feedback";
import { Link, Subject } from "@/components/link";
import { Facts, ObjectPage, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { actionColumn, numberColumn, Table, timeColumn } from "@/components/table";
import { Time, useNodeName, Value } from "@/components/text";
import { LAG_COLUMNS, lagTime } from "@/components/topic/lag";
import { pageOf, pageOfRecords, useParams } from "@/lib/address";
import { count, duration, UNKNOWN } from "@/lib/format";
import { POLLED, useApi } from "@/lib/queries";
import type { CursorView, GroupDetail, MemberView } from "@/lib/schema";
import { pathOf, Reset, Skip } from "./moves";

function Reader({ member, job, paused }: CursorView) {
  if (paused) return <State state="paused" />;
  return job ? <Subject of={`job/${job}`} /> : <Value text={member} />;
}

function Offsets({ group }: { group: GroupDetail }) {
  return (
    <Table<CursorView>
      label="Partitions"
      rows={group.partitions}
      keyOf={(row) => row.partition}
      columns={[
        { title: "Partition", width: 72, cell: (row) => row.partition },
        { title: "Read by", minor: true, cell: (row) => <Reader {...row} /> },
        {
          title: "Next offset",
          width: 104,
          right: true,
          cell: ({ partition, offset }) => (
            <Link href={pageOfRecords(group.topic, partition, offset)}>{offset}</Link>
          ),
        },
        numberColumn("End", (row) => row.end ?? UNKNOWN),
        ...LAG_COLUMNS,
        { ...timeColumn("Moved", (row: CursorView) => row.updated_at), minor: true },
        actionColumn(
          (row) => Boolean(row.lag_records) && <Skip group={group} partition={row.partition} />,
          72,
        ),
      ]}
    />
  );
}

function Members({ topic, name, members }: GroupDetail) {
  const nodeName = useNodeName();
  const listed = (partitions: number[]) => <Value text={partitions.join(", ")} />;
  if (!members.length)
    return (
      <Empty command={`jobctl stream consume ${topic} --group ${name}`}>
        No client reads for this group now.
      </Empty>
    );
  return (
    <Table<MemberView>
      label="Members"
      rows={members}
      keyOf={(row) => row.id}
      columns={[
        { title: "Id", cell: (row) => <Value text={row.id} /> },
        { title: "Partitions", cell: (row) => listed(row.partitions) },
        { title: "Giving up", minor: true, cell: (row) => listed(row.giving_up) },
        { title: "Waiting for", minor: true, cell: (row) => listed(row.waiting_for) },
        { title: "Node", minor: true, cell: (row) => <Value text={nodeName(row.node)} /> },
        numberColumn("Timeout", (row) => duration(row.timeout_ms)),
      ]}
    />
  );
}

function lagOf(group: GroupDetail) {
  if (group.lag_records === null) return "its lag is unknown while a partition is unavailable";
  if (!group.lag_records) return "it has processed all records";
  return `${count(group.lag_records, "record")} and ${lagTime(group)} behind`;
}

function Trouble({ expired, partitions }: GroupDetail) {
  const paused = partitions.filter((each) => each.paused);
  return (
    (expired > 0 || paused.length > 0) && (
      <div className="notice ask">
        {expired > 0 && (
          <p>Retention has removed {count(expired, "offset")} before this group read them.</p>
        )}
        {paused.map(({ partition, paused }) => (
          <p key={partition}>
            Partition {partition} is paused: {paused}
          </p>
        ))}
      </div>
    )
  );
}

function Content({ group }: { group: GroupDetail }) {
  const { topic, name } = group;
  const groups = pageOf("topic", topic, { tab: "groups" });
  return (
    <Page
      title={name}
      summary={
        <>
          <State state={group.state} /> · {lagOf(group)}
        </>
      }
      actions={
        <>
          <Action
            label="Delete"
            title={`Delete group ${name} with its offsets`}
            note={IRREVERSIBLE}
            scopes={["write"]}
            command={() => ({
              method: "DELETE",
              path: pathOf(group),
              jobctl: ["stream", "delete-group", topic, name],
            })}
            goTo={() => groups}
          />
          <Reset group={group} />
        </>
      }
    >
      <Facts
        facts={{
          Topic: <Link href={groups}>{topic}</Link>,
          "Read by": group.kind,
          Created: <Time at={group.created_at} />,
        }}
      />
      <Trouble {...group} />
      <Section title="Partitions">
        <Offsets group={group} />
      </Section>
      {group.kind === "clients" && (
        <Section title="Members">
          <Members {...group} />
        </Section>
      )}
    </Page>
  );
}

export default function Group() {
  const { topic, name } = useParams();
  const source = useApi("/streams/{topic}/groups/{group}", { topic, group: name }, POLLED);
  return (
    <ObjectPage noun="Group" source={source}>
      {(group) => <Content group={group} />}
    </ObjectPage>
  );
}
