"use client";

import { Action } from "@/components/action";
import { Empty } from "@/components/feedback";
import { Choice, NoMatch, Search, Since } from "@/components/filters";
import { Page } from "@/components/page";
import { State } from "@/components/state";
import { ListTable, timeColumn } from "@/components/table";
import { Snippet, Value } from "@/components/text";
import { useParams } from "@/lib/address";
import { useFeed } from "@/lib/feed";
import { count } from "@/lib/format";
import type { AuditView, VerdictView } from "@/lib/schema";

function verdict({ whole, records, head, problem }: VerdictView) {
  if (!whole) return <State state="failed">{problem}</State>;
  return (
    <>
      <State state="ok">The audit trail of {count(records, "record")} is intact</State>
      <p>
        Store this hash outside the node. You can check the trail against it later with{" "}
        <code>jobctl audit verify --head</code>.
      </p>
      <Snippet text={head} />
    </>
  );
}

function Trail() {
  const { operation, actor, decision, since } = useParams();
  const filters = { operation, actor, decision, since };
  const list = useFeed("/audit", filters, (record) => record.n);
  return (
    <>
      <div className="row">
        <Search name="operation" label="Operation, such as submit_job" />
        <Search name="actor" label="Token id" />
        <Choice
          name="decision"
          label="Decision"
          unset="Any decision"
          options={["allowed", "denied"]}
        />
        <Since />
      </div>
      <ListTable<AuditView>
        label="Records"
        list={list}
        keyOf={(record) => record.n}
        empty={
          <NoMatch noun="record" filters={filters}>
            <Empty>Nothing has been recorded yet.</Empty>
          </NoMatch>
        }
        columns={[
          { title: "Operation", cell: (record) => <Value text={record.operation} /> },
          {
            title: "Decision",
            width: 120,
            cell: (record) => (
              <>
                <State state={record.decision} />
                {record.count > 1 && ` × ${record.count}`}
              </>
            ),
          },
          {
            title: "Outcome",
            width: 128,
            minor: true,
            cell: (record) => <Value text={record.outcome} />,
          },
          { title: "Subject", minor: true, cell: (record) => <Value mono text={record.subject} /> },
          {
            title: "Token",
            width: 112,
            under: "Operation",
            cell: (record) => <Value text={record.name || record.actor} />,
          },
          {
            title: "Source",
            width: 120,
            minor: true,
            cell: (record) => <Value text={record.remote || record.door} />,
          },
          timeColumn("Time", (record) => record.time),
        ]}
      />
    </>
  );
}

export default function Audit() {
  return (
    <Page
      title="Audit"
      scope="admin"
      summary="The changes made through this node, and the requests that it denied."
      actions={
        <Action
          label="Verify"
          title="Verify the audit trail"
          main
          scopes={["admin"]}
          command={() => ({ path: "/audit/verify", jobctl: ["audit", "verify"] })}
          report={verdict}
        />
      }
    >
      <Trail />
    </Page>
  );
}
