// A hook's reactions to events. A trigger's page shows the same counts.

import { effect, lastStarted, stimulus } from "@/lib/describe";
import type { HookView, TriggerView } from "@/lib/schema";
import { Subject } from "./link";
import { countColumn, timeColumn, type Column } from "./table";
import { Time, Value } from "./text";

export const REACTION_COLUMNS: Column<HookView>[] = [
  { title: "Reacts to", minor: true, cell: (row) => <Value text={stimulus(row)} /> },
  { title: "Action", minor: true, cell: (row) => <Value text={effect(row)} /> },
  countColumn("Triggered", (row) => row.fires, 80),
  countColumn("Rejected", (row) => row.refused, 80),
  {
    ...timeColumn("Last triggered", (row: HookView) => row.last_at),
    width: "calc(var(--time) + var(--s5))",
  },
];

export const reactionSummary = (hook: HookView) =>
  `Reacts to ${stimulus(hook)} and ${effect(hook)}`;

export function reactionFacts(row: TriggerView | HookView) {
  const last = lastStarted(row);
  return {
    Triggered: row.fires,
    Rejected: row.refused,
    "Last triggered": <Time at={row.last_at} />,
    "Last started": last && <Subject of={last} />,
  };
}
