// Jobs that consume a topic: their trigger, their dead letters and their records.

import { pageOf, pageOfGroup, pageOfRecords } from "@/lib/address";
import { get, url } from "@/lib/api";
import { openDeadLetters } from "@/lib/dead-letters";
import { count, duration, words } from "@/lib/format";
import { POLLED, useApi, useRead } from "@/lib/queries";
import type { Redriven, StreamView } from "@/lib/schema";
import { Action } from "../action";
import { Link } from "../link";

export const streamFacts = (stream: StreamView) => ({
  Topic: stream.waits ? (
    stream.topic
  ) : (
    <Link href={pageOf("topic", stream.topic)}>{stream.topic}</Link>
  ),
  Group: stream.waits ? (
    stream.group
  ) : (
    <Link href={pageOfGroup(stream.topic, stream.group)}>{stream.group}</Link>
  ),
  "Batch limit": `${count(stream.batch_size, "record")} or ${duration(stream.batch_timeout_ms)}`,
  Concurrency: `${count(stream.concurrency, "job")} per partition`,
  "On failure": words(stream.on_failure),
});

/** Return whether a stream trigger is paused, in all partitions or in some. */
export const isStopped = ({ paused, paused_partitions }: StreamView) =>
  paused || Object.keys(paused_partitions).length > 0;

/** Why a stream trigger starts no jobs, in all partitions or in some. */
export function Standstill({ paused, paused_partitions, waits }: StreamView) {
  const reasons = [
    ...(paused ? ["The trigger is paused."] : []),
    ...(waits ? [`The trigger is not reading any records: ${waits}`] : []),
    ...Object.entries(paused_partitions).map(
      ([where, why]) => `Partition ${where} is paused: ${why}`,
    ),
  ];
  return (
    reasons.length > 0 && (
      <div className="notice ask">
        {reasons.map((reason) => (
          <p key={reason}>{reason}</p>
        ))}
      </div>
    )
  );
}

/** Return how many dead letters a stream trigger has yet to process again. */
export function useDeadLetters(stream?: StreamView | null) {
  const { group = "", dead_letters: name } = stream ?? {};
  async function read() {
    const { items } = await get("/streams", { prefix: name, limit: 1 });
    return openDeadLetters(
      items.find((each) => each.name === name),
      group,
    );
  }
  return useRead(["dead letters", name], read, { ...POLLED, enabled: Boolean(stream) }).data;
}

/** Warns about the records that a deleted trigger would leave in its group. */
export function LeftRecords({ topic, group }: StreamView) {
  const found = useApi("/streams/{topic}/groups/{group}", { topic, group }, { live: false }).data;
  const left = [
    found?.lag_records && count(found.lag_records, "waiting record"),
    found?.dead_letters && count(found.dead_letters, "dead letter"),
  ].filter(Boolean);
  if (!left.length) return null;
  return (
    <p className="ask">
      It leaves {left.join(" and ")}. Another trigger can continue with the group {group}.
    </p>
  );
}

export function DeadLetters(stream: StreamView) {
  const { topic, group, dead_letters: name } = stream;
  const letters = useDeadLetters(stream);
  if (!letters) return null;
  return (
    <div className="notice ask row spread">
      <p>
        This group has <Link href={pageOf("topic", name)}>{count(letters, "dead letter")}</Link>.
      </p>
      <Action
        label="Redrive"
        title={`Redrive the dead letters of ${group}`}
        note="The trigger processes each dead letter once more. Other groups are not affected. A record that fails again becomes a new dead letter."
        scopes={["write"]}
        command={() => ({
          method: "POST",
          path: url("/streams/{topic}/groups/{group}/redrive", { topic, group }),
          jobctl: ["stream", "redrive", topic, group],
        })}
        report={({ records }: Redriven) => (
          <p>The trigger will process {count(records, "record")} again.</p>
        )}
      />
    </div>
  );
}

/** A link to the records of a partition from one offset to another. */
export function RecordsLink({
  topic,
  partition,
  first,
  last,
}: {
  topic: string;
  partition: number;
  first: number;
  last: number;
}) {
  return (
    <Link href={pageOfRecords(topic, partition, first)}>
      {topic}, partition {partition},{" "}
      {first === last ? `offset ${first}` : `offsets ${first} to ${last}`}
    </Link>
  );
}
