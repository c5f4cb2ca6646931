"use client";

import { Action } from "@/components/action";
import { Subject } from "@/components/link";
import { Notices } from "@/components/notices";
import { Facts, ObjectPage, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { Table } from "@/components/table";
import { Elapsed, Id, Json, Time, Value } from "@/components/text";
import { useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { count, UNKNOWN, words } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { BroadcastDetail, NodeResult } from "@/lib/schema";

function answerOf({ output, output_omitted, last_line, detail, reason }: NodeResult) {
  if (output_omitted) return "The output is too large to show here. Open the job to see it.";
  if (last_line) return `(log) ${last_line}`;
  return output === null ? detail || words(reason ?? "") : JSON.stringify(output);
}

function Nodes({ ok, failed, missing, pending }: BroadcastDetail) {
  const rows = [...ok, ...failed, ...missing, ...pending].sort((a, b) =>
    a.name.localeCompare(b.name),
  );
  return (
    <Table
      label="Nodes"
      rows={rows}
      keyOf={(row) => row.node}
      columns={[
        { title: "Node", width: 144, cell: (row) => <Value text={row.name} /> },
        { title: "State", width: 104, cell: (row) => <State state={row.state} /> },
        { title: "Output", under: "Node", cell: (row) => <Value mono text={answerOf(row)} /> },
        {
          title: "Job",
          width: 96,
          cell: (row) => (row.job ? <Subject of={`job/${row.job}`} /> : UNKNOWN),
        },
      ]}
    />
  );
}

function Progress(broadcast: BroadcastDetail) {
  const { group_id: id, name, state, counts, ended_at, created_at, reducer_job } = broadcast;
  const succeeded = state === "succeeded";
  return (
    <Page
      title={name}
      summary={
        <>
          <State state={state} /> ·{" "}
          {broadcast.detail || `${counts.ok} of ${count(counts.total, "node")} succeeded`}
        </>
      }
      actions={
        !ended_at && (
          <Action
            label="Cancel"
            destructive
            title={`Cancel broadcast ${name}`}
            scopes={["run"]}
            command={() => ({
              method: "POST",
              path: url("/broadcast/{id}/cancel", { id }),
              jobctl: ["broadcast", "cancel", id],
            })}
          />
        )
      }
    >
      <Notices notices={broadcast.notices} />
      <Facts
        facts={{
          Id: <Id id={id} />,
          Started: <Time at={created_at} />,
          Duration: <Elapsed from={created_at} to={ended_at} />,
          "Must succeed on": count(counts.needed, "node"),
          "Reduced by": reducer_job ? <Subject of={`job/${reducer_job}`} /> : broadcast.strategy,
          Conflicts: broadcast.conflicts.join(", "),
        }}
      />
      <Nodes {...broadcast} />
      {!broadcast.is_empty && (
        <Section title={succeeded ? "Result" : "Partial result"}>
          <Json value={succeeded ? broadcast.result : broadcast.partial_result} />
        </Section>
      )}
    </Page>
  );
}

export default function Broadcast() {
  const source = useApi("/broadcast/{id}", { id: useParams().id });
  return (
    <ObjectPage noun="Broadcast" source={source}>
      {(broadcast) => <Progress {...broadcast} />}
    </ObjectPage>
  );
}
