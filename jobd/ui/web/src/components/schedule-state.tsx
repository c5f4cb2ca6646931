import { count, number } from "@/lib/format";
import type { ScheduleView } from "@/lib/schema";
import { State } from "./state";

const STANDSTILLS: Record<string, string> = {
  stuck: "stuck",
  overdue: "overdue",
  incomplete: "incomplete",
  clock: "clock set back",
};

export const startedKind = ({ starts }: ScheduleView) => (starts === "job" ? "job" : "run");

/** Return "8 of 10 runs missed". The node doesn't count very long series of missed runs. */
function misses({ fires, missed, skipped }: ScheduleView) {
  const how = skipped ? (missed ? "missed or skipped" : "skipped") : "missed";
  const total = missed + skipped;
  return total ? `${number(total)} of ${count(total + fires, "run")} ${how}` : "many runs missed";
}

/** A schedule's state, with a failure of its last run and any recent misses. */
export function ScheduleState({ schedule }: { schedule: ScheduleView }) {
  const { state, last, last_missed_at, health } = schedule;
  const result = health?.state ?? last?.result;
  const hasFailed = result === "failed" || result === "expired";
  const delay = STANDSTILLS[result ?? ""];
  const isUnhealthy = health ? result !== "healthy" : last_missed_at;
  const facts = [state, hasFailed && "last run failed", delay, last_missed_at && misses(schedule)];
  return (
    <State state={hasFailed ? "failed" : isUnhealthy ? "degraded" : state}>
      {facts.filter(Boolean).join(", ")}
    </State>
  );
}
