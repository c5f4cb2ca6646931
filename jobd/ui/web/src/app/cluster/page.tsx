"use client";

import { Loaded } from "@/components/feedback";
import { NodeActions } from "@/components/node-actions";
import { isSilent, NodeTable } from "@/components/nodes";
import { Facts, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { actionColumn, numberColumn, Table } from "@/components/table";
import { prose, useNodeName, Value } from "@/components/text";
import { count, duration, pairs, UNKNOWN } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { ClusterView, Member } from "@/lib/schema";
import { AddNode } from "./add-node";

function Members({ members }: { members: Member[] }) {
  return (
    <Table<Member>
      label="Members"
      rows={members.toSorted((a, b) => a.name.localeCompare(b.name))}
      keyOf={(member) => member.id}
      columns={[
        { title: "Name", cell: (member) => <Value text={member.name} /> },
        {
          title: "State",
          width: 104,
          cell: (member) => <State state={isSilent(member) ? "silent" : member.state} />,
        },
        { title: "Role", width: 80, cell: (member) => member.role },
        { title: "Address", minor: true, cell: (member) => <Value mono text={member.address} /> },
        {
          title: "Version",
          minor: true,
          width: 96,
          cell: (member) => <Value text={member.version} />,
        },
        numberColumn("Commands behind", (member) => (member.alive ? member.lag : UNKNOWN), 144),
        numberColumn(
          "Last contact",
          ({ heard_ms }) => (heard_ms ? `${duration(heard_ms, 1)} ago` : UNKNOWN),
          112,
        ),
      ]}
    />
  );
}

const ROLES: Record<string, string> = { learner: "worker", solo: "only voter" };

function Consensus({ node, consensus, quorums, epoch, revision }: ClusterView) {
  return (
    <Section title={`Consensus on ${useNodeName()(node)}`}>
      <Facts
        facts={{
          Role: ROLES[consensus.role] ?? consensus.role,
          Epoch: epoch,
          Revision: revision,
          "Fast quorum": `${quorums.fast} of ${quorums.voters}`,
          "Executed commands": consensus.executed,
          "Fast path": consensus.fast,
          "Slow path": consensus.slow,
          Recovered: consensus.recovered,
          "Waiting commands": consensus.stable_lag,
          "Longest wait": consensus.stable_lag > 0 && duration(consensus.unstable_ms),
        }}
      />
    </Section>
  );
}

function tolerance({ reachable, quorums }: ClusterView) {
  if (!reachable) return "This node cannot reach a majority of the voters.";
  const spare = quorums.tolerates_now ?? 0;
  if (spare) return `The cluster can tolerate the loss of ${count(spare, "voter")}.`;
  return `The cluster cannot tolerate the loss of ${quorums.tolerates ? "another" : "a"} voter.`;
}

function Summary(cluster: ClusterView) {
  const { members } = cluster;
  // A worker that is away is no member.
  if (useApi("/nodes").data?.items.length === 1) return "This node runs on its own.";
  const alive = members.filter((member) => member.alive).length;
  return `${alive} of ${count(members.length, "member")} up. ${tolerance(cluster)}`;
}

export default function Cluster() {
  const source = useApi("/cluster", {}, { everyMs: 1000 });
  return (
    <Page
      title="Cluster"
      summary={source.data && <Summary {...source.data} />}
      actions={<AddNode />}
    >
      {source.data?.warning && (
        <div className="notice ask">
          <p>{prose(source.data.warning)}</p>
        </div>
      )}
      <Section title="Nodes">
        <NodeTable
          columns={[
            { title: "Labels", minor: true, cell: (node) => <Value text={pairs(node.labels)} /> },
            actionColumn((node) => <NodeActions node={node} />, 168),
          ]}
        />
      </Section>
      <Loaded source={source} what="the members">
        {(cluster) => (
          <>
            <Section title="Members">
              <Members members={cluster.members} />
            </Section>
            <Consensus {...cluster} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
