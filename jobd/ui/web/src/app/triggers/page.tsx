"use client";

import { Empty } from "@/components/feedback";
import { ListPage } from "@/components/list-page";
import { REACTION_COLUMNS } from "@/components/reaction";
import { ServerState } from "@/components/server";
import { State } from "@/components/state";
import { isStopped, useDeadLetters } from "@/components/topic/consumer";
import { count } from "@/lib/format";
import { useList } from "@/lib/queries";
import type { TriggerView } from "@/lib/schema";

function TriggerState({ stream, serve, paused, waits, refused_at, last_at }: TriggerView) {
  const letters = useDeadLetters(stream);
  if (serve) return <ServerState {...serve} />;
  if (paused) return <State state="paused" />;
  if (stream && isStopped(stream)) return <State state="degraded">partitions paused</State>;
  if (stream?.waits) return <State state="degraded">not reading</State>;
  if (waits) return <State state="degraded">events may wait</State>;
  if (letters) return <State state="degraded">{count(letters, "dead letter")}</State>;
  const lastWasRejected = refused_at && refused_at > (last_at ?? "");
  return lastWasRejected ? (
    <State state="degraded">last input rejected</State>
  ) : (
    <State state="active" />
  );
}

export default function Triggers() {
  return (
    <ListPage<TriggerView>
      kind="trigger"
      list={useList("/triggers")}
      columns={[{ title: "State", cell: (row) => <TriggerState {...row} /> }, ...REACTION_COLUMNS]}
      empty={
        <Empty command="jobctl job create ship --on-event order:made -- echo shipping">
          There are no triggers yet. A trigger starts work when an event, a webhook or a record
          arrives. With <code>trigger: manual</code>, it saves a job for you to start.
        </Empty>
      }
    />
  );
}
