"use client";

import { useEffect } from "react";
import { Action, IRREVERSIBLE } from "@/components/action";
import { Empty } from "@/components/feedback";
import { Link, Subject } from "@/components/link";
import { More } from "@/components/more";
import { Facts, ObjectPage, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { actionColumn, numberColumn, Table, timeColumn } from "@/components/table";
import { Time, useNodeName, Value } from "@/components/text";
import { Pause } from "@/components/definition/pause";
import { DeadLetters, Standstill } from "@/components/topic/consumer";
import { GroupState, LAG_COLUMNS, lagTime } from "@/components/topic/lag";
import { pageOf, pageOfRecords, useParams } from "@/lib/address";
import { count, duration, UNKNOWN } from "@/lib/format";
import { POLLED, useApi, useList } from "@/lib/queries";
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
        numberColumn("End offset", (row) => row.end ?? UNKNOWN),
        ...LAG_COLUMNS,
        { ...timeColumn("Updated", (row: CursorView) => row.updated_at), minor: true },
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
        No clients are consuming in this group.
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
        { title: "Releasing", minor: true, cell: (row) => listed(row.giving_up) },
        { title: "Waiting for", minor: true, cell: (row) => listed(row.waiting_for) },
        { title: "Node", minor: true, cell: (row) => <Value text={nodeName(row.node)} /> },
        numberColumn("Timeout", (row) => duration(row.timeout_ms)),
      ]}
    />
  );
}

function lagOf(group: GroupDetail) {
  if (group.lag_records === null) return "A partition is unavailable.";
  if (!group.lag_records) return "No records are waiting.";
  return `The oldest unprocessed record is ${lagTime(group)} old.`;
}

/** Return the trigger whose jobs read for a group: the records of its topic, or its dead letters. */
function useTrigger({ topic, name, kind }: GroupDetail) {
  const { data, loadMore } = useList("/triggers", {}, { enabled: kind === "jobs" });
  const found = data?.find(
    ({ stream }) => stream?.group === name && [stream.topic, stream.dead_letters].includes(topic),
  );
  useEffect(() => {
    if (!found) loadMore?.();
  }, [found, loadMore]);
  return found;
}

function Content({ group }: { group: GroupDetail }) {
  const { topic, name, expired } = group;
  const trigger = useTrigger(group);
  const groups = pageOf("topic", topic, { tab: "groups" });
  return (
    <Page
      title={name}
      summary={
        <>
          <GroupState group={group} /> · {lagOf(group)}
        </>
      }
      actions={
        <>
          <Reset group={group} />
          <More>
            {trigger?.stream && <Pause name={trigger.name} trigger={trigger} />}
            <Action
              label="Delete"
              destructive
              title={`Delete group ${name} and its offsets`}
              note={IRREVERSIBLE}
              scopes={["write"]}
              command={() => ({
                method: "DELETE",
                path: pathOf(group),
                jobctl: ["stream", "delete-group", topic, name],
              })}
              goTo={() => groups}
            />
          </More>
        </>
      }
    >
      <Facts
        facts={{
          Topic: <Link href={groups}>{topic}</Link>,
          "Read by": trigger ? <Subject of={`trigger/${trigger.name}`} /> : group.kind,
          Created: <Time at={group.created_at} />,
        }}
      />
      {expired > 0 && (
        <div className="notice ask">
          <p>
            The retention policy deleted {count(expired, "record")} before this group could read
            them.
          </p>
        </div>
      )}
      {trigger?.stream && <Standstill {...trigger.stream} />}
      {trigger?.stream && <DeadLetters {...trigger.stream} />}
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
