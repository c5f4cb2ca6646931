"use client";

import { Empty } from "@/components/feedback";
import { ListPage } from "@/components/list-page";
import { REACTION_COLUMNS } from "@/components/reaction";
import { State } from "@/components/state";
import { isStopped } from "@/components/topic/consumer";
import { useList } from "@/lib/queries";
import type { TriggerView } from "@/lib/schema";

function stateOf({ stream }: TriggerView) {
  if (stream && isStopped(stream)) return "paused";
  return stream?.waits ? "waiting" : "active";
}

export default function Triggers() {
  return (
    <ListPage<TriggerView>
      kind="trigger"
      list={useList("/triggers")}
      columns={[
        { title: "State", width: 104, cell: (row) => <State state={stateOf(row)} /> },
        ...REACTION_COLUMNS,
      ]}
      empty={
        <Empty command="jobctl job create ship --on-event order:made -- echo shipping">
          A trigger starts work for an event, a webhook or records, and there is none yet.
        </Empty>
      }
    />
  );
}
