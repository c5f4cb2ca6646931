"use client";

import { Action } from "@/components/action";
import { Link, Subject } from "@/components/link";
import { Notices } from "@/components/notices";
import { Facts, ObjectPage, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { Elapsed, Id, Json, Snippet, Time } from "@/components/text";
import { pageOf, useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { count, words } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { BroadcastDetail, NodeResult } from "@/lib/schema";

function answerOf({ output, output_omitted, last_line, detail, reason }: NodeResult) {
  if (output_omitted) return "The output is too large to show here. Open the job to see it.";
  if (last_line) return `(log) ${last_line}`;
  return output === null ? detail || words(reason ?? "") : JSON.stringify(output);
}

function Answer({ result }: { result: NodeResult }) {
  const { node, name, state, job } = result;
  const answer = answerOf(result);
  return (
    <li aria-label={name}>
      <Link href={pageOf("node", node)}>{name}</Link>
      <div>{answer && <Snippet text={answer} />}</div>
      <div className="row">
        <State state={state} />
        {job && <Subject of={`job/${job}`} />}
      </div>
    </li>
  );
}

/** The rows of a table would cut the answers. */
function Nodes({ ok, failed, missing, pending }: BroadcastDetail) {
  const results = [...ok, ...failed, ...missing, ...pending].sort((a, b) =>
    a.name.localeCompare(b.name),
  );
  return (
    <ul className="attention answers" aria-label="Nodes">
      {results.map((result) => (
        <Answer key={result.node} result={result} />
      ))}
    </ul>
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
