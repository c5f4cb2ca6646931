// What triggers and hooks have in common: something happens, and they react.

import { effect, lastStarted, stimulus } from "@/lib/describe";
import type { HookView, TriggerView } from "@/lib/schema";
import { Subject } from "./link";
import { countColumn, timeColumn, type Column } from "./table";
import { Time, Value } from "./text";

type Reaction = TriggerView | HookView;

export const REACTION_COLUMNS: Column<Reaction>[] = [
  { title: "Reacts to", minor: true, cell: (row) => <Value text={stimulus(row)} /> },
  { title: "Action", minor: true, cell: (row) => <Value text={effect(row)} /> },
  countColumn("Triggered", (row) => row.fires, 80),
  countColumn("Rejected", (row) => row.refused, 80),
  {
    ...timeColumn("Last triggered", (row: Reaction) => row.last_at),
    width: "calc(var(--time) + var(--s5))",
  },
];

export const reactionSummary = (row: Reaction) =>
  "manual" in row && row.manual
    ? "A saved job, which runs when you start it"
    : `Reacts to ${stimulus(row)} and ${effect(row)}`;

export function reactionFacts(row: Reaction) {
  const last = lastStarted(row);
  return {
    Triggered: row.fires,
    Rejected: row.refused,
    "Last triggered": <Time at={row.last_at} />,
    "Last started": last && <Subject of={last} />,
  };
}
